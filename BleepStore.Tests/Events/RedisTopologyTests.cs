using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Events;

/// <summary>The Redis sink with failover, Redis Cluster and TLS.</summary>
[Part(Parts.Services)]
public sealed class RedisTopologyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("+@all")]
    [InlineData("-@dangerous")]
    [RealDeadlines]
    public async Task Delivery_follows_an_address_that_moves_to_the_new_primary(string permissions)
    {
        string[] user = ["--user", "ann", "on", ">secret", "~*", "&*", "+@all", permissions];
        await using var first = await RedisBroker.StartAsync(Token, user);
        await using var second = await RedisBroker.StartAsync(Token, user);
        using var address = new TcpForwarder(first.Port);
        await using var sink = Sinks.Create(
            "redis",
            new Dictionary<string, string> { ["url"] = $"redis://ann:secret@{address.Address}" }
        );
        await Sinks.PublishWithRetriesAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"), Token);

        // The address moves late, so the sink first reconnects to the demoted server.
        await first.AskAsync(Token, "REPLICAOF", "127.0.0.1", $"{second.Port}");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            await TestTimeout.UntilAsync(async () =>
                (
                    await Should.ThrowAsync<EventSinkUnavailableException>(() =>
                        sink.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Token)
                    )
                ).Message.Contains("read-only replica", StringComparison.Ordinal)
            );
        }

        address.TargetPort = second.Port;
        await Sinks.PublishWithRetriesAsync(sink, Sinks.Message("evt_2", "photos/a", "{}"), Token);

        (await second.ReadAsync("bleepstore", Token)).ShouldContain(received => received.Id == "evt_2");
    }

    [Fact]
    [RealDeadlines]
    public async Task In_a_cluster_only_the_replicas_of_the_streams_shard_count()
    {
        string[] busPorts = [.. Enumerable.Range(0, 3).Select(_ => $"{TestPorts.Allocate()}")];
        Task<RedisBroker> StartAsync(int node) =>
            RedisBroker.StartAsync(Token, "--cluster-enabled", "yes", "--cluster-port", busPorts[node]);
        await using RedisBroker single = await StartAsync(0),
            primary = await StartAsync(1),
            replica = await StartAsync(2);
        await single.AskAsync(Token, "CLUSTER", "ADDSLOTSRANGE", "0", "8191");
        await primary.AskAsync(Token, "CLUSTER", "ADDSLOTSRANGE", "8192", "16383");
        await single.AskAsync(Token, "CLUSTER", "MEET", "127.0.0.1", $"{primary.Port}", busPorts[1]);
        await replica.AskAsync(Token, "CLUSTER", "MEET", "127.0.0.1", $"{primary.Port}", busPorts[1]);
        foreach (var node in new[] { single, primary, replica })
            await WaitForAsync(node, "cluster_state:ok", "CLUSTER", "INFO");
        await replica.AskAsync(
            Token,
            "CLUSTER",
            "REPLICATE",
            (await primary.AskAsync(Token, "CLUSTER", "MYID")).Trim().Trim('"')
        );
        await WaitForAsync(primary, "state=online", "INFO", "replication");

        // The hash tags a and b select slots 15495 and 3300.
        await using var replicated = Sinks.Create(
            "redis",
            new Dictionary<string, string>(single.SettingsFor("{a}")) { ["replicas"] = "1" }
        );
        await using var unreplicated = Sinks.Create(
            "redis",
            new Dictionary<string, string>(primary.SettingsFor("{b}")) { ["replicas"] = "1" }
        );
        await using var plain = Sinks.Create("redis", single.SettingsFor("{a}"));
        for (var i = 0; i < 10; i++)
            await Sinks.PublishWithRetriesAsync(replicated, Sinks.Message("evt_1", "photos/a", "{}"), Token);
        await Sinks.PublishWithRetriesAsync(plain, Sinks.Message("evt_1", "photos/a", "{}"), Token);
        (await single.AskAsync(Token, "INFO", "commandstats")).ShouldNotContain("cmdstat_wait");
        (
            await Should.ThrowAsync<EventSinkUnavailableException>(() =>
                unreplicated.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
            )
        ).Message.ShouldContain("only 0 of 1");

        await replica.AskAsync(Token, "CLUSTER", "FAILOVER", "TAKEOVER");
        await WaitForAsync(primary, "role:slave", "INFO", "replication");
        await Sinks.PublishWithRetriesAsync(replicated, Sinks.Message("evt_2", "photos/a", "{}"), Token);
        await Sinks.PublishWithRetriesAsync(plain, Sinks.Message("evt_3", "photos/a", "{}"), Token);
        (await replica.ReadAsync("{a}", Token))
            .Select(received => received.Id)
            .Distinct()
            .ShouldBe(["evt_1", "evt_2", "evt_3"]);
    }

    [Fact]
    public async Task The_server_delivers_over_mutual_TLS_with_any_password()
    {
        using var authority = new TestAuthority();
        var port = TestPorts.Allocate();
        await using var broker = await RedisBroker.StartAsync(
            Token,
            "--tls-port",
            $"{port}",
            "--tls-cert-file",
            authority.ServerCertificateFile,
            "--tls-key-file",
            authority.ServerKeyFile,
            "--tls-ca-cert-file",
            authority.CaFile,
            "--user",
            "ann",
            "on",
            ">a,b=c",
            "~*",
            "&*",
            "+@all"
        );
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Set("queue.enabled", "true");
            foreach (
                var (name, value) in authority.AddTo(
                    new Dictionary<string, string> { ["url"] = $"rediss://ann:a%2Cb%3Dc@127.0.0.1:{port}/3" }
                )
            )
            {
                options.Set("queue.redis." + name, value);
            }
        });

        await server.Client.PutBucketAsync("photos", Token);

        await WaitForAsync(broker, "bucket.created", "-n", "3", "XRANGE", "bleepstore:events", "-", "+");
    }

    private static Task WaitForAsync(RedisBroker broker, string expected, params string[] command) =>
        TestTimeout.UntilAsync(
            async () => (await broker.AskAsync(Token, command)).Contains(expected, StringComparison.Ordinal),
            expected
        );
}
