namespace BleepStore.Tests.Cluster.Faults;

/// <summary>Runs the cluster faults on a database cluster of eight nodes.</summary>
[Part(Parts.LongClusterFaults)]
public sealed class LargeClusterFaultTests
{
    // The seed makes the first round lose a disk.
    [Fact]
    public Task Eight_nodes_over_PostgreSQL_survive_lost_disks_partitions_and_failovers() =>
        ClusterFaultTests.RunAsync(ClusterFaultTests.Seed, seconds: 180, firstOutage: 0, "--postgres", "8");
}
