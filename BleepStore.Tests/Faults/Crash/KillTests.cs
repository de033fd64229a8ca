using System.Globalization;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>
/// SIGKILL of the real process, with requests in flight, at named steps and at random moments. <c>BLEEPSTORE_KILLS</c> sets how often,
/// <c>BLEEPSTORE_SEED</c> repeats a run.
/// </summary>
[Part(Parts.Smoke)]
[LongRun]
public sealed class KillTests(ITestOutputHelper output)
{
    private const int Workers = 6;

    // Each crash point has a maximum number of passes before it kills, low enough for one round to reach.
    private static readonly (string Name, int Passes)[] Points =
    [
        (BlobCrashPoints.Written, 5),
        (BlobCrashPoints.Synced, 5),
        (BlobCrashPoints.Renamed, 5),
        (BlobCrashPoints.DirectorySynced, 5),
        (BlobCrashPoints.Deleted, 5),
        (BlobCrashPoints.DeleteSynced, 5),
        (BlobCrashPoints.PackWritten, 12),
        (BlobCrashPoints.PackSynced, 12),
        (BlobCrashPoints.PackMarked, 5),
        (BlobCrashPoints.PackDeleted, 5),
        (BlobCrashPoints.PackCopied, 1),
        (BlobCrashPoints.PackReplaced, 1),
        (BlobCrashPoints.PackCompacted, 1),
        ("commit.before", 24),
        ("commit.after", 24),
        ("complete.before", 2),
        ("complete.after", 2),
        ("collect.deleted", 3),
    ];

    [Fact]
    public async Task A_killed_server_keeps_every_acknowledged_object_intact_and_leaks_no_blob()
    {
        var token = TestContext.Current.CancellationToken;
        var kills = RunLength.Of(usual: 8, release: 25, "BLEEPSTORE_KILLS");
        var seed = Seeds.Of("BLEEPSTORE_SEED", usual: 20261120);
        output.WriteLine($"seed {seed}, {kills} kills");
        var random = new Random(seed);
        await using var server = await ServerProcess.StartAsync(new ServerProcessOptions(), token);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(token);
        var workers = Enumerable
            .Range(0, Workers)
            .Select(number => new CrashWorker(number, client, random.Next()))
            .ToList();
        var (acknowledged, atPoints, beforeReady, pointsUsed) = (0, 0, 0, 0);
        for (var round = 0; round < kills; round++)
        {
            // The first round lasts until its crash point, which proves that crash points work.
            var point =
                round == 0 ? "commit.after:24"
                : round % 4 == 3 ? null
                : PointOf(pointsUsed++, random);
            await EndAsync(server, token);
            if (!await TryStartAsync(server, point, token))
            {
                beforeReady++;
                (await TryStartAsync(server, point: null, token)).ShouldBeTrue();
            }

            client.Endpoint = server.S3Url;
            foreach (var worker in workers)
            {
                await VerifyAsync(worker, server, token);
            }

            var left = round == 0 ? 1000 : random.Next(10, 60);
            var run = Task.WhenAll(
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
            await run;
            await server.WaitForExitAsync(TestTimeout.Limit, token);
            atPoints += left > 0 ? 1 : 0;
        }

        (await TryStartAsync(server, point: null, token)).ShouldBeTrue();
        client.Endpoint = server.S3Url;
        foreach (var worker in workers)
        {
            await worker.VerifyAsync(token);
        }

        (await client.ListAsync(token)).ShouldBe(
            workers.SelectMany(worker => worker.PresentKeys).Order(StringComparer.Ordinal)
        );
        await server.KillAsync(token);
        var (blobs, swept) = await StoreAudit.CheckAsync(
            Path.Combine(server.DataDirectory, "metadata.db"),
            Path.Combine(server.DataDirectory, "objects"),
            token
        );
        await server.RestartAsync(token);
        client.Endpoint = server.S3Url;
        foreach (var worker in workers)
        {
            await worker.VerifyAsync(token);
        }

        output.WriteLine(
            $"{acknowledged} acknowledged; {atPoints} kills at points, {beforeReady} before ready; {blobs} blobs left, {swept} swept at the end"
        );
        acknowledged.ShouldBeGreaterThan(kills);
        atPoints.ShouldBeGreaterThan(0);
    }

    private static string PointOf(int number, Random random)
    {
        // The step is coprime to the number of points, so a short run samples the whole list and a long run visits every point.
        var (name, passes) = Points[number * 7 % Points.Length];
        return string.Create(CultureInfo.InvariantCulture, $"{name}:{random.Next(1, passes + 1)}");
    }

    private static async Task EndAsync(ServerProcess server, CancellationToken cancellationToken)
    {
        if (!server.HasExited)
        {
            await server.KillAsync(cancellationToken);
        }
    }

    private static async Task<bool> TryStartAsync(
        ServerProcess server,
        string? point,
        CancellationToken cancellationToken
    )
    {
        await EndAsync(server, cancellationToken);
        server.Relaunch(options =>
            options with
            {
                Environment = new Dictionary<string, string?> { [ProcessCrashPoints.Variable] = point },
            }
        );
        try
        {
            await server.WaitUntilReadyAsync(cancellationToken);
            return true;
        }
        catch (InvalidOperationException) when (server.HasExited && point is not null)
        {
            return false;
        }
    }

    // Background garbage collection may reach its crash point during verification. In that case, verify after the next start.
    private static async Task VerifyAsync(CrashWorker worker, ServerProcess server, CancellationToken cancellationToken)
    {
        try
        {
            await worker.VerifyAsync(cancellationToken);
        }
        catch (OutcomeUnknownException)
        {
            await server.WaitForExitAsync(TestTimeout.Limit, cancellationToken);
        }
    }
}
