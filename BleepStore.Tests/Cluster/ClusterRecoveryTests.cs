using BleepStore.Api.CommandLine;
using BleepStore.Cluster.Coordination;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Cluster;

/// <summary>After most nodes have permanently failed, one node recovers from its own data and other nodes rejoin it.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterRecoveryTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.LongClusters)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_recovers_from_one_surviving_node(bool isLogLost)
    {
        await using var cluster = await ThreeNodeCluster.StartAsync(Token);
        var clients = cluster.Servers.Select(server => new CrashClient { Endpoint = server.S3Url }).ToArray();
        await clients[0].CreateBucketAsync(Token);
        var crowd = new CrashWorkload(clients, seed: 20261226);
        crowd.Start(Token);
        await crowd.WaitForAsync(60);
        await crowd.EndAsync();
        await crowd.VerifyAsync(Token);

        var generation = Path.Join(cluster.FolderOf(0), "cluster", "etcd", "generation");
        var formerEtcd = await ReadEtcdClusterIdAsync(generation);
        (await RunAsync(cluster, "recover")).ExitCode.ShouldBe(
            ExitCodes.StoreUnavailable,
            "recovery must be rejected while the node is running"
        );
        if (!isLogLost)
        {
            // The last commit before a crash can be in etcd's database although its WAL does not record it as committed.
            (await clients[0].PutAsync("last", [1], Token)).Expect(System.Net.HttpStatusCode.OK);
            await crowd.VerifyAsync(Token);
            await cluster.Servers[0].KillAsync(Token);
        }

        foreach (var server in cluster.Servers.Where(server => !server.HasExited))
            await server.StopAsync(Token);
        cluster
            .Servers[2]
            .Log.Tail(20)
            .ShouldNotContain(
                "BackgroundService failed",
                customMessage: "the last node must stop cleanly without a quorum"
            );
        for (var machine = 1; machine < 3; machine++)
        {
            Directory.Delete(cluster.FolderOf(machine), recursive: true);
            Directory.CreateDirectory(cluster.FolderOf(machine));
        }

        if (isLogLost)
            Directory.Delete(Path.Combine(cluster.FolderOf(0), "cluster", "etcd"), recursive: true);

        (await RunAsync(cluster, "recover")).ExitCode.ShouldBe(ExitCodes.Success);
        await cluster.Servers[0].RestartAsync(Token);
        (await ReadEtcdClusterIdAsync(generation)).ShouldNotBe(
            formerEtcd,
            "an added node must not replay the former etcd's WAL"
        );
        foreach (var client in clients)
            client.Endpoint = cluster.Servers[0].S3Url;
        await crowd.VerifyAsync(Token);
        if (!isLogLost)
            (await clients[0].GetAsync("last", Token)).ShouldBe([1]);

        (
            await RunAsync(cluster, "add", cluster.AddressOf(1), "--url", cluster.Servers[0].AdminUrl!.ToString())
        ).ExitCode.ShouldBe(ExitCodes.Success);
        await cluster.Servers[1].RestartAsync(Token);
        clients[1].Endpoint = clients[2].Endpoint = cluster.Servers[1].S3Url;
        crowd.Start(Token);
        await crowd.WaitForAsync(20);
        await crowd.EndAsync();
        await crowd.VerifyAsync(Token);
    }

    private static async Task<ulong> ReadEtcdClusterIdAsync(string generation)
    {
        await TestTimeout.UntilAsync(() => File.Exists(generation));
        return Generation.Parse(await File.ReadAllTextAsync(generation, Token)).ShouldNotBeNull().ClusterId;
    }

    private static async Task<(int ExitCode, string Errors)> RunAsync(
        ThreeNodeCluster cluster,
        string verb,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var environment = cluster
            .SettingsOf(0)
            .Where(setting => setting.Value is not null)
            .ToDictionary(setting => setting.Key, setting => setting.Value!);
        return (
            await CommandLineApp.RunAsync(["cluster", verb, .. arguments], environment, output, errors),
            errors.ToString()
        );
    }
}
