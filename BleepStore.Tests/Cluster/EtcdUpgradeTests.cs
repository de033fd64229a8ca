using System.Net;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Runs the upgrade in docs/reference/engines.md#etcd, from Debian 12's etcd 3.4 to the fixed version on the PATH.</summary>
[Part(Parts.LongClusters)]
public sealed class EtcdUpgradeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_rolling_upgrade_of_etcd_keeps_every_object_and_ends_the_warning()
    {
        var warning = await EtcdServer.RequireOldAsync();
        await EtcdServer.RequireFixedAsync();
        await using var cluster = await ThreeNodeCluster.StartAsync(Token, options =>
            WithPath(options, Path.GetDirectoryName(EtcdServer.OldProgram))
        );
        var nodes = cluster.Servers;
        using var client = new CrashClient { Endpoint = nodes[0].S3Url };
        await client.CreateBucketAsync(Token);
        var status = await WaitUntilHealthyAsync(nodes[0]);

        foreach (var (index, node) in nodes.Index())
        {
            status.ShouldContain(warning);
            (await node.StopAsync(Token)).ShouldBe(0);
            client.Endpoint = nodes[(index + 1) % nodes.Length].S3Url;
            (await client.PutAsync($"without-{index}", [(byte)index], Token)).Expect(HttpStatusCode.OK);
            await node.RestartAsync(Token, options => WithPath(options, Environment.GetEnvironmentVariable("PATH")));
            status = await WaitUntilHealthyAsync(node);
        }

        status.ShouldNotContain("stale reads");
        foreach (var node in nodes)
        {
            client.Endpoint = node.S3Url;
            (await client.PutAsync("after", [9], Token)).Expect(HttpStatusCode.OK);
            for (byte index = 0; index < nodes.Length; index++)
                (await client.GetAsync($"without-{index}", Token))
                    .ShouldNotBeNull()
                    .ShouldHaveSingleItem()
                    .ShouldBe(index);
        }
    }

    private static ServerProcessOptions WithPath(ServerProcessOptions options, string? path) =>
        options with
        {
            Environment = new Dictionary<string, string?>(options.Environment) { ["PATH"] = path },
        };

    private static async Task<string> WaitUntilHealthyAsync(ServerProcess node)
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        string[] command = ["cluster", "status", "--wait", "--timeout", "100s", "--url", node.AdminUrl!.ToString()];
        var exitCode = await CommandLineApp.RunAsync(command, new Dictionary<string, string>(), output, errors);
        exitCode.ShouldBe(0, errors.ToString());
        return output.ToString();
    }
}
