using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace BleepStore.ServiceDefaults;

/// <summary>Registers the services common to all BleepStore processes.</summary>
internal static class ServiceDefaultsExtensions
{
    /// <summary>
    /// Adds health checks, and exports traces, metrics and logs over OTLP. Each of these three signals is exported only if it has an
    /// endpoint. The endpoint comes from <c>OTEL_EXPORTER_OTLP_ENDPOINT</c>, which Aspire sets, or from the signal's own variable, such
    /// as <c>OTEL_EXPORTER_OTLP_TRACES_ENDPOINT</c>. The standard environment variables control the protocol, headers, service name,
    /// resource attributes and sampler. Export runs in the background and does not delay startup or requests.
    /// </summary>
    public static TBuilder AddServiceDefaults<TBuilder>(this TBuilder builder)
        where TBuilder : IHostApplicationBuilder
    {
        builder.Services.AddDefaultHealthChecks();

        // Register OpenTelemetry only if a signal is enabled, because it costs startup time and memory even without a collector. Aspire's
        // template always registers it.
        OtlpSignal[] signals = [OtlpSignal.Traces, OtlpSignal.Metrics, OtlpSignal.Logs];
        if (Array.Exists(signals, signal => signal.IsEnabled(builder.Configuration)))
            Telemetry.Add(builder);

        return builder;
    }

    /// <summary>
    /// Adds the <see cref="HealthMonitor"/> that <see cref="HealthEndpoints"/> uses. Register one check per dependency on the returned
    /// builder.
    /// </summary>
    public static IHealthChecksBuilder AddDefaultHealthChecks(this IServiceCollection services)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton<HealthMonitor>();
        return services.AddHealthChecks();
    }
}
