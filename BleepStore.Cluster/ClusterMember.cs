namespace BleepStore.Cluster;

/// <summary>A cluster member.</summary>
/// <param name="MemberId">A unique member ID that is never reused.</param>
/// <param name="Peer">The node's identity and address. The node ID is empty if the node was added but has not started.</param>
/// <param name="HasStarted">True once the member has started.</param>
/// <param name="IsLearner">True while the member is catching up and does not count toward the quorum.</param>
internal sealed record ClusterMember(ulong MemberId, ClusterPeer Peer, bool HasStarted, bool IsLearner = false);
