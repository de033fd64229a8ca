using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>A site of the previous release replicates to this build, and the reverse.</summary>
[Part(Parts.Upgrades)]
public sealed class MixedReleaseReplicationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Sites_are_upgraded_in_either_order(bool isSourceFirst)
    {
        var options = new ServerProcessOptions
        {
            Executable = await PreviousRelease.GetExecutableAsync(),
            Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0" },
        };
        await using var source = await ServerProcess.StartAsync(options, Token);
        await using var destination = await ServerProcess.StartAsync(options, Token);
        var attributes = new ReplicatedAttributes(source, destination);
        await attributes.SetTargetAsync();
        await attributes.CreateBucketsAsync(ReplicatedAttributes.TargetArn);

        ServerProcess[] order = isSourceFirst ? [source, destination] : [destination, source];
        foreach (var server in order)
        {
            (await server.StopAsync(Token)).ShouldBe(0, server.Log.Tail(20));
            await server.RestartAsync(Token, earlier => earlier with { Executable = RepositoryPaths.ServerExecutable });
            await attributes.SetTargetAsync();
            await attributes.ShouldArriveAsync();
            await attributes.ShouldKeepHoldOfReplicaAsync();
        }
    }
}
