using BleepStore.Cluster.Disks;
using BleepStore.Common;

namespace BleepStore.Admin.Clustering;

/// <summary>Reports this node as degraded until it has confirmed that it holds all of its shards, and warns of slow peers.</summary>
internal sealed class ReplicasCondition(NodeReplicas replicas) : IHealthCondition
{
    public string Name => "replicas";

    public IEnumerable<StatusFinding> ListFindings() =>
        [.. ListShardFindings(), .. replicas.SlowPeers.Select(DescribeSlow)];

    private static StatusFinding DescribeSlow(string node) =>
        StatusKinds.NodeSlow.Create(
            $"Node {node} is slow: it has repeatedly taken more than three times as long as other nodes to store the same uploads."
        );

    private StatusFinding[] ListShardFindings() =>
        replicas.Describe() switch
        {
            { IsRepairing: false } => [],
            { Missing: 0, Corrupt: 0 } =>
            [
                StatusKinds.RedundancyUnverified.Create("The search for missing shards has not finished."),
            ],
            var state =>
            [
                StatusKinds.RedundancyReduced.Create(
                    $"{state.Missing} missing and {state.Corrupt} corrupt shards await repair."
                ),
            ],
        };
}
