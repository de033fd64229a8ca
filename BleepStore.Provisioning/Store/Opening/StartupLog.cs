using BleepStore.Configuration;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Provisioning.Store;

/// <summary>The log messages of <see cref="StoreStartup"/>, which runs before the server's loggers exist.</summary>
internal sealed partial class StartupLog(BleepStoreOptions options, HostEnvironmentValues environment)
{
    public void ReportProgress(string message) => Report(LogLevel.Information, message);

    public void Report(LogLevel level, string message)
    {
        using var loggers = environment.CreateLoggers(options);
        var logger = loggers.CreateLogger(typeof(StoreOpener));
        LogMigration(logger, level, message);
    }

    public void ReportLowCapacity(string warning)
    {
        using var loggers = environment.CreateLoggers(options);
        var logger = loggers.CreateLogger(typeof(StoreOpener));
        LogLowCapacity(logger, warning);
    }

    public void ReportRootChange()
    {
        using var loggers = environment.CreateLoggers(options);
        var logger = loggers.CreateLogger<AuthSettingsValidator>();
        LogRootChange(logger);
    }

    /// <summary>Names the root key that the operator must save, unless a key service holds it.</summary>
    public void ReportRootKey(ILogger logger, OpenedStore store)
    {
        if (store is { Metadata.IsDurable: true, RootKey: { IsProtected: false, Id: var id } })
        {
            var source = RootKeyFile.DescribeSource(options, environment.Variables);
            LogRootKey(logger, id, source);
        }
    }

    [LoggerMessage(
        6002,
        LogLevel.Information,
        "Replayed a commit from the metadata log that the last shutdown had interrupted"
    )]
    public static partial void LogReplayed(ILogger logger);

    [LoggerMessage(
        6003,
        LogLevel.Warning,
        "Failed to replay an unacknowledged commit from the metadata log; continuing without it: {Reason}"
    )]
    public static partial void LogNotReplayed(ILogger logger, string reason);

    [LoggerMessage(EventId = 4880, Message = "{Reason}")]
    private static partial void LogMigration(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(
        9780,
        LogLevel.Information,
        "Using root key {Id} from {Source}. A full restore needs it, so keep a copy on another host unless your backups carry it"
    )]
    private static partial void LogRootKey(ILogger logger, string id, string source);

    [LoggerMessage(6450, LogLevel.Warning, "{Warning}")]
    private static partial void LogLowCapacity(ILogger logger, string warning);

    [LoggerMessage(
        6452,
        LogLevel.Warning,
        "auth.access_key or auth.secret_key differs from the stored root credentials, and replaces them on all servers"
    )]
    private static partial void LogRootChange(ILogger logger);
}
