using System.Globalization;
using System.Net;
using BleepStore.Events;
using BleepStore.Events.Redis;
using BleepStore.Tests.Events.Brokers;

namespace BleepStore.Tests.Events;

/// <summary>The sink for Redis.</summary>
[Part(Parts.Services)]
public sealed class RedisSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "redis";

    protected override async Task<IBroker> StartBrokerAsync() => await RedisBroker.StartAsync(Token);

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password) =>
        new Dictionary<string, string> { ["url"] = $"redis://ann:{password}@127.0.0.1:{port}/3" };

    [Fact]
    public async Task The_documented_permissions_suffice()
    {
        var broker = (RedisBroker)await GetBrokerAsync();
        await broker.AskAsync(
            Token,
            "ACL SETUSER store on >secret ~permitted:events +xadd +echo +ping +info".Split(' ')
        );
        var settings = new Dictionary<string, string>
        {
            ["url"] = $"redis://store:secret@127.0.0.1:{broker.Port}",
            ["stream_prefix"] = "permitted",
            ["max_length"] = "1000",
        };
        await using var sink = Sinks.Create(Kind, settings);

        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));

        (await ((IConnectedSink)sink).IsConnectedAsync(Token)).ShouldBeTrue();
        (await broker.ReadAsync("permitted", Token)).ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData("redis://127.0.0.1", "127.0.0.1:6379", null, null, false, null)]
    [InlineData("redis://:p%40ss@cache.example:7000/3", "cache.example:7000", null, "p@ss", false, 3)]
    [InlineData("rediss://ann:secret@cache.example", "cache.example:6379", "ann", "secret", true, null)]
    [InlineData("redis://[::1]:7000", "[::1]:7000", null, null, false, null)]
    [InlineData(
        "cache.example:7000,password=secret,ssl=true,defaultDatabase=2",
        "cache.example:7000",
        null,
        "secret",
        true,
        2
    )]
    public void Addresses_can_be_URLs_or_client_connection_strings(
        string text,
        string endPoint,
        string? user,
        string? password,
        bool hasTls,
        int? database
    )
    {
        var options = RedisAddress.Parse(text);
        Describe(options.EndPoints.ShouldHaveSingleItem()).ShouldBe(endPoint);
        (options.User, options.Password, options.Ssl, options.DefaultDatabase).ShouldBe(
            (user, password, hasTls, database)
        );

        static string Describe(EndPoint endPoint) =>
            endPoint is DnsEndPoint name ? $"{name.Host}:{name.Port}" : endPoint.ToString()!;
    }

    [Theory]
    [InlineData("")]
    [InlineData("http://127.0.0.1:6379")]
    [InlineData("redis://")]
    [InlineData("redis://127.0.0.1/photos")]
    [InlineData("127.0.0.1,no-such-option=1")]
    public void An_invalid_address_is_rejected_before_connecting(string text) =>
        RedisAddress.IsValid(text).ShouldBeFalse();

    [Fact]
    [Part(Parts.Smoke)]
    public async Task A_stream_can_be_trimmed_to_a_maximum_length()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("short")) { ["max_length"] = "100" }
        );
        await Task.WhenAll(
            Enumerable
                .Range(0, 1000)
                .Select(i => sink.PublishAsync(Sinks.Message($"evt_{i}", $"photos/{i}", "{}"), Token))
        );

        // Redis removes whole nodes, of a hundred entries.
        (await broker.ReadAsync("short", Token)).Count.ShouldBeInRange(100, 300);
    }

    [Fact]
    [RealDeadlines]
    public async Task Delivery_can_require_acknowledgment_by_replicas()
    {
        await using var broker = await RedisBroker.StartAsync(Token);
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("copied")) { ["replicas"] = "1" }
        );
        var lack = await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );
        lack.Message.ShouldContain("only 0 of 1 required replicas acknowledged the event");

        await using var replica = await RedisBroker.StartAsync(
            Token,
            "--replicaof",
            "127.0.0.1",
            broker.Port.ToString(CultureInfo.InvariantCulture)
        );
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_2", "photos/a", "{}"));
        (await replica.ReadAsync("copied", Token)).ShouldContain(each => each.Id == "evt_2");
    }
}
