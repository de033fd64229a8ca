using BleepStore.Cluster;

namespace BleepStore.Admin.Status;

/// <summary>What a held node protects while it is not safe to stop another node.</summary>
internal enum HoldPurpose
{
    /// <summary>Nothing: it has no peers, or a later node is held, which already blocks evictions.</summary>
    None,

    /// <summary>Nothing if this lasts: another node is out of service, which already blocks evictions.</summary>
    NodeIsDown,

    /// <summary>Every node serves and no later one is held, so only this node keeps the others from being evicted.</summary>
    BlocksEvictions,

    /// <summary>A rolling update would stop a running node as soon as this one is ready.</summary>
    BlocksUpdate,
}

/// <summary>
/// Decides whether keeping a node unready protects anything, so that a cold start does not wait for a cluster that cannot become complete
/// (ADR 73). A StatefulSet replaces its pods from the last to the first, and its disruption budget allows one unready pod.
/// </summary>
internal static class RolloutRule
{
    public static HoldPurpose Assess(ClusterStatus cluster, string revision)
    {
        var others = cluster.Nodes.Where(node => node.Id != cluster.NodeId).ToList();
        if (others.Exists(IsReplacedLater))
        {
            return HoldPurpose.BlocksUpdate;
        }

        if (others.Exists(node => node.Health is not { IsReady: true }))
        {
            return HoldPurpose.NodeIsDown;
        }

        return others.Count == 0 || others.Exists(IsHeldInstead) ? HoldPurpose.None : HoldPurpose.BlocksEvictions;

        bool IsReplacedLater(ClusterNodeStatus node) =>
            Precedes(node.Id, cluster.NodeId) && node.Health is { } health && health.Rollout?.Revision != revision;

        bool IsHeldInstead(ClusterNodeStatus node) =>
            Precedes(cluster.NodeId, node.Id) && node.Health?.Rollout is { IsHeld: true };
    }

    // Pod names differ only in their ordinal, so the shorter name has the lower one.
    private static bool Precedes(string first, string second) =>
        first.Length == second.Length ? string.CompareOrdinal(first, second) < 0 : first.Length < second.Length;
}
