namespace BleepStore.Storage.Pool.Status;

/// <summary>How far one search for missing shards has come. Each shard is listed first, and compared with the metadata later. Thread-safe.</summary>
/// <param name="expectedShards">About how many shards the disks held at their last search, or 0 if that is unknown.</param>
internal sealed class SearchProgress(long expectedShards, TimeProvider time)
{
    // A hard disk can take minutes for a few large directories while it serves clients.
    private static readonly TimeSpan StallLimit = TimeSpan.FromMinutes(10);

    private long _listed;
    private long _compared;
    private long _advancedAt = time.GetTimestamp();

    public long Listed => Interlocked.Read(ref _listed);

    /// <summary>An estimate from 0 to 99.</summary>
    public int Percent
    {
        get
        {
            var listed = Listed;
            var done = listed + Math.Min(listed, Interlocked.Read(ref _compared));
            var total = 2 * Math.Max(1, Math.Max(listed, expectedShards));
            return (int)Math.Min(99, 100 * done / total);
        }
    }

    /// <summary>True if the search has listed a shard, and has advanced recently.</summary>
    public bool IsAdvancing => Listed > 0 && time.GetElapsedTime(Volatile.Read(ref _advancedAt)) < StallLimit;

    public void CountListed()
    {
        Interlocked.Increment(ref _listed);
        Advance();
    }

    public void CountCompared(long shards)
    {
        Interlocked.Add(ref _compared, shards);
        Advance();
    }

    /// <summary>Shows that the search is not hanging.</summary>
    public void Advance()
    {
        Volatile.Write(ref _advancedAt, time.GetTimestamp());
        JobState.Current?.ReportProgress();
    }
}
