namespace BleepStore.S3.Content.Reading;

/// <summary>The activity that detected data corruption.</summary>
internal enum CorruptionSource
{
    /// <summary>A client request.</summary>
    Read,

    Scrub,
    Fsck,
}

/// <summary>Thread-safe counters of corruption detected by this process, exposed as metrics.</summary>
internal sealed class CorruptionCounters
{
    private readonly long[] _counts = new long[Enum.GetValues<CorruptionSource>().Length];

    public void Add(CorruptionSource source) => Interlocked.Increment(ref _counts[(int)source]);

    public long GetCount(CorruptionSource source) => Interlocked.Read(ref _counts[(int)source]);
}
