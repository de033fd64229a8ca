using BleepStore.Storage.Pool;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Compression;

/// <summary>Compression across the nodes of a cluster.</summary>
[Part(Parts.LongClusters)]
public sealed class CompressedClusterTests
{
    [Fact]
    public async Task Compression_waits_for_a_stopped_node_and_its_result_survives_the_loss_of_one()
    {
        string[] compression = ["bucket", "compression", TestDeployment.Bucket];
        var text = SeededBytes.CreateText(3 << 20, seed: 1);
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        var nodes = cluster.Nodes;
        await cluster.StartAsync();
        await DatabaseCluster.WaitUntilHealthyAsync(nodes[0]);
        await nodes[0].PutAsync("text", text);

        await nodes[2].StopAsync();
        var pool = nodes[0].Server.Services.GetRequiredService<PoolObjectStorage>();
        await TestTimeout.UntilAsync(() => pool.Status.Disks.Any(disk => !disk.Status.IsOnline));
        var command = nodes[0].RunSuccessfullyAsync([.. compression, "on", "--wait"]);
        await TestTimeout.UntilAsync(async () =>
        {
            var status = await nodes[0].RunSuccessfullyAsync(compression);
            return status.Contains("Paused: The pool is degraded", StringComparison.Ordinal);
        });
        command.IsCompleted.ShouldBeFalse();

        await cluster.StartAsync([nodes[2]]);
        var output = await command.WaitAsync(TestDeployment.StartTimeout, TestContext.Current.CancellationToken);
        output.ShouldContain("Saved: 1.");
        await nodes[2].StopAsync();
        await nodes[1].ShouldHaveAsync("text", text);
    }
}
