namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Provides the timestamps for releases. A release is a queued request to delete the old copy of a moved shard. It gets its timestamp
/// before the move is committed to the metadata. A metadata snapshot that starts in between is newer than the release, but still refers to
/// the old copy. This clock therefore also provides a cutoff time: the snapshot is certain to contain every move whose timestamp is before
/// the cutoff. Thread-safe.
/// </summary>
internal sealed class ReleaseClock(TimeProvider time)
{
    // Covers small backward steps of the system clock.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<DateTimeOffset> _uncommitted = [];

    /// <summary>Calls <paramref name="commit"/>, which commits a move, with the timestamp for the move's releases.</summary>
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
