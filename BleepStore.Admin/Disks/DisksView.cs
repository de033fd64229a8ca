using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Admin.Disks;

/// <summary>The response of <c>/admin/disks</c>.</summary>
/// <param name="Code">The erasure code for new objects, or null if the store has no pool.</param>
/// <param name="Repair">Null if the store has no pool.</param>
/// <param name="MetadataSnapshot">Null if this server takes no snapshots or has not finished one yet.</param>
internal sealed record DisksView(
    string? Code,
    DiskView[] Disks,
    RedundancyView Redundancy,
    RepairView? Repair,
    MetadataSnapshotView? MetadataSnapshot,
    string[] Problems
)
{
    /// <summary>The <see cref="Problems"/> with their actions. Only <c>/admin/overview</c> sends them, in its own list.</summary>
    [JsonIgnore]
    public StatusFinding[] Findings { get; init; } = [];

    /// <summary>When this node last began a complete comparison of its disks with the metadata. Null if it has no pool or has not finished one.</summary>
    public DateTimeOffset? ShardsCheckedAt { get; init; }

    /// <summary>Null if this server does not log its metadata.</summary>
    public MetadataLogView? MetadataLog { get; init; }

    /// <summary>Describes copies of the metadata on the disks that the server neither uses nor deletes.</summary>
    public string[]? MetadataNotes { get; init; }

    /// <summary>Null if the store has no pool, or if the metadata is unavailable.</summary>
    public RebalanceStatus? Rebalancing { get; init; }

    /// <summary>A wider erasure code that would save space, or null.</summary>
    public CodeSuggestion? SuggestedCode { get; init; }
}

/// <summary>
/// One entry in the disk list. It describes a disk of the pool or a configured directory that is not usable. If the store has no pool, a
/// single entry describes the whole storage backend.
/// </summary>
/// <param name="Id">Null if the directory is not a disk of a pool.</param>
/// <param name="Node">Null outside a cluster.</param>
/// <param name="State"><c>active</c>, <c>draining</c>, <c>drained</c>, <c>failed</c> or <c>unusable</c>.</param>
/// <param name="Problem">The reason why the disk is offline or read-only, or null.</param>
/// <param name="AvailableBytes">The free space. In a pool, it excludes <c>storage.min_free</c> and <see cref="ReservedBytes"/>.</param>
/// <param name="SafeToRemove">True if the disk is drained and the latest metadata snapshot, if any, refers to no data on it.</param>
internal sealed record DiskView(
    string? Id,
    string? Node,
    string? Zone,
    string Path,
    string? Device,
    string State,
    bool Online,
    string? Problem,
    long? CapacityBytes,
    long? AvailableBytes,
    bool SafeToRemove
)
{
    /// <summary>The space that is reserved for the linked copies on the disk's device. Null if the entry is not an online disk of a pool.</summary>
    public long? ReservedBytes { get; init; }

    /// <summary>True if the disk serves reads but rejects writes. <see cref="Problem"/> gives the reason.</summary>
    public bool ReadOnly { get; init; }

    /// <summary>True if the disk has too little space for ordinary uploads.</summary>
    public bool Full { get; init; }

    /// <summary>Failed reads since the disk's node started. The three error counts are null if the entry is not a disk of a pool.</summary>
    public long? ReadErrors { get; init; }

    public long? WriteErrors { get; init; }

    public long? ChecksumErrors { get; init; }

    /// <summary>When the disk last completed a sync. Null if it has not, or if it is not an open disk of the server that responds.</summary>
    public DateTimeOffset? AnsweredAt { get; init; }

    /// <summary>A warning for the operator, or null. It is set only in the response to a request that changes the disk.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    /// <summary>The predicted result. It is set only in the response to a request that adds, replaces or drains the disk.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PlanView? Plan { get; init; }

    [JsonIgnore]
    public string Location => Node is null ? Path : $"{Node}:{Path}";
}

/// <summary>The failures that the store survives.</summary>
/// <param name="Survives">
/// How many disks, devices, nodes or zones can fail now without loss of object data or, with a metadata log, of metadata. Null if the store has no pool.
/// </param>
internal sealed record RedundancyView(string ObjectData, string Metadata, FailureTolerance? Survives);

/// <summary>Counts of the blobs that have missing shards or are waiting to be moved.</summary>
/// <param name="IsCounting">True while the blobs are still being counted. Until counting finishes, the counts may be too low.</param>
internal sealed record RepairView(
    BlobTally UnderReplicated,
    BlobTally Unreadable,
    BlobTally Lost,
    BlobTally Queued,
    bool IsCounting,
    long RepairedShards
)
{
    /// <summary>Null if this server is not running a repair, or is still counting its blobs.</summary>
    public RepairEstimate? Progress { get; init; }

    /// <inheritdoc cref="PoolStatus.CheckPercent"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? SearchPercent { get; init; }

    /// <summary>The queued blobs that are unreadable.</summary>
    public StrandedBlobs? Stranded { get; init; }
}

/// <summary>The latest metadata snapshot.</summary>
/// <param name="Disks">The IDs of the disks that hold a copy.</param>
internal sealed record MetadataSnapshotView(DateTimeOffset Time, long Bytes, string[] Disks, long IntervalSeconds);
