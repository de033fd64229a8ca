namespace BleepStore.Storage.Pool;

/// <summary>
/// Timestamps the releases (queued deletions) of moved shards. A release gets its time before its move is committed, so a metadata snapshot that starts
/// later can still refer to the old shard. This clock tells a snapshot which releases it is certain to contain. Thread-safe.
/// </summary>
internal sealed class ReleaseClock(TimeProvider time)
{
    // Covers small backward steps of the system clock.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<DateTimeOffset> _uncommitted = [];

    /// <summary>Runs the commit of a move, and passes it the time for its releases.</summary>
    public async ValueTask<bool> CommitAsync(Func<DateTimeOffset, ValueTask<bool>> commit)
    {
        DateTimeOffset now;
        lock (_lock)
        {
            now = time.GetUtcNow();
            _uncommitted.Add(now);
        }

        try
        {
            return await commit(now);
        }
        finally
        {
            lock (_lock)
            {
                _uncommitted.Remove(now);
            }
        }
    }

    /// <summary>Returns the <see cref="PoolContext.ReleaseCutoff"/> for a metadata snapshot that starts after this call.</summary>
    public DateTimeOffset GetCutoff()
    {
        lock (_lock)
        {
            return _uncommitted.Append(time.GetUtcNow()).Min() - Margin;
        }
    }
}
