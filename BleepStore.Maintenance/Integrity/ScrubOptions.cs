namespace BleepStore.Maintenance.Integrity;

/// <summary>A directory with object data, and the type of its file system.</summary>
internal sealed record DataMount(string Path, string Kind);

/// <summary>Settings for scheduled scrubs, which read and verify all object data.</summary>
internal sealed record ScrubOptions
{
    /// <summary>The time between scrubs. Zero disables the schedule.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The read rate limit in bytes per second, or 0 for unlimited.</summary>
    public required long Rate { get; init; }

    /// <summary>True to also read the data in tiers. Only the maintenance leader does that.</summary>
    public bool ReadsTiers { get; init; }

    /// <summary>True if <c>scrub.interval</c> is not set.</summary>
    public bool IsIntervalDefault { get; init; }

    /// <summary>True if <c>scrub.rate</c> is not set. <see cref="Rate"/> then applies to each disk.</summary>
    public bool IsRatePerDisk { get; init; }

    /// <summary>The mount because of which the default schedule is off, or null.</summary>
    public DataMount? CostlyMount { get; init; }

    /// <summary>A mount that can answer a scrub's reads from a cache of its own, or null.</summary>
    public DataMount? CachingMount { get; init; }

    /// <summary>Returns the read rate limit of the whole server.</summary>
    public long TotalRate(int disks) => IsRatePerDisk ? Rate * disks : Rate;
}
