using System.Net;
using BleepStore.Tests.Cluster.Faults;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.S3.Operations.Pairs;

/// <summary>Runs the history checker against three server processes on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class SharedHistoryTests(ITestOutputHelper output)
{
    private const int RequestsPerStep = 60;

    private static readonly int Rounds = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 100 : 2;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    [RealDeadlines]
    public async Task Writes_to_hot_keys_stay_linearizable_through_pauses_kills_and_bucket_changes()
    {
        var seed = Seeds.Of("BLEEPSTORE_SEED", 31);
        var random = new Random(seed);
        var database = await SharedServers.GetPostgresAsync();
        await using var provider = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__BUCKETS"] = "blobs" },
            },
            Token
        );
        var options = new ServerProcessOptions
        {
            Environment = TwoServers.Settings(database.ConnectionString, SharedEngines.NewName("history"), provider),
        };
        await using var first = await ServerProcess.StartAsync(options, Token);
        await using var second = await ServerProcess.StartAsync(options, Token);
        await using var third = await ServerProcess.StartAsync(options, Token);
        using CrashClient a = new() { Endpoint = first.S3Url },
            b = new() { Endpoint = second.S3Url },
            c = new() { Endpoint = third.S3Url };
        (ServerProcess[] servers, CrashClient[] clients) = ([first, second, third], [a, b, c]);
        await HistoryClients.CreateBucketsAsync(a, Token);

        var history = new HistoryClients(clients, seed, pause: TimeSpan.FromMilliseconds(1));
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var running = history.RunAsync(end.Token);
        for (var round = 0; round < Rounds; round++)
        {
            var victim = random.Next(servers.Length);
            var survivor = clients[(victim + 1) % clients.Length];
            await ProgressAsync();
            ProcessSignal.Send(servers[victim].Id, ProcessSignal.Stop);
            await SetVersioningAsync(survivor, round % 2 == 0 ? "Enabled" : "Suspended");
            if (round % 2 == 0)
            {
                ProcessSignal.Send(servers[victim].Id, ProcessSignal.Continue);
            }
            else
            {
                await servers[victim].KillAsync(Token);
                await servers[victim].RestartAsync(Token);
                clients[victim].Endpoint = servers[victim].S3Url;
            }

            await ProgressAsync();
            (await history.RaceAsync()).ShouldBeNull();
        }

        await end.CancelAsync();
        await running;
        output.WriteLine(
            $"Seed {seed}: {history.Answered} requests checked, {history.Recorder.Unanswered} without a response"
        );
        (await history.CheckAsync()).ShouldBeNull();

        Task ProgressAsync()
        {
            var target = history.Answered + RequestsPerStep;
            return TestTimeout.UntilAsync(() =>
                running.Exception is { } failure ? throw failure : history.Answered >= target
            );
        }
    }

    // This must succeed although the paused server may have a commit in flight or hold a reservation.
    private static async Task SetVersioningAsync(CrashClient client, string status)
    {
        var body = System.Text.Encoding.UTF8.GetBytes(
            $"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        );
        (await client.SendAsync("PUT", $"/{client.Name}?versioning", body, Token)).Expect(HttpStatusCode.OK);
    }
}
