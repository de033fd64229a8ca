using System.Globalization;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>A node that cannot join waits, and commands on its host say why.</summary>
[Part(Parts.Cluster)]
public sealed class WaitingNodeTests
{
    [Fact]
    public async Task A_restarted_node_waits_for_a_quorum_and_a_removed_one_for_its_return()
    {
        await using var cluster = new InProcessCluster(2);
        var first = cluster.Nodes[0];
        var second = cluster.Nodes[1];
        var address = second.Settings["cluster.peers.1.addr"];
        var exits = 0;
        second.Configure = options => options.Leave = _ => Interlocked.Increment(ref exits);
        await cluster.StartAsync();
        await Task.WhenAll(cluster.Nodes.Select(node => Task.Run(node.StopAsync, CancellationToken.None)));

        var starting = first.StartAsync();
        var explanation = await ExplainAsync(first);
        explanation.ShouldContain("only once the cluster has a quorum");
        explanation.ShouldContain($"do not respond: n1 at {address}");
        await Task.WhenAll(starting, second.StartAsync());

        await first.RunSuccessfullyAsync("cluster", "status", "--wait", "--timeout", "120s");
        await first.RunSuccessfullyAsync("cluster", "remove", "n1", "--force");
        await TestTimeout.UntilAsync(() => Volatile.Read(ref exits) == 1);
        await second.StopAsync();

        starting = second.StartAsync();
        (await ExplainAsync(second)).ShouldContain($"bleepstore cluster add {address}");
        starting.IsCompleted.ShouldBeFalse();
        await TestTimeout.UntilAsync(async () => (await first.RunAsync("cluster", "add", address)).ExitCode == 0);
        await starting;
        exits.ShouldBe(1);
    }

    private static async Task<string> ExplainAsync(TestDeployment node)
    {
        const string AdminPort = "BLEEPSTORE__SERVER__ADMIN_PORT";
        node.CommandVariables[AdminPort] = TestPorts.Allocate().ToString(CultureInfo.InvariantCulture);
        var output = "";
        await TestTimeout.UntilAsync(async () =>
        {
            output = (await node.RunAsync("cluster", "status")).Output;
            return output.Contains(" is running. It opens", StringComparison.Ordinal)
                || output.Contains(" is running. This node", StringComparison.Ordinal);
        });
        node.CommandVariables.Remove(AdminPort);
        return output;
    }
}
