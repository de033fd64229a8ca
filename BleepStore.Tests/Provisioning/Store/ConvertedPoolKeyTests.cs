using BleepStore.Tests.Cluster;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>The drives of a cluster hold no root key, even if they come from a single node's pool (ADR 118).</summary>
[Part(Parts.Cluster)]
public sealed class ConvertedPoolKeyTests
{
    [Fact]
    public async Task A_conversion_to_a_cluster_removes_the_root_key_from_the_drives()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = cluster.Nodes[0];
        var body = SeededBytes.Create(100_000, seed: 1);
        node.Settings["encryption.default"] = "sse-s3";
        for (var index = 0; index < 3; index++)
        {
            var disk = Directory.CreateDirectory(Path.Join(cluster.Scratch, $"disk{index}"));
            node.Settings[$"storage.disks.{index}"] = disk.FullName;
        }

        InProcessCluster.SetClustered(node, isClustered: false);
        await node.StartAsync();
        await node.PutAsync("secret", body);
        await node.StopAsync();
        Directory.GetFiles(cluster.Scratch, "root.key*", SearchOption.AllDirectories).ShouldNotBeEmpty();
        var unfinished = Directory.CreateDirectory(
            Path.Join(cluster.Scratch, "disk0", "metadata-snapshots", "unfinished")
        );
        File.Copy(Path.Join(node.Home, "root.key"), Path.Join(unfinished.FullName, "root.key"));

        InProcessCluster.SetClustered(node, isClustered: true);
        await node.StartAsync();

        await node.ShouldHaveAsync("secret", body);
        await node.StopAsync();
        Directory.GetFiles(cluster.Scratch, "root.key*", SearchOption.AllDirectories).ShouldBeEmpty();
        File.Exists(Path.Join(node.Home, "root.key")).ShouldBeTrue();
    }
}
