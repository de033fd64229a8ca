using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Cluster;

/// <summary>The state that a node reports about itself.</summary>
internal sealed record ClusterNodeHealth
{
    /// <summary>True if the node can serve requests.</summary>
    public bool IsReady { get; init; }

    /// <summary>
    /// How far the node's metadata replica is behind the end of the commit log, in log positions. Null if the node cannot reach a quorum.
    /// </summary>
    public long? MetadataLag { get; init; }

    /// <summary>The free space available for object data on the node's disks, or null if a cloud provider stores the object data.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>True if the node's configuration lets it find the cluster after it loses its disks.</summary>
    public bool CanRejoin { get; init; }

    /// <summary>The state of the node's blob replicas, or null if a cloud provider stores the object data.</summary>
    public ClusterReplicaHealth? Replicas { get; init; }

    /// <summary>A description of each failing health check.</summary>
    public required ImmutableArray<string> Problems { get; init; }

    /// <summary>The node's own findings.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal ServerReport? Report { get; init; }

    /// <summary>Null unless the node's readiness paces rolling updates.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal RolloutState? Rollout { get; init; }
}

/// <summary>A node's part in a rolling update (ADR 73).</summary>
/// <param name="Revision">Identifies the pod template that the node was started from.</param>
/// <param name="IsHeld">True until the node first reports ready.</param>
internal sealed record RolloutState(string Revision, bool IsHeld);

/// <summary>
/// The state of one node's shards. A blob is the data of an object or part. A shard is a full replica of a blob, or one piece of an
/// erasure-coded blob.
/// </summary>
internal sealed record ClusterReplicaHealth
{
    /// <summary>
    /// True while the node is checking its disks for absent shards, or while <see cref="Missing"/> or <see cref="Corrupt"/> is greater than
    /// zero.
    /// </summary>
    public bool IsRepairing { get; init; }

    /// <summary>The number of under-replicated blobs for which this node could store the missing shard.</summary>
    public long Missing { get; init; }

    /// <summary>The number of shards on the node's disks that were found corrupt or absent and await repair.</summary>
    public long Corrupt { get; init; }

    /// <summary>The number of blobs in the cluster that have too few intact shards to be restored.</summary>
    public long Lost { get; init; }

    /// <summary>The number of shards written to the node by repairs since the node started.</summary>
    public long Repaired { get; init; }

    /// <summary>When the node last finished a scrub, which verifies all of its shards. Null if it has never finished one.</summary>
    public DateTimeOffset? LastScrubbed { get; init; }

    /// <summary>The time since <see cref="LastScrubbed"/>, or since the node's first startup if it has never finished a scrub.</summary>
    public long ScrubAgeSeconds { get; init; }

    /// <summary>The IDs of peers that do not receive this node's writes, because this node cannot reach their disks.</summary>
    public required ImmutableArray<string> PeersBehind { get; init; }
}
