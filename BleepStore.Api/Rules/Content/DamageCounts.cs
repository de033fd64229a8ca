namespace BleepStore.Api.Rules.Content;

/// <summary>The activity that detected data corruption.</summary>
internal enum DamageSource
{
    /// <summary>A client request.</summary>
    Read,

    Scrub,
    Fsck,
}

/// <summary>Thread-safe counters of corruption detected by this process, exposed as metrics.</summary>
internal sealed class DamageCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<DamageSource>().Length];

    public void Add(DamageSource source) => Interlocked.Increment(ref _counts[(int)source]);

    public long Of(DamageSource source) => Interlocked.Read(ref _counts[(int)source]);
}
