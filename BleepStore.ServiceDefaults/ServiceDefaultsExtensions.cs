using Microsoft.Extensions.Hosting;

namespace BleepStore.ServiceDefaults;

/// <summary>Registers the services common to all BleepStore processes.</summary>
public static class ServiceDefaultsExtensions
{
    /// <summary>
    /// Exports traces, metrics and logs over OTLP. A signal is enabled only if <c>OTEL_EXPORTER_OTLP_ENDPOINT</c> (set by Aspire) or its own
    /// variable, such as <c>OTEL_EXPORTER_OTLP_TRACES_ENDPOINT</c>, is set. The standard environment variables control the protocol, headers, service
    /// name, resource attributes and sampler. Export runs in the background and does not delay startup or requests.
    /// </summary>
    public static TBuilder AddServiceDefaults<TBuilder>(this TBuilder builder)
        where TBuilder : IHostApplicationBuilder
    {
        // Aspire's template always registers exporters, health checks and HTTP resilience, which costs 165 ms of CPU time at startup and 10 MB of
        // memory. This server has its own health endpoints and usually needs none of those.
        OtlpSignal[] signals = [OtlpSignal.Traces, OtlpSignal.Metrics, OtlpSignal.Logs];
        if (Array.Exists(signals, signal => signal.IsEnabled(builder.Configuration)))
            Telemetry.Add(builder);

        return builder;
    }
}
