using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>Runs the clients of the cluster fault run against in-process servers.</summary>
public sealed class HistoryClientsTests
{
    private const int Seed = 82;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task One_server_answers_every_kind_of_request_consistently()
    {
        await using var server = await TestServer.StartAsync(options => options.IsDurable = false);
        using var node = await ConnectAsync(server);
        var clients = new HistoryClients([node, node], Seed, pause: TimeSpan.Zero);

        for (var round = 0; round < 2; round++)
        {
            await RunAsync(clients, requests: 800);
            (await clients.RaceAsync()).ShouldBeNull();
            (await clients.CheckAsync()).ShouldBeNull();
        }

        clients.Recorder.Unanswered.ShouldBe(0);
        clients.Recorder.Answered.Keys.ShouldBe(
            [
                "writes",
                "conditional writes",
                "failed conditions",
                "version deletes",
                "reads",
                "version reads",
                "listings",
                "version listings",
            ],
            ignoreOrder: true
        );
    }

    [Fact]
    public async Task A_check_deletes_the_older_groups_and_keeps_the_latest_for_the_next_one()
    {
        await using var server = await TestServer.StartAsync(options => options.IsDurable = false);
        using var node = await ConnectAsync(server);
        using var versioned = new CrashClient
        {
            Endpoint = node.Endpoint,
            Signer = node.Signer,
            Name = HistoryClients.VersionedBucket,
        };
        var clients = new HistoryClients([node], Seed, pause: TimeSpan.Zero);
        for (var race = 0; race < 5; race++)
        {
            (await clients.RaceAsync()).ShouldBeNull();
        }

        (await clients.CheckAsync()).ShouldBeNull();

        (await node.ListAsync(Token)).ShouldBe(["history/2/a", "history/4/a", "history/6/a", "history/8/a"]);
        (await versioned.ListVersionsAsync("history/1/", pageSize: 10, Token)).ShouldBeEmpty();
        await node.DeleteAsync("history/2/a", Token);
        (await clients.CheckAsync()).ShouldNotBeNull().ShouldContain("history/2/a");
    }

    [Fact]
    public async Task Two_unconnected_servers_fail_the_check_and_the_race()
    {
        await using var first = await TestServer.StartAsync(options => options.IsDurable = false);
        await using var second = await TestServer.StartAsync(options => options.IsDurable = false);
        using var one = await ConnectAsync(first);
        using var other = await ConnectAsync(second);
        var clients = new HistoryClients([one, other], Seed, pause: TimeSpan.Zero);

        await RunAsync(clients, requests: 200);

        (await clients.CheckAsync()).ShouldNotBeNull().ShouldContain("No order of the requests explains");
        (await clients.RaceAsync()).ShouldNotBeNull().ShouldStartWith("2 writes");
    }

    private static async Task<CrashClient> ConnectAsync(TestServer server)
    {
        var client = new CrashClient
        {
            Endpoint = server.Endpoint,
            Signer = new TestSigner(server.AccessKey, server.SecretKey),
        };
        await HistoryClients.CreateBucketsAsync(client, Token);
        return client;
    }

    private static async Task RunAsync(HistoryClients clients, int requests)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var goal = clients.Answered + requests;
        var running = clients.RunAsync(end.Token);
        try
        {
            await TestTimeout.UntilAsync(() => running.IsCompleted || clients.Answered >= goal);
        }
        finally
        {
            await end.CancelAsync();
            await running;
        }
    }
}
