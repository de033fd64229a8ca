using System.Globalization;
using System.Reflection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace BleepStore.ServiceDefaults;

/// <summary>Configures OpenTelemetry for the enabled signals.</summary>
internal static class Telemetry
{
    /// <summary>The name of BleepStore's activity source and meter.</summary>
    private const string SourceName = "BleepStore";

    private static readonly string[] Sources =
    [
        SourceName,
        "Microsoft.AspNetCore",
        "System.Net.Http",
        "Grpc.Net.Client",
        "Npgsql",
    ];

    private static readonly string[] Meters =
    [
        SourceName,
        "Microsoft.AspNetCore.Hosting",
        "Microsoft.AspNetCore.Server.Kestrel",
        "System.Net.Http",
        "System.Net.NameResolution",
        "System.Runtime",
    ];

    public static void Add(IHostApplicationBuilder builder)
    {
        var configuration = builder.Configuration;
        var telemetry = builder
            .Services.AddOpenTelemetry()
            .ConfigureResource(resource =>
                ConfigureResource(resource, configuration, builder.Environment.ApplicationName)
            );
        if (OtlpSignal.Traces.IsEnabled(configuration))
        {
            builder.Services.AddTransient<IStartupFilter, SpanTags>();
            telemetry.WithTracing(tracing =>
                tracing
                    .AddSource(Sources)
                    .AddProcessor<BackgroundCallFilter>()
                    .AddOtlpExporter(exporter => ApplySignalSettings(exporter, OtlpSignal.Traces, configuration))
            );
        }

        if (OtlpSignal.Metrics.IsEnabled(configuration))
        {
            telemetry.WithMetrics(metrics =>
                metrics
                    .AddMeter(Meters)
                    .AddOtlpExporter(exporter => ApplySignalSettings(exporter, OtlpSignal.Metrics, configuration))
            );
        }

        if (OtlpSignal.Logs.IsEnabled(configuration))
        {
            telemetry.WithLogging(
                logging =>
                    logging
                        .AddProcessor<RequestLogSummary>()
                        .AddOtlpExporter(exporter => ApplySignalSettings(exporter, OtlpSignal.Logs, configuration)),
                options =>
                {
                    options.IncludeScopes = true;
                    options.IncludeFormattedMessage = true;
                }
            );
        }

        builder.Services.AddHostedService<TelemetryFlush>();
    }

    /// <summary>Applies signal-specific settings on top of the general ones that the exporter has already read.</summary>
    private static void ApplySignalSettings(
        OtlpExporterOptions exporter,
        OtlpSignal signal,
        IConfiguration configuration
    )
    {
        exporter.Protocol = signal.Find(configuration, "PROTOCOL") switch
        {
            "grpc" => OtlpExportProtocol.Grpc,
            "http/protobuf" => OtlpExportProtocol.HttpProtobuf,
            _ => exporter.Protocol,
        };
        exporter.Headers = signal.Find(configuration, "HEADERS") ?? exporter.Headers;
        if (int.TryParse(signal.Find(configuration, "TIMEOUT"), CultureInfo.InvariantCulture, out var milliseconds))
            exporter.TimeoutMilliseconds = milliseconds;

        // A signal-specific endpoint is used unchanged. The exporter appends a path such as /v1/traces only to the general endpoint,
        // OTEL_EXPORTER_OTLP_ENDPOINT.
        if (Uri.TryCreate(signal.Find(configuration, "ENDPOINT"), UriKind.Absolute, out var endpoint))
            exporter.Endpoint = endpoint;
    }

    private static void ConfigureResource(
        ResourceBuilder resource,
        IConfiguration configuration,
        string applicationName
    )
    {
        var isNamed =
            configuration["OTEL_SERVICE_NAME"] is { Length: > 0 }
            || (configuration["OTEL_RESOURCE_ATTRIBUTES"] ?? "").Contains("service.name=", StringComparison.Ordinal);
        if (!isNamed)
            resource.AddService(applicationName, autoGenerateServiceInstanceId: false);

        if (typeof(Telemetry).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>() is { } version)
            resource.AddAttributes([new("service.version", version.InformationalVersion.Split('+')[0])]);
    }
}
