using System.Net;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>This build meets release 0.8.0, which is too old for a rolling upgrade.</summary>
[Part(Parts.Upgrades)]
public sealed class TooOldReleaseTests
{
    private const string Commit = "e4dc177783863bc69a20615b9c74cabdc2634f28";

    private static readonly byte[] Body = SeededBytes.Create(300_000, seed: 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_is_refused_beside_running_old_nodes_and_can_return_to_their_release()
    {
        var old = await PreviousRelease.BuildAsync(Commit);
        await using var cluster = await StartClusterAsync(old);
        var node = cluster.Servers[0];
        (await node.StopAsync(Token)).ShouldBe(0, node.Log.Tail(20));

        node.Relaunch(Upgrade);

        (await node.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable, node.Log.Tail(20));
        node.Log.ToString().ShouldContain("Upgrade every server to 0.9.0 first");
        await node.RestartAsync(Token, options => options with { Executable = old });
        await ShouldServeAsync(cluster);
    }

    [Fact]
    public async Task A_cluster_starts_on_this_build_after_all_its_old_nodes_were_killed()
    {
        await using var cluster = await StartClusterAsync(await PreviousRelease.BuildAsync(Commit));
        await Task.WhenAll(cluster.Servers.Select(server => server.KillAsync(Token)));

        await Task.WhenAll(cluster.Servers.Select(server => server.RestartAsync(Token, Upgrade)));

        await ShouldServeAsync(cluster);
    }

    [Fact]
    public async Task Replication_waits_for_an_old_destination_and_continues_after_its_upgrade()
    {
        var options = new ServerProcessOptions
        {
            Executable = await PreviousRelease.BuildAsync(Commit),
            Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0" },
        };
        await using var source = await ServerProcess.StartAsync(options, Token);
        await using var destination = await ServerProcess.StartAsync(options, Token);
        var attributes = new ReplicatedAttributes(source, destination);
        await attributes.SetTargetAsync();
        await attributes.CreateBucketsAsync(ReplicatedAttributes.TargetArn);

        await source.StopAsync(Token);
        await source.RestartAsync(Token, Upgrade);

        await TestTimeout.UntilAsync(() =>
            source.Log.ToString().Contains("The destination runs a release before 0.9.0", StringComparison.Ordinal)
        );
        await destination.StopAsync(Token);
        await destination.RestartAsync(Token, Upgrade);
        await attributes.SetTargetAsync();
        await attributes.ShouldArriveAsync();
    }

    private static ServerProcessOptions Upgrade(ServerProcessOptions options) =>
        options with
        {
            Executable = RepositoryPaths.ServerExecutable,
            ReadyTimeout = TestTimeout.Limit,
        };

    private static async Task<ThreeNodeCluster> StartClusterAsync(string executable)
    {
        var cluster = await ThreeNodeCluster.StartAsync(Token, options => options with { Executable = executable });
        using var client = new CrashClient { Endpoint = cluster.Servers[0].S3Url };
        await client.CreateBucketAsync(Token);
        await TestTimeout.UntilAsync(async () =>
            (await client.PutAsync("old", Body, Token)).Status == HttpStatusCode.OK
        );
        return cluster;
    }

    private static async Task ShouldServeAsync(ThreeNodeCluster cluster)
    {
        foreach (var server in cluster.Servers)
        {
            using var client = new CrashClient { Endpoint = server.S3Url };
            await TestTimeout.UntilAsync(async () =>
                (await client.PutAsync("new", Body, Token)).Status == HttpStatusCode.OK
            );
            (await client.GetAsync("old", Token)).ShouldBe(Body);
        }
    }
}
