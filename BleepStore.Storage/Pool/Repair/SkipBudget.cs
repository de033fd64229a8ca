namespace BleepStore.Storage.Pool.Repair;

/// <summary>Lets writes leave out a slow node only while the repair queue is short. Thread-safe.</summary>
internal sealed class SkipBudget
{
    public const long MaxBytes = 1L << 30;
    public const int MaxBlobs = 4096;

    private readonly Lock _lock = new();
    private long _counted = MaxBytes;
    private long _running;

    // A count that was running when a write ended can miss its blob, so the blob is charged until the count after that.
    private long _endedSinceCount;
    private long _endedBeforeCount;

    /// <summary>Records the length of the repair queue. No write skips a node before the first call.</summary>
    public void OnCounted(long blobs, long bytes)
    {
        lock (_lock)
        {
            _counted = CostOf(blobs, bytes);
            _endedBeforeCount = _endedSinceCount;
            _endedSinceCount = 0;
        }
    }

    /// <summary>Returns true if a blob may lack shards. The caller must then call <see cref="End"/> after the write.</summary>
    public bool TryBegin(long length)
    {
        var cost = CostOf(blobs: 1, length);
        lock (_lock)
        {
            var fits = _counted + _endedBeforeCount + _endedSinceCount + _running + cost <= MaxBytes;
            _running += fits ? cost : 0;
            return fits;
        }
    }

    public void End(long length)
    {
        var cost = CostOf(blobs: 1, length);
        lock (_lock)
        {
            _running -= cost;
            _endedSinceCount += cost;
        }
    }

    private static long CostOf(long blobs, long bytes) => bytes + (blobs * (MaxBytes / MaxBlobs));
}
