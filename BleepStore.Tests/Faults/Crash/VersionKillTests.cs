using System.Globalization;
using System.Net;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>Kills a real server while clients write and delete versions. Supports <c>BLEEPSTORE_KILLS</c> and <c>BLEEPSTORE_SEED</c>.</summary>
[Part(Parts.Faults)]
[LongRun]
public sealed class VersionKillTests(ITestOutputHelper output)
{
    private const int Workers = 4;
    private static readonly string[] Points = ["commit.before", "commit.after", "collect.deleted"];

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_killed_server_keeps_every_acknowledged_version_and_no_deleted_one()
    {
        var token = TestContext.Current.CancellationToken;
        var kills = RunLength.Of(usual: 6, release: 12, "BLEEPSTORE_KILLS");
        var seed = Seeds.Of("BLEEPSTORE_SEED", usual: 20261125);
        var random = new Random(seed);
        await using var server = await ServerProcess.StartAsync(new ServerProcessOptions(), token);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(token);
        var enable = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8.ToArray();
        (await client.SendAsync("PUT", $"/{CrashClient.Bucket}?versioning", enable, token)).Expect(HttpStatusCode.OK);
        var workers = Enumerable
            .Range(0, Workers)
            .Select(number => new VersionWorker(number, client, random.Next()))
            .ToList();
        var acknowledged = 0;
        for (var round = 0; round < kills; round++)
        {
            var left = random.Next(10, 60);
            await Task.WhenAll(
                workers.Select(worker =>
                    worker.RunAsync(
                        () =>
                        {
                            Interlocked.Increment(ref acknowledged);
                            if (Interlocked.Decrement(ref left) == 0 && !server.HasExited)
                            {
                                ProcessSignal.Send(server.Id, ProcessSignal.Kill);
                            }
                        },
                        token
                    )
                )
            );
            await server.WaitForExitAsync(TestTimeout.Limit, token);
            await RestartAsync(server, point: null, token);
            client.Endpoint = server.S3Url;
            foreach (var worker in workers)
            {
                await worker.VerifyAsync(token);
            }

            // No requests are in flight after verification, so the server can be restarted with a crash point.
            if (round % 2 == 0 && round + 1 < kills)
            {
                var point = string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Points[round / 2 % Points.Length]}:{random.Next(5, 30)}"
                );
                await server.KillAsync(token);
                await RestartAsync(server, point, token);
                client.Endpoint = server.S3Url;
            }
        }

        await server.KillAsync(token);
        await AuditAsync(server.DataDirectory, token);
        output.WriteLine(
            $"seed {seed}: {acknowledged} acknowledged, {workers.Sum(worker => worker.Count)} versions left"
        );
        acknowledged.ShouldBeGreaterThan(kills);
    }

    private static async Task AuditAsync(string dataDirectory, CancellationToken cancellationToken)
    {
        var metadataPath = Path.Combine(dataDirectory, "metadata.db");
        await StoreAudit.CheckAsync(metadataPath, Path.Combine(dataDirectory, "objects"), cancellationToken);
        await using var metadata = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = dataDirectory, ReserveBytes = 0 }
        );
        var bucket = (await metadata.FindBucketAsync(CrashClient.Bucket, cancellationToken)).ShouldNotBeNull();
        await VersionRules.CheckAsync(metadata, bucket.BucketId, cancellationToken);
    }

    private static async Task RestartAsync(ServerProcess server, string? point, CancellationToken cancellationToken)
    {
        server.Relaunch(options =>
            options with
            {
                Environment = new Dictionary<string, string?> { [ProcessCrashPoints.Variable] = point },
            }
        );
        try
        {
            await server.WaitUntilReadyAsync(cancellationToken);
        }
        catch (InvalidOperationException) when (server.HasExited && point is not null)
        {
            await RestartAsync(server, point: null, cancellationToken);
        }
    }
}
