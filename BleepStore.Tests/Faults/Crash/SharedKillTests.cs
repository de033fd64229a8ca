using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.Operations.Pairs;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>
/// Two servers share PostgreSQL and an S3 backend. Each server and the database are killed in turn while clients write through both servers. Writes that one
/// server acknowledged are read through the other. <c>BLEEPSTORE_LONG=1</c> runs 60 kills.
/// </summary>
[Part(Parts.Faults)]
public sealed class SharedKillTests(ITestOutputHelper output)
{
    private static readonly int Rounds = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 60 : 3;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Killed_servers_and_databases_lose_nothing_that_was_acknowledged()
    {
        await using var database = await PostgresServer.StartAsync(isDurable: true, Token);
        await using var upstream = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__BUCKETS"] = "blobs" },
            },
            Token
        );
        var options = new ServerProcessOptions
        {
            Environment = TwoServers.Settings(database.ConnectionString, "bleepstore", upstream),
        };
        await using var first = await ServerProcess.StartAsync(options, Token);
        await using var second = await ServerProcess.StartAsync(options, Token);
        ServerProcess[] servers = [first, second];
        CrashClient[] clients = [new() { Endpoint = first.S3Url }, new() { Endpoint = second.S3Url }];
        await clients[0].CreateBucketAsync(Token);
        var crowd = new CrashWorkload(clients, seed: 20261224);
        for (var round = 0; round < Rounds; round++)
        {
            var victim = round % 3;
            crowd.Start(Token);
            await crowd.WaitForAsync(40);
            if (victim == 2)
            {
                await database.KillAsync();
                await database.RestartAsync(Token);
            }
            else
            {
                await servers[victim].KillAsync(Token);
            }

            await crowd.EndAsync();
            if (victim < 2)
            {
                await servers[victim].RestartAsync(Token);
                clients[victim].Endpoint = servers[victim].S3Url;
            }

            await crowd.VerifyAsync(Token);
        }

        await crowd.VerifyListingsAsync(output, Token);
        crowd.Acknowledged.ShouldBeGreaterThan(10 * Rounds);
    }
}
