using BleepStore.Tests.Cluster;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>Converting a single node to a cluster keeps its objects and its ownership of the storage.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterConversionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_converted_store_is_healthy_and_keeps_new_writes_after_a_restart(bool isGateway)
    {
        ThreeNodeCluster.RequireEtcd();
        using var directory = new TemporaryDirectory();
        await using var provider = await TestServer.StartAsync(_ => { });
        await using var store = new TestDeployment(directory.Path);
        if (isGateway)
        {
            await store.UseProviderAsync(provider);
        }

        await store.StartAsync();
        await store.PutAsync("before", new byte[20_000]);

        var port = TestPorts.Allocate(3);
        store.Settings["cluster.enabled"] = "true";
        store.Settings["metadata.engine"] = "etcd";
        store.Settings["cluster.data_dir"] = Path.Join(directory.Path, "cluster");
        store.Settings["cluster.node_id"] = "n0";
        store.Settings["cluster.bind_addr"] = "127.0.0.1";
        store.Settings["cluster.advertise_addr"] = $"127.0.0.1:{port}";
        store.Settings["cluster.secret"] = "the-secret-of-this-test-cluster-0123456789";
        await store.StartAsync();
        await store.PutAsync("after", new byte[30_000]);

        await store.StartAsync();
        (await store.GetHealthAsync()).ShouldBe("ok");
        await store.ShouldHaveAsync("before", new byte[20_000]);
        await store.ShouldHaveAsync("after", new byte[30_000]);
    }
}
