using System.Net;
using System.Text;
using System.Text.Json;
using BleepStore.Cluster;
using BleepStore.S3.Pipeline;
using BleepStore.Tests.Support.Http;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cluster.Database;

/// <summary>A node sends its clients elsewhere before it is removed.</summary>
[Part(Parts.Cluster)]
public sealed class NodeDepartureTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_is_unready_and_closes_its_connections_but_stays_a_member_until_its_requests_end()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        var first = cluster.Nodes[0];
        var leaving = cluster.Nodes[2];
        leaving.Settings["server.drain_delay"] = "1s";
        leaving.Settings["server.shutdown_timeout"] = "4m";
        await cluster.StartAsync();
        await DatabaseCluster.WaitUntilHealthyAsync(first);
        var drain = leaving.Server.Services.GetRequiredService<DrainState>();
        var http = leaving.Server.CreateHttpClient();
        drain.TryEnter().ShouldBeTrue();

        var removal = first.RunSuccessfullyAsync("cluster", "remove", "n2");
        try
        {
            await await Task.WhenAny(removal, TestTimeout.UntilAsync(() => drain.IsShedding));
            using var readiness = await http.GetAsync("/readyz", Token);
            readiness.StatusCode.ShouldBe(HttpStatusCode.ServiceUnavailable);
            using var anonymous = await http.GetAsync("/", Token);
            anonymous.StatusCode.ShouldBe(HttpStatusCode.Forbidden);
            anonymous.Headers.ConnectionClose.ShouldBe(true);
            CountNodes(await first.RunSuccessfullyAsync("cluster", "status")).ShouldBe(3);
        }
        finally
        {
            drain.Leave();
        }

        await removal;
        (await cluster.WaitForExitAsync(leaving)).ShouldContain("was removed from the cluster");
    }

    [Fact]
    public async Task A_node_closes_its_idle_connections_while_it_is_still_a_member()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        var leaving = cluster.Nodes[2];
        leaving.Settings["server.drain_delay"] = "1s";
        await cluster.StartAsync();
        await DatabaseCluster.WaitUntilHealthyAsync(cluster.Nodes[0]);
        var remover = cluster.Nodes[0].Server.Services.GetRequiredService<ClusterNode>();
        var peers = await remover.ListPeersAsync(Token);
        using var idle = await IdleConnection.OpenAsync(leaving.Server.Endpoint, Token);

        await remover.Health.AwaitDepartureAsync(peers.Single(peer => peer.Id == "n2"), Token);

        await idle.ShouldCloseAsync(Token);
        using var anonymous = await leaving.Server.CreateHttpClient().GetAsync("/", Token);
        anonymous.StatusCode.ShouldBe(HttpStatusCode.Forbidden);
    }

    // Warnings can follow the JSON.
    private static int CountNodes(string status)
    {
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(status));
        return JsonElement.ParseValue(ref reader).GetProperty("nodes").GetArrayLength();
    }
}
