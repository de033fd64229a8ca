using System.Diagnostics.Metrics;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Publishes the result of each health check, so that alert rules can see everything that <c>/health</c> reports.</summary>
internal sealed class HealthGauges
{
    private readonly HealthMonitor _monitor;
    private readonly CancellationToken _stopping;
    private volatile HealthReport? _report;

    public HealthGauges(StoreInstruments instruments, HealthMonitor monitor, IHostApplicationLifetime lifetime)
    {
        _monitor = monitor;
        _stopping = lifetime.ApplicationStopping;
        instruments.Meter.CreateObservableGauge(
            "bleepstore_health_check_status",
            Read,
            description: "Result of a health check: 0 is ok, 1 is degraded, and 2 is an error."
        );
    }

    public async Task RefreshAsync(CancellationToken cancellationToken) =>
        _report = await _monitor.CheckAsync(cancellationToken);

    private IEnumerable<Measurement<int>> Read()
    {
        // An instrument callback cannot await, so start a refresh and return the last health report. A Prometheus scrape refreshes the
        // report first, so it gets current results. An OTLP export gets the results of the previous refresh. The last export happens while
        // the server's services are being disposed, when every check would fail.
        if (!_stopping.IsCancellationRequested)
        {
            _ = RefreshAsync(CancellationToken.None);
        }

        return _report?.Entries.Select(entry => new Measurement<int>(
            entry.Value.Status switch
            {
                HealthStatus.Healthy => 0,
                HealthStatus.Degraded => 1,
                _ => 2,
            },
            new KeyValuePair<string, object?>("check", entry.Key)
        )) ?? [];
    }
}
