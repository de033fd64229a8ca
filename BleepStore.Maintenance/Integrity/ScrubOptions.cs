namespace BleepStore.Maintenance.Integrity;

/// <summary>Settings for scheduled scrubs, which read and verify all object data.</summary>
internal sealed record ScrubOptions
{
    /// <summary>The time between scrubs. Zero disables the schedule.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The read rate limit in bytes per second, or 0 for unlimited.</summary>
    public required long Rate { get; init; }

    /// <summary>True to also read the data in tiers. Only the maintenance leader does that.</summary>
    public bool ReadsTiers { get; init; }
}
