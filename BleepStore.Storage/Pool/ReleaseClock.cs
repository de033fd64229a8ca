namespace BleepStore.Storage.Pool;

/// <summary>
/// Timestamps the releases (queued deletions) of moved shards. A release gets its timestamp before the move is committed. A metadata
/// snapshot can start between these two steps, and then still refers to the old shard. This clock provides a cutoff time: the snapshot is
/// certain to contain every move with an earlier timestamp. Thread-safe.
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
