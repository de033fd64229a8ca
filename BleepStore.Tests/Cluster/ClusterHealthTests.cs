using System.Net;
using System.Text.Json.Nodes;
using BleepStore.Maintenance.Integrity;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Processes;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cluster;

/// <summary>Status, health probes, metrics and logs reflect the actual state of a cluster.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterHealthTests
{
    private const int Objects = 4;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    // One cluster goes through all stages, because starting it takes several seconds.
    [Fact]
    public async Task A_cluster_reports_corruption_refills_lost_nodes_and_lost_quorum()
    {
        await using var cluster = new InProcessCluster(count: 3);
        Array.ForEach(cluster.Nodes, node =>
            (node.Settings["scrub.interval"], node.Settings["storage.local.pack_threshold"]) = ("1s", "0")
        );
        await cluster.StartAsync();
        for (var index = 0; index < Objects; index++)
        {
            await cluster.Nodes[0].PutAsync($"key{index}", TestBytes.Make(20_000));
        }

        await TestTimeout.UntilAsync(() =>
            cluster.Nodes.All(node => InProcessCluster.BlobFiles(node).Length == Objects)
        );
        await EveryNodeScrubsItsReplicasAsync(cluster.Nodes);
        await AWaitCoversAShardThatWasJustLostAsync(cluster.Nodes);
        await OneNodeIsDownAsync(cluster.Nodes);
        await ARefillIsDegradedUntilItCompletesAsync(cluster.Nodes);
        await TheQuorumIsLostAsync(cluster.Nodes);
    }

    [Fact]
    public async Task A_node_that_waits_for_its_peers_logs_in_the_configured_format()
    {
        ThreeNodeCluster.RequireEtcd();
        await using var cluster = new ThreeNodeCluster();
        var settings = cluster.SettingsOf(0);
        settings["BLEEPSTORE__LOGGING__FORMAT"] = "json";
        await using var server = ServerProcess.Launch(
            new ServerProcessOptions
            {
                DataDirectory = Directory.CreateDirectory(cluster.FolderOf(0)).FullName,
                Environment = settings,
            }
        );

        await TestTimeout.UntilAsync(() => server.Log.Tail(20).Contains("Waiting for", StringComparison.Ordinal));
        server.Log.Tail(20).ShouldMatch("\"Category\":\"BleepStore.Cluster.*Waiting for");
    }

    private static async Task EveryNodeScrubsItsReplicasAsync(TestDeployment[] nodes)
    {
        // A pending repair of an upload would overwrite the damage, and count the shard as missing.
        await WaitUntilHealthyAsync(nodes[0]);
        foreach (var (index, node) in nodes.Index())
        {
            InProcessCluster.FlipBit(InProcessCluster.BlobFiles(node)[index], offset: 100);
        }

        // Two repairs can race for one shard, so the count may exceed one.
        const string Repaired = "repaired_replicas_total{reason=\"corrupt\"} ";
        foreach (var node in nodes)
        {
            await TestTimeout.UntilAsync(async () =>
                !(await GetAsync(node, "/metrics")).Contains($"{Repaired}0", StringComparison.Ordinal)
            );
            (await GetAsync(node, "/metrics")).ShouldContain(Repaired);
        }

        await WaitUntilHealthyAsync(nodes[0]);
        await TestTimeout.UntilAsync(async () => await CountSafeToStopAsync(nodes[0]) == 3);
        var metrics = await GetAsync(nodes[0], "/metrics");
        metrics.ShouldContain("bleepstore_cluster_members 3");
        metrics.ShouldContain("\nbleepstore_storage_free_bytes ");
    }

    private static async Task AWaitCoversAShardThatWasJustLostAsync(TestDeployment[] nodes)
    {
        File.Delete(InProcessCluster.BlobFiles(nodes[1])[0]);

        await WaitUntilHealthyAsync(nodes[0]);

        InProcessCluster.BlobFiles(nodes[1]).Length.ShouldBe(Objects);
    }

    private static async Task OneNodeIsDownAsync(TestDeployment[] nodes)
    {
        await nodes[2].StopAsync();

        var (exitCode, output) = await nodes[0].RunAsync("cluster", "status", "--check");
        exitCode.ShouldBe(ExitCodes.Failure);
        output.ShouldContain("degraded: Node n2 is unreachable.");
        await nodes[0].PutAsync("missed", TestBytes.Make(30_000));
        var status = await InProcessCluster.GetStatusAsync(nodes[0]);
        ((long)status["under_replicated_blobs"]!).ShouldBeGreaterThanOrEqualTo(1);
        ((long)status["under_replicated_bytes"]!).ShouldBeGreaterThanOrEqualTo(30_000);
        await nodes[0].DeleteAsync("missed");
        await nodes[0].DeleteAsync("key0");
        await TestTimeout.UntilAsync(() => InProcessCluster.BlobFiles(nodes[1]).Length == Objects - 1);

        var checks = nodes[0].Server.Services.GetRequiredService<IntegrityChecks>();
        var fsck = checks.TryStartFsck().ShouldNotBeNull();
        await checks.Fsck.Completion;
        fsck.State.ShouldBe(CheckState.Done, fsck.Failure);
        fsck.Findings().ShouldBeEmpty();
        CheckJson.View(fsck).Limitation.ShouldNotBeNull().ShouldContain("n2");

        (exitCode, output) = await nodes[2].RunAsync("cluster", "recover");
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        output.ShouldContain("still has a quorum");
    }

    private static async Task ARefillIsDegradedUntilItCompletesAsync(TestDeployment[] nodes)
    {
        // A file in place of a blob's directory stalls the refill.
        var obstacle = Path.GetDirectoryName(InProcessCluster.BlobFiles(nodes[1])[0])!
            .Replace(nodes[1].Home, nodes[2].Home, StringComparison.Ordinal);
        Array.ForEach(Directory.GetDirectories(nodes[2].Objects, "??"), directory =>
            Directory.Delete(directory, recursive: true)
        );
        await File.WriteAllTextAsync(obstacle, "", Token);
        await nodes[2].StartAsync();

        ((string?)JsonNode.Parse(await GetAsync(nodes[2], "/health"))!["checks"]!["replicas"]!["status"]).ShouldBe(
            "degraded"
        );
        ((bool)(await InProcessCluster.GetStatusAsync(nodes[0]))["nodes"]![0]!["safe_to_stop"]!).ShouldBeFalse();
        (await nodes[0].RunAsync("cluster", "status", "--wait", "--timeout", "1s")).ExitCode.ShouldBe(
            ExitCodes.Failure
        );

        File.Delete(obstacle);
        await WaitUntilHealthyAsync(nodes[0]);
        InProcessCluster.BlobFiles(nodes[2]).Length.ShouldBeGreaterThanOrEqualTo(Objects - 1);
    }

    private static async Task TheQuorumIsLostAsync(TestDeployment[] nodes)
    {
        TestFiles.Move(nodes[1].Objects, nodes[1].Objects + ".unmounted");
        await TestTimeout.UntilAsync(async () =>
            (await nodes[0].RunAsync("cluster", "status", "--check")).Output.Contains(
                "is offline",
                StringComparison.Ordinal
            )
        );
        await nodes[1].ShouldHaveAsync("key1", TestBytes.Make(20_000));
        await nodes[1].StopAsync();
        await nodes[2].StopAsync();

        await WaitUntilNotReadyAsync(nodes[0]);
        (await nodes[0].RunAsync("cluster", "status", "--check")).Output.ShouldContain(
            "degraded: The cluster has no quorum"
        );
        (await nodes[2].RunAsync("cluster", "to-standalone")).Output.ShouldContain("Remove the other nodes first");
    }

    private static async Task<int> CountSafeToStopAsync(TestDeployment node) =>
        (await InProcessCluster.GetStatusAsync(node))["nodes"]!
            .AsArray()
            .Count(member => (bool)member!["safe_to_stop"]!);

    private static Task<string> WaitUntilHealthyAsync(TestDeployment node) =>
        node.RunSuccessfullyAsync("cluster", "status", "--wait", "--timeout", "60s");

    private static Task<string> GetAsync(TestDeployment node, string path) =>
        node.Server.CreateHttpClient().GetStringAsync(path, Token);

    private static Task WaitUntilNotReadyAsync(TestDeployment node) =>
        TestTimeout.UntilAsync(async () =>
        {
            using var response = await node.Server.CreateHttpClient().GetAsync("/readyz", Token);
            return response.StatusCode == HttpStatusCode.ServiceUnavailable;
        });
}
