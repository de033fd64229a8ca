namespace BleepStore.S3.Pipeline.Admission;

/// <summary>The limit that caused a <c>SlowDown</c> response.</summary>
internal enum ThrottleReason
{
    RequestRate,
    ListingRate,
    Memory,
    SlowBody,
}

/// <summary>Counts throttled requests for metrics. Thread-safe.</summary>
internal sealed class ThrottleCounts
{
    private readonly long[] _counts = new long[(int)ThrottleReason.SlowBody + 1];

    public long this[ThrottleReason reason] => Volatile.Read(ref _counts[(int)reason]);

    public void Add(ThrottleReason reason) => Interlocked.Increment(ref _counts[(int)reason]);
}
