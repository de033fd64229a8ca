namespace BleepStore.Storage.Pool;

/// <summary>The settings of a pool.</summary>
internal sealed record PoolOptions
{
    /// <summary>The configured code, or null to choose one that fits the disks.</summary>
    public ErasureCode? Code { get; init; }

    /// <summary>The time for which a disk may be offline before its shards are rebuilt on other disks.</summary>
    public TimeSpan FailAfter { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>The time for which a request in a cluster is retried while too few disks are online.</summary>
    public TimeSpan PeerTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The limit on the blob data that repair processes per second, or 0 for no limit.</summary>
    public long RepairBytesPerSecond { get; init; } = 200L << 20;

    /// <summary>How long the old copy of a moved shard is kept. Restored metadata may still refer to that copy.</summary>
    public TimeSpan ReleaseDelay { get; init; }

    /// <summary>True to leave the metadata and the disks unchanged.</summary>
    public bool IsReadOnly { get; init; }
}
