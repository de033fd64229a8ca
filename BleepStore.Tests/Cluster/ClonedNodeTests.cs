using BleepStore.Provisioning.Startup;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>A copy of a running node never serves the original's disk, whatever an operator changes in its configuration.</summary>
[Part(Parts.Cluster)]
public sealed class ClonedNodeTests
{
    private const string CloneId = "clone";

    private static readonly byte[] Body = TestBytes.Make(50_000);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_clone_joins_a_Raft_cluster_only_with_a_new_ID_and_empty_directories()
    {
        await using var cluster = new InProcessCluster(count: 2);
        await cluster.StartAsync();
        var original = cluster.Nodes[0];
        await using var clone = await CloneAsync(original, cluster.Scratch);
        var (former, address) = (original.Settings["cluster.peers.0.addr"], clone.Settings["cluster.peers.0.addr"]);

        await ShouldFailAsync(clone, $"Node n0 is still running at {former}");
        Rename(clone, CloneId);
        await ShouldFailAsync(clone, $"Node n0 is still running at {former}");

        await JoinAsync(original, clone, address);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_clone_joins_a_database_cluster_only_with_a_new_ID_and_empty_directories()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 2);
        await cluster.StartAsync();
        var original = cluster.Nodes[0];
        await using var clone = await CloneAsync(original, cluster.Scratch);
        var address = clone.Settings["cluster.advertise_addr"] = clone.Settings["cluster.peers.0.addr"];

        await DatabaseCluster.ShouldWaitAsync(
            clone,
            $"Node n0 is still running at {DatabaseCluster.AddressOf(original)}"
        );
        Rename(clone, CloneId);
        await ShouldFailAsync(clone, "belongs to node n0");

        await JoinAsync(original, clone, address);
        cluster.ListExits().ShouldBeEmpty();
    }

    private static async Task<TestDeployment> CloneAsync(TestDeployment original, string home)
    {
        await DatabaseCluster.WaitUntilHealthyAsync(original);
        await original.PutAsync("key", Body);
        await original.StopAsync();
        TestDeployment.CopyDirectory(original.Home, home);
        await original.StartAsync();

        // On a cloned machine, the recorded paths lead to the copies.
        var list = Path.Join(home, KnownDisks.FileName);
        await File.WriteAllTextAsync(
            list,
            (await File.ReadAllTextAsync(list, Token)).Replace(original.Home, home, StringComparison.Ordinal),
            Token
        );
        var clone = original.At(home);
        clone.Settings["cluster.data_dir"] = Path.Join(home, "cluster");
        clone.Settings["cluster.peers.0.addr"] = $"127.0.0.1:{TestPorts.Allocate(3)}";
        return clone;
    }

    private static void Rename(TestDeployment node, string id) =>
        node.Settings["cluster.node_id"] = node.Settings["cluster.peers.0.id"] = id;

    private static async Task JoinAsync(TestDeployment original, TestDeployment clone, string address)
    {
        Directory.Delete(clone.Settings["cluster.data_dir"], recursive: true);
        await original.RunSuccessfullyAsync("cluster", "add", address);
        Rename(clone, "n0");
        await DatabaseCluster.ShouldWaitAsync(clone, "Node n0 already exists");

        Rename(clone, CloneId);
        await ShouldFailAsync(clone, "of node n0, or a copy of it");

        Directory.Delete(clone.Objects, recursive: true);
        await clone.StartAsync();
        await clone.ShouldHaveAsync("key", Body);
        await original.ShouldHaveAsync("key", Body);
    }

    private static async Task ShouldFailAsync(TestDeployment node, string reason)
    {
        var error = await Should.ThrowAsync<CommandException>(node.StartAsync);
        error.Message.ShouldContain(reason);
        error.ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
    }
}
