using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>Runs alone, because eight busy nodes beside other tests leave a restarting node too little CPU time.</summary>
[Collection(nameof(NonParallel))]
public sealed class LargeClusterFaultTests
{
    // The seed makes the first round lose a disk.
    [Fact]
    [Release]
    public Task Eight_nodes_over_PostgreSQL_survive_lost_disks_partitions_and_failovers() =>
        ClusterFaultTests.RunAsync(ClusterFaultTests.Seed, seconds: 180, firstOutage: 0, "--postgres", "8");
}
