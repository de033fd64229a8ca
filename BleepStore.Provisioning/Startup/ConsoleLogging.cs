using BleepStore.Common;
using BleepStore.Configuration.Sections;
using Microsoft.Extensions.Logging.Console;

namespace BleepStore.Provisioning.Startup;

/// <summary>Configures single-line text or JSON logging to standard output.</summary>
internal static class ConsoleLogging
{
    // ISO 8601 with milliseconds, always in UTC.
    private const string TimestampFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z' ";

    private const string HostCategory = "Microsoft.Extensions.Hosting.Internal.Host";
    private const string RequestCategory = "Microsoft.AspNetCore.Hosting.Diagnostics";
    private const string Http2Category = "Microsoft.AspNetCore.Server.Kestrel.Http2";

    /// <summary>The stream that replaces standard output in a process that has none, such as a Windows service.</summary>
    public static Stream? RedirectedOutput { get; set; }

    /// <summary>
    /// Stops ASP.NET Core from logging request URLs, regardless of the configured log level, because a logged presigned URL grants access
    /// to anyone who reads it.
    /// </summary>
    /// <remarks>
    /// While this category is enabled at any level, ASP.NET Core gives every request a trace ID and a logging scope, which costs about 5% of
    /// a small GET. Only the access log and the JSON format show them. Tracing creates its spans regardless.
    /// </remarks>
    public static void SuppressRequestUrls(ILoggingBuilder logging, LoggingOptions options)
    {
        var showsTraceIds = options.AccessLog || options.Format == LogFormat.Json;
        logging.AddFilter(RequestCategory, level =>
            showsTraceIds && level >= LogLevel.Warning && level >= options.Level
        );
    }

    /// <summary>
    /// Suppresses the logging of HTTP/2 protocol errors, which a client could trigger thousands of times per second. Kestrel already closes such
    /// connections.
    /// </summary>
    public static void SuppressHttp2Errors(ILoggingBuilder logging, LogLevel minimum) =>
        logging.AddFilter(Http2Category, level => level < LogLevel.Warning && level >= minimum);

    /// <summary>Registers the console logger.</summary>
    /// <param name="isStarted">Returns true after startup. Until then, host failures are not logged, because the CLI reports them.</param>
    public static void Configure(ILoggingBuilder logging, LoggingOptions options, Func<bool> isStarted)
    {
        logging.SetMinimumLevel(options.Level);
        logging.AddFilter(HostCategory, level => isStarted() && level >= LogLevel.Warning && level >= options.Level);
        // Framework messages about each connection are too noisy for the default level.
        if (options.Level == LogLevel.Information)
        {
            logging.AddFilter("Microsoft", LogLevel.Warning);
        }

        if (options.Format == LogFormat.Json)
        {
            logging.AddJsonConsole(console =>
            {
                console.UseUtcTimestamp = true;
                console.TimestampFormat = TimestampFormat.TrimEnd();
                console.IncludeScopes = true;
            });
        }
        else
        {
            logging.AddSimpleConsole(console =>
            {
                console.UseUtcTimestamp = true;
                console.TimestampFormat = TimestampFormat;
                console.SingleLine = true;
                console.ColorBehavior = RedirectedOutput is null
                    ? LoggerColorBehavior.Default
                    : LoggerColorBehavior.Disabled;
            });
        }

        // Keep the framework's formatters but replace its provider, which writes one line at a time.
        var formatter = options.Format == LogFormat.Json ? ConsoleFormatterNames.Json : ConsoleFormatterNames.Simple;
        logging.ClearProviders();
        logging.Services.AddSingleton<ILoggerProvider>(provider => new BatchingConsoleLoggerProvider(
            provider.GetServices<ConsoleFormatter>().First(candidate => candidate.Name == formatter),
            RedirectedOutput ?? Console.OpenStandardOutput()
        )
        {
            WritesPriorities = SystemdJournal.ReadsStandardOutput,
        });
    }
}
