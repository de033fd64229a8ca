using System.Text.Json.Nodes;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Cluster nodes that run in the test process, each with a real etcd. The nodes are created stopped.</summary>
internal sealed class InProcessCluster : IAsyncDisposable
{
    public const string Secret = "the-secret-of-this-test-cluster-0123456789";

    private readonly TemporaryDirectory _directory = new();

    public InProcessCluster(int count)
    {
        TestSelection.RequireClusterPart();
        ThreeNodeCluster.RequireEtcd();
        Nodes =
        [
            .. Enumerable
                .Range(0, count)
                .Select(index => new TestDeployment(Directory.CreateDirectory(_directory.Join($"n{index}")).FullName)),
        ];
        var ports = Nodes.Select(_ => TestPorts.Allocate(3)).ToArray();
        foreach (var (index, node) in Nodes.Index())
        {
            SetClustered(node, isClustered: true);
            node.Settings["cluster.data_dir"] = Path.Join(node.Home, "cluster");
            node.Settings["cluster.node_id"] = $"n{index}";
            node.Settings["cluster.bind_addr"] = "127.0.0.1";
            node.Settings["cluster.secret"] = Secret;
            node.Settings["cluster.election_timeout_ms"] = count == 1 ? "100" : "1000";
            node.Settings["cluster.heartbeat_interval_ms"] = count == 1 ? "10" : "100";
            foreach (var (peer, port) in ports.Index())
            {
                node.Settings[$"cluster.peers.{peer}.id"] = $"n{peer}";
                node.Settings[$"cluster.peers.{peer}.addr"] = $"127.0.0.1:{port}";
            }
        }
    }

    public TestDeployment[] Nodes { get; }

    /// <summary>A path outside all nodes' directories.</summary>
    public string Scratch => _directory.Join("scratch");

    public static void SetClustered(TestDeployment node, bool isClustered) =>
        (node.Settings["cluster.enabled"], node.Settings["metadata.engine"]) = isClustered
            ? ("true", "etcd")
            : ("false", "sqlite");

    public static string[] BlobFiles(TestDeployment node) =>
        [.. Directory.GetDirectories(node.Objects, "??").SelectMany(Directory.GetFiles).Order(StringComparer.Ordinal)];

    public static void FlipBit(string path, long offset)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Span<byte> value = stackalloc byte[1];
        RandomAccess.Read(file, value, offset);
        value[0] ^= 1;
        RandomAccess.Write(file, value, offset);
    }

    public static async Task<JsonNode> GetStatusAsync(TestDeployment node) =>
        JsonNode.Parse(await node.RunSuccessfullyAsync("cluster", "status"))!;

    public Task StartAsync() => Task.WhenAll(Nodes.Select(node => node.StartAsync()));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Select(node => Task.Run(node.StopAsync, CancellationToken.None)));
        _directory.Dispose();
    }
}
