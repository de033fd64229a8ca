using System.Collections.Immutable;

namespace BleepStore.Cluster;

/// <summary>The current status of a cluster node.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Addr">The advertised address.</param>
/// <param name="State">
/// <c>leader</c>, <c>follower</c>, <c>learner</c> (catching up), <c>member</c> (of a cluster that shares a database), <c>unreachable</c>, or
/// <c>expected</c> (added but not started).
/// </param>
/// <param name="AppliedIndex">The last log index that the node has applied.</param>
/// <param name="MetadataBytes">The size of the node's metadata replica.</param>
internal sealed record ClusterNodeStatus(string Id, string Addr, string State, ulong AppliedIndex, long MetadataBytes)
{
    internal const string Member = "member";

    /// <summary>The node's configured failure domain, or null.</summary>
    public string? Zone { get; init; }

    /// <summary>
    /// True if the node can be stopped safely. The other nodes must form a quorum and be able to serve every object without this node. Each
    /// of them must also be ready and have all the data that it should store.
    /// </summary>
    public bool SafeToStop { get; init; }

    /// <summary>The node's own report, or null if it did not provide one.</summary>
    public ClusterNodeHealth? Health { get; init; }

    internal bool IsReachable => State != "unreachable" && Health is not null;
}

/// <summary>The cluster status as seen by one node.</summary>
/// <param name="NodeId">The reporting node.</param>
/// <param name="LeaderId">The Raft leader. Null if there is no leader, and always null with an external etcd cluster.</param>
/// <param name="Term">The Raft term.</param>
/// <param name="CommitIndex">The last log index committed by a quorum.</param>
/// <param name="Nodes">All members.</param>
internal sealed record ClusterStatus(
    string NodeId,
    string? LeaderId,
    ulong Term,
    ulong CommitIndex,
    ImmutableArray<ClusterNodeStatus> Nodes
)
{
    /// <summary>True if any reachable node is in contact with a quorum, or with the shared database.</summary>
    public bool HasQuorum { get; init; }

    /// <summary>True if there are any <see cref="Problems"/>.</summary>
    public bool IsDegraded => !Problems.IsEmpty;

    /// <summary>The reasons why the cluster is degraded.</summary>
    public ImmutableArray<string> Problems { get; init; } = [];

    /// <summary>
    /// The number of blobs that have too few intact, reachable shards for full redundancy. A blob is the data of an object or part. A shard
    /// is a replica or an erasure-coded piece of a blob. Null if a cloud provider stores the object data.
    /// </summary>
    public long? UnderReplicatedBlobs { get; init; }

    /// <summary>The total length of the <see cref="UnderReplicatedBlobs"/>.</summary>
    public long? UnderReplicatedBytes { get; init; }

    /// <summary>Configuration risks that do not affect the cluster's current health.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>The findings about the membership and the quorum. The nodes' reports and the pool's status have the others.</summary>
    internal ImmutableArray<StatusFinding> Findings { get; init; } = [];

    /// <summary>The entry of <see cref="Warnings"/> about etcd versions with a known fault, or null.</summary>
    internal string? EtcdWarning { get; init; }

    /// <summary>True if the nodes share a database. The reporting node is then always listed in that state.</summary>
    internal bool UsesDatabase => Nodes.Any(node => node.State == ClusterNodeStatus.Member);
}

/// <summary>A snapshot of a node's metadata, stored in its cluster directory.</summary>
/// <param name="Path">The snapshot file.</param>
/// <param name="Bytes">The file size.</param>
/// <param name="Term">The Raft term when the snapshot was taken.</param>
/// <param name="Index">The node's applied index just before the snapshot was taken.</param>
internal sealed record ClusterSnapshot(string Path, long Bytes, ulong Term, ulong Index);

/// <summary>The result of a request to remove a node.</summary>
/// <param name="State"><c>removed</c>, or <c>copying</c> if replication is still in progress and the request must be repeated.</param>
/// <param name="WaitingFor">The nodes that are still replicating.</param>
internal sealed record ClusterRemoval(string State, ImmutableArray<string> WaitingFor);
