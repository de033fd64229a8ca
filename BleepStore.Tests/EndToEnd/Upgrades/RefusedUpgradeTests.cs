using System.Net;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>
/// The previous release starts again after this build has refused its configuration. A declaration is the last thing that startup refuses,
/// so every earlier step has already written to the store.
/// </summary>
[Part(Parts.Upgrades)]
public sealed class RefusedUpgradeTests
{
    private const string Refused = "server: {buckets: [{name: files, notifications: {EventBridgeConfiguration: {}}}]}";

    private static readonly byte[] Body = SeededBytes.Create(300_000, seed: 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_single_server_returns_to_the_previous_release(bool hasPool)
    {
        using var directory = new TemporaryDirectory();
        var variables = new Dictionary<string, string?>();
        if (hasPool)
        {
            variables["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = null;
            variables["BLEEPSTORE__STORAGE__DISKS__0"] = Directory.CreateDirectory(directory.Join("a")).FullName;
            variables["BLEEPSTORE__STORAGE__DISKS__1"] = Directory.CreateDirectory(directory.Join("b")).FullName;
        }

        var old = await PreviousRelease.GetExecutableAsync();
        var options = new ServerProcessOptions { Executable = old, Environment = variables };
        await using var server = await ServerProcess.StartAsync(options, Token);

        await ShouldReturnAsync(server, old);
    }

    [Fact]
    public async Task The_first_node_of_a_rolling_upgrade_returns_to_the_previous_release()
    {
        var old = await PreviousRelease.GetExecutableAsync();
        await using var cluster = await ThreeNodeCluster.StartAsync(Token, options =>
            options with
            {
                Executable = old,
            }
        );

        await ShouldReturnAsync(cluster.Servers[0], old);
    }

    private static async Task ShouldReturnAsync(ServerProcess server, string old)
    {
        using var file = new TemporaryFile(Refused);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(Token);
        await PutAsync(client, "before");
        (await server.StopAsync(Token)).ShouldBe(0, server.Log.Tail(20));

        server.Relaunch(options =>
            options with
            {
                Executable = RepositoryPaths.ServerExecutable,
                Arguments = ["--config", file.Path],
            }
        );
        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.Usage, server.Log.Tail(20));
        server.Log.ToString().ShouldContain("never sends events to EventBridge");
        await server.RestartAsync(Token, options => options with { Executable = old, Arguments = [] });

        client.Endpoint = server.S3Url;
        await PutAsync(client, "after");
        (await client.GetAsync("before", Token)).ShouldBe(Body);
    }

    private static async Task PutAsync(CrashClient client, string key) =>
        await TestTimeout.UntilAsync(async () => (await client.PutAsync(key, Body, Token)).Status == HttpStatusCode.OK);
}
