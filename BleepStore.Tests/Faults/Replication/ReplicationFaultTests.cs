using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>
/// The recovery point stays true while the source, the destination and the link fail. Supports <c>BLEEPSTORE_SEED</c> and
/// <c>BLEEPSTORE_TEST_REPLICATION_ROUNDS</c>.
/// </summary>
[Part(Parts.Faults)]
[LongRun]
public sealed class ReplicationFaultTests(ITestOutputHelper output)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task BleepStore_holds_everything_that_the_recovery_point_covers()
    {
        var options = new ServerProcessOptions
        {
            Port = TestPorts.Allocate(),
            Environment = new Dictionary<string, string?> { ["BLEEPSTORE__LOGGING__ACCESS_LOG"] = "false" },
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        await RunAsync(
            new DestinationSite(
                DestinationKind.BleepStore,
                server.S3Url,
                ServerProcess.AccessKey,
                ServerProcess.SecretKey,
                Kill,
                RestartAsync
            )
        );

        void Kill() => ProcessSignal.Send(server.Id, ProcessSignal.Kill);

        async Task RestartAsync()
        {
            await server.WaitForExitAsync(TestTimeout.Limit, Token);
            await server.RestartAsync(Token);
        }
    }

    [Fact]
    [Part(Parts.LongFaults)]
    public async Task Minio_holds_everything_that_the_recovery_point_covers()
    {
        await using var server = await MinioServer.StartAsync();
        await RunAsync(
            new DestinationSite(
                DestinationKind.Versioned,
                server.Endpoint,
                MinioServer.AccessKey,
                MinioServer.SecretKey,
                server.Kill,
                server.RestartAsync
            )
        );
    }

    [Fact]
    [Part(Parts.LongFaults)]
    public async Task Garage_holds_no_older_object_than_the_recovery_point_implies()
    {
        await using var server = await GarageServer.StartAsync();
        await RunAsync(
            new DestinationSite(
                DestinationKind.Unversioned,
                server.Endpoint,
                GarageServer.AccessKey,
                GarageServer.SecretKey,
                server.Kill,
                server.RestartAsync
            )
        );
    }

    private async Task RunAsync(DestinationSite destination)
    {
        await using var run = new ReplicationFaultRun(destination, Seeds.Of("BLEEPSTORE_SEED", usual: 1));
        output.WriteLine(
            await run.RunAsync(
                RunLength.Of(usual: ReplicationFaultRun.ShortRounds, release: 30, "BLEEPSTORE_TEST_REPLICATION_ROUNDS")
            )
        );
    }
}
