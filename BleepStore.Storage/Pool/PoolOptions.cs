using BleepStore.Storage.Pool.Coding;

namespace BleepStore.Storage.Pool;

/// <summary>The settings of a pool.</summary>
internal sealed record PoolOptions
{
    /// <summary>The configured erasure code, or null to choose one that fits the disks.</summary>
    public ErasureCode? Code { get; init; }

    /// <summary>True if the configuration says <c>auto</c>, as opposed to not mentioning the code.</summary>
    public bool IsCodeAuto { get; init; }

    /// <summary>How long a disk may be offline before its shards are rebuilt on other disks.</summary>
    public TimeSpan FailAfter { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>How long a request in a cluster is retried while too few disks are online.</summary>
    public TimeSpan PeerTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The maximum repair rate of each node in bytes of blob data per second, or 0 for no limit.</summary>
    public long RepairBytesPerSecond { get; init; } = 200L << 20;

    /// <summary>
    /// How long the old copy of a moved shard is kept. Metadata that is restored from a backup may still refer to that copy.
    /// </summary>
    public TimeSpan ReleaseDelay { get; init; }

    /// <summary>True to leave the metadata and the disks unchanged.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The number of blobs from which the plan for a new disk is extrapolated.</summary>
    public int PlanSampleSize { get; init; } = 10_000;

    /// <summary>The number of blobs from which the effect of an outage is extrapolated, as long as every blob stays readable.</summary>
    public int OutageSampleSize { get; init; } = 1000;

    /// <summary>The length of the repair queue above which only the leader counts it in the background.</summary>
    public int LongQueue { get; init; } = 5000;

    /// <summary>How often the shard index is brought up to date.</summary>
    public TimeSpan IndexInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of new blob IDs at which a server indexes them, or null to choose it so that the index costs few writes.</summary>
    public int? IndexBatch { get; init; }
}
