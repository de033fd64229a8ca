using BleepStore.Cluster.Monitoring;
using BleepStore.Common;

namespace BleepStore.Admin.Clustering;

/// <summary>Reports this node as degraded while any cluster member is unreachable.</summary>
internal sealed class MembersCondition(ClusterMonitor monitor) : IHealthCondition
{
    public const string Key = "cluster";

    public string Name => Key;

    // The cluster status has a finding for each of these nodes.
    public IEnumerable<StatusFinding> ListFindings() => [];

    public string? FindProblem() =>
        monitor.Latest is { } status && status.Nodes.Count(node => !node.IsReachable) is > 0 and var count
            ? $"{count} of {status.Nodes.Length} nodes are unavailable. Run 'bleepstore status' for details."
            : null;
}
