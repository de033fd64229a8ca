using BleepStore.Cluster.Disks;
using BleepStore.Common;

namespace BleepStore.Admin.Clustering;

/// <summary>Reports this node as degraded until it has confirmed that it holds all of its shards (its pieces of the object data).</summary>
internal sealed class ReplicasCondition(NodeReplicas replicas) : IHealthCondition
{
    public string Name => "replicas";

    public IEnumerable<StatusFinding> ListFindings() =>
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
