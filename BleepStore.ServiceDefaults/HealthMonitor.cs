using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace BleepStore.ServiceDefaults;

/// <summary>
/// Runs every registered <see cref="IHealthCheck"/> for the unauthenticated health endpoints. Unlike <see cref="HealthCheckService"/>, this
/// class lets concurrent callers share one run and caches the report for one second. It also times out a check that ignores cancellation,
/// and logs a result only when it changes.
/// </summary>
internal sealed class HealthMonitor(
    IOptions<HealthCheckServiceOptions> options,
    IServiceScopeFactory scopes,
    TimeProvider time,
    ILogger<HealthMonitor> logger
)
{
    /// <summary>Marks a check that only reads state in memory. Such a check runs on the caller's thread and reports zero latency.</summary>
    public const string PassiveTag = "passive";

    // Frequent probes share one run of the checks.
    internal static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private HealthCheckRunner[]? _runners;
    private Task<HealthReport>? _current;
    private volatile HealthReport? _latest;
    private long _finishedAt;

    /// <summary>The result for a dependency that is not in use. The report omits checks that return it.</summary>
    public static HealthCheckResult NotConfigured { get; } =
        HealthCheckResult.Healthy(data: new Dictionary<string, object> { [nameof(NotConfigured)] = true });

    /// <summary>The result of the last run, however old, or null before the first one.</summary>
    internal HealthReport? Latest => _latest;

    /// <summary>Returns a report that is at most one second old, with its entries in registration order.</summary>
    public Task<HealthReport> CheckAsync(CancellationToken cancellationToken) =>
        CheckAsync(CacheDuration, cancellationToken);

    /// <summary>Returns true unless a check is unhealthy. A degraded service still serves requests.</summary>
    public async Task<bool> CanServeAsync(CancellationToken cancellationToken) =>
        (await CheckAsync(cancellationToken)).Status != HealthStatus.Unhealthy;

    /// <summary>Returns a report that has finished less than <paramref name="maxAge"/> ago. Concurrent callers still share one run.</summary>
    internal Task<HealthReport> CheckAsync(TimeSpan maxAge, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_current is null || (_current.IsCompleted && time.GetElapsedTime(_finishedAt) >= maxAge))
            {
                _current = RunAsync();
            }

            return _current.WaitAsync(cancellationToken);
        }
    }

    private async Task<HealthReport> RunAsync()
    {
        var started = time.GetTimestamp();
        _runners ??=
        [
            .. options.Value.Registrations.Select(registration => new HealthCheckRunner(
                registration,
                scopes,
                time,
                logger
            )),
        ];
        var entries = await Task.WhenAll(_runners.Select(runner => runner.CheckAsync()));
        _finishedAt = time.GetTimestamp();
        return _latest = new HealthReport(
            new OrderedDictionary<string, HealthReportEntry>(
                entries.Where(entry => !entry.Value.Data.ContainsKey(nameof(NotConfigured)))
            ),
            time.GetElapsedTime(started)
        );
    }
}
