using BleepStore.Common;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>
/// Caches a value that is read from the metadata store, because instrument callbacks are synchronous and cannot await the read. The cache
/// is refreshed before each scrape, or in the background when stale.
/// </summary>
/// <typeparam name="T">The type of the cached value.</typeparam>
/// <param name="failed">Logs a failure to read the value.</param>
/// <param name="duration">How long a value is used. The default is one second.</param>
/// <param name="timeout">How long a read may take. The default is two seconds.</param>
internal sealed class GaugeCache<T>(
    Func<CancellationToken, Task<T>> read,
    Action<Exception> failed,
    TimeProvider time,
    TimeSpan? duration = null,
    TimeSpan? timeout = null
)
    where T : class
{
    private readonly TimeSpan _duration = duration ?? TimeSpan.FromSeconds(1);
    private readonly TimeSpan _timeout = Deadlines.Scale(timeout ?? TimeSpan.FromSeconds(2));
    private readonly Lock _lock = new();
    private T? _value;
    private Task _refresh = Task.CompletedTask;
    private long? _refreshedAt;

    /// <summary>Refreshes the value if it is stale. Waits at most for the timeout.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await StartRefreshAsync().WaitAsync(_timeout, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // Use the cached value so that an unresponsive store cannot block a scrape.
        }
    }

    /// <summary>Returns the latest value, or null if it is unknown.</summary>
    public T? Find()
    {
        _ = StartRefreshAsync();
        return _value;
    }

    private Task StartRefreshAsync()
    {
        lock (_lock)
        {
            if (_refresh.IsCompleted && (_refreshedAt is not { } at || time.GetElapsedTime(at) >= _duration))
            {
                _refreshedAt = time.GetTimestamp();
                _refresh = Task.Run(ReadAsync);
            }

            return _refresh;
        }
    }

    private async Task ReadAsync()
    {
        try
        {
            using var limit = new CancellationTokenSource(_timeout, time);
            _value = await read(limit.Token);
        }
        catch (Exception e)
        {
            // Omit the metrics when their values are unknown.
            _value = null;
            failed(e);
        }
    }
}
