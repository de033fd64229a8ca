using System.Collections.Immutable;

namespace BleepStore.Cluster;

/// <summary>The state that a node reports about itself.</summary>
public sealed record ClusterNodeHealth
{
    /// <summary>True if the node can serve requests.</summary>
    public bool IsReady { get; init; }

    /// <summary>The number of log positions by which the node's metadata trails the quorum, or null if the node cannot reach a quorum.</summary>
    public long? MetadataLag { get; init; }

    /// <summary>The space that object data may still use on the node's disks, or null if a cloud provider stores the object data.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>True if the node's configuration lets it find the cluster after it loses its disks.</summary>
    public bool CanRejoin { get; init; }

    /// <summary>The state of the node's blob replicas, or null if a cloud provider stores the object data.</summary>
    public ClusterReplicaHealth? Replicas { get; init; }

    /// <summary>A description of each failing health check.</summary>
    public required ImmutableArray<string> Problems { get; init; }
}

/// <summary>The state of one node's shards. A shard is a full replica of a blob, or one piece of an erasure-coded blob.</summary>
public sealed record ClusterReplicaHealth
{
    /// <summary>True while the node is looking for absent shards, or has <see cref="Missing"/> or <see cref="Corrupt"/> shards.</summary>
    public bool IsRepairing { get; init; }

    /// <summary>The number of under-replicated blobs for which this node could store the missing shard.</summary>
    public long Missing { get; init; }

    /// <summary>The number of shards on the node's disks that were found corrupt or absent and await repair.</summary>
    public long Corrupt { get; init; }

    /// <summary>The number of blobs in the cluster that have too few intact shards to be restored.</summary>
    public long Lost { get; init; }

    /// <summary>The number of shards that repair has written to the node since the node started.</summary>
    public long Repaired { get; init; }

    /// <summary>The time at which the node last finished verifying all its replicas, if it ever has.</summary>
    public DateTimeOffset? LastScrubbed { get; init; }

    /// <summary>The time since <see cref="LastScrubbed"/>, or since the node's first startup if it has never finished a scrub.</summary>
    public long ScrubAgeSeconds { get; init; }

    /// <summary>The IDs of peers that do not receive this node's writes, because this node cannot reach their disks.</summary>
    public required ImmutableArray<string> PeersBehind { get; init; }
}
