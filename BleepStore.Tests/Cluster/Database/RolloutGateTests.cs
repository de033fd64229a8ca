using System.Net;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cluster.Database;

/// <summary>The readiness of nodes that know their revision paces a rolling update.</summary>
[Part(Parts.Cluster)]
public sealed class RolloutGateTests
{
    private const string Revision = "BLEEPSTORE_ROLLOUT_REVISION";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_updated_node_is_unready_while_another_is_down_and_a_ready_node_stays_ready()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        var dead = cluster.Nodes[0];
        var next = cluster.Nodes[1];
        var updated = cluster.Nodes[2];
        Array.ForEach(cluster.Nodes, node => node.Variables[Revision] = "old");
        await cluster.StartAsync();
        await Task.WhenAll(cluster.Nodes.Select(node => TestTimeout.UntilAsync(() => IsReadyAsync(node))));

        await dead.StopAsync();
        await updated.StopAsync();
        using var log = new TestLog();
        updated.Configure += options => options.Log = log;
        updated.Variables[Revision] = "new";
        await cluster.StartAsync([updated]);

        await log.WaitForAsync("Not ready until another node can safely stop");
        (await IsReadyAsync(updated)).ShouldBeFalse();
        await TestTimeout.UntilAsync(() => IsReadyAsync(next));

        await cluster.StartAsync([dead]);
        await log.WaitForAsync("Ready, because another node can safely stop");
        await dead.StopAsync();
        await TestTimeout.UntilAsync(() => IsReadyAsync(updated));
    }

    private static async Task<bool> IsReadyAsync(TestDeployment node)
    {
        using var response = await node.Server.CreateHttpClient().GetAsync("/readyz", Token);
        return response.StatusCode == HttpStatusCode.OK;
    }
}
