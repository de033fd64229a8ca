using System.Net;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Cluster;

/// <summary>
/// Kills cluster nodes in turn while clients write through all of them. Every third node restarts with no data. Writes that one node
/// acknowledged are read through the other nodes. <c>BLEEPSTORE_LONG=1</c> kills 200 times.
/// </summary>
[Part(Parts.Smoke)]
public sealed class ClusterKillTests(ITestOutputHelper output)
{
    private static readonly int Rounds = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 200 : 3;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Without a quorum, reads fail unless the request accepts stale results.</summary>
    private static async Task ShouldServeNoStaleReadAloneAsync(ThreeNodeCluster cluster)
    {
        using var client = new CrashClient { Endpoint = cluster.Servers[0].S3Url };
        (await client.PutAsync("own", [42], Token)).Expect(HttpStatusCode.OK);
        await cluster.Servers[1].KillAsync(Token);
        await cluster.Servers[2].KillAsync(Token);
        const string target = $"/{CrashClient.Bucket}/own";
        (await client.SendAsync("GET", target, [], Token)).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
        (await client.SendAsync("GET", target, [], Token, ("x-bleepstore-consistency", "local"))).Status.ShouldBe(
            HttpStatusCode.ServiceUnavailable
        );
    }

    [Fact]
    public async Task Killed_and_wiped_nodes_lose_no_acknowledged_writes()
    {
        await using var cluster = await ThreeNodeCluster.StartAsync(Token);
        var clients = cluster.Servers.Select(server => new CrashClient { Endpoint = server.S3Url }).ToArray();
        await clients[0].CreateBucketAsync(Token);
        var crowd = new CrashWorkload(clients, seed: 20261225);
        for (var round = 0; round < Rounds; round++)
        {
            var victim = round % 3;
            crowd.Start(Token);
            await crowd.WaitForAsync(40);
            await cluster.Servers[victim].KillAsync(Token);
            if (victim == 2)
                Directory.Delete(cluster.FolderOf(victim), recursive: true);

            // The other nodes keep serving.
            await crowd.WaitForAsync(40);
            await crowd.EndAsync();
            Directory.CreateDirectory(cluster.FolderOf(victim));
            await cluster.Servers[victim].RestartAsync(Token);
            clients[victim].Endpoint = cluster.Servers[victim].S3Url;
            await crowd.VerifyAsync(Token);
        }

        await crowd.VerifyListingsAsync(output, Token);
        crowd.Acknowledged.ShouldBeGreaterThan(10 * Rounds);
        await ShouldServeNoStaleReadAloneAsync(cluster);
    }
}
