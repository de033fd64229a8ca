using System.Diagnostics.Metrics;
using BleepStore.Metadata;

namespace BleepStore.Api.Server.Observability.Metrics;

/// <summary>
/// Publishes bucket and object counts. Instrument callbacks are synchronous, so they return cached counts. The cache is refreshed before each scrape,
/// or in the background when stale.
/// </summary>
internal sealed partial class StoreGauges
{
    private static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(2);

    private readonly IMetadataStore _metadata;
    private readonly TimeProvider _time;
    private readonly ILogger<StoreGauges> _logger;
    private readonly Lock _lock = new();
    private StoreCounters? _counters;
    private Task _refresh = Task.CompletedTask;
    private long? _refreshedAt;

    public StoreGauges(StoreInstruments instruments, IMetadataStore metadata, TimeProvider time, ILogger<StoreGauges> logger)
    {
        _metadata = metadata;
        _time = time;
        _logger = logger;
        instruments.Meter.CreateObservableGauge("bleepstore_objects_total", () => Read(counters => counters.Objects), description: "Objects in the store.");
        instruments.Meter.CreateObservableGauge("bleepstore_buckets_total", () => Read(counters => counters.Buckets), description: "Buckets in the store.");
    }

    /// <summary>Refreshes counts that are more than one second old, waiting at most two seconds.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await StartRefreshAsync().WaitAsync(RefreshTimeout, _time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // Use the cached counts so that an unresponsive store cannot block a scrape.
        }
    }

    private IEnumerable<Measurement<long>> Read(Func<StoreCounters, long> select)
    {
        _ = StartRefreshAsync();
        return _counters is { } counters ? [new(select(counters))] : [];
    }

    private Task StartRefreshAsync()
    {
        lock (_lock)
        {
            if (_refresh.IsCompleted && (_refreshedAt is not { } at || _time.GetElapsedTime(at) >= CacheDuration))
            {
                _refreshedAt = _time.GetTimestamp();
                _refresh = Task.Run(CountAsync);
            }

            return _refresh;
        }
    }

    private async Task CountAsync()
    {
        try
        {
            using var timeout = new CancellationTokenSource(RefreshTimeout, _time);
            _counters = await _metadata.CountAllAsync(timeout.Token);
        }
        catch (Exception e)
        {
            // Omit the metrics when their values are unknown.
            _counters = null;
            Log.CountFailed(_logger, e);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(3101, LogLevel.Warning, "Failed to read object counts for metrics")]
        public static partial void CountFailed(ILogger logger, Exception exception);
    }
}
