using BleepStore.Events;
using BleepStore.Events.Kafka;
using BleepStore.Tests.Events.Brokers;
using Confluent.Kafka;

namespace BleepStore.Tests.Events;

/// <summary>The sink for Kafka.</summary>
[Part(Parts.Slow)]
public sealed class KafkaSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "kafka";

    protected override Task<IBroker> StartBrokerAsync() => Task.FromResult<IBroker>(new KafkaMockCluster());

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password) =>
        new Dictionary<string, string>
        {
            ["brokers"] = $"127.0.0.1:{port}",
            ["username"] = "ann",
            ["password"] = password,
        };

    protected override Task PrepareRefusalAsync(IBroker broker)
    {
        ((KafkaMockCluster)broker).RefuseNext(ErrorCode.MsgSizeTooLarge);
        return Task.CompletedTask;
    }

    [Fact]
    public async Task The_record_of_an_old_event_has_the_time_of_its_delivery()
    {
        var broker = (KafkaMockCluster)await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("redriven"));
        var old = Sinks.Message("evt_1", "photos/a", "{}") with { Time = DateTimeOffset.UnixEpoch.AddYears(30) };

        await sink.PublishAsync(old, Token);

        await broker.ReadAsync("redriven", Token);
        broker.LastReadTime.ShouldBeGreaterThan(old.Time.UtcDateTime.AddYears(20));
    }

    [Fact]
    public async Task Each_type_can_have_a_topic()
    {
        var broker = await GetBrokerAsync();
        var settings = new Dictionary<string, string>(broker.SettingsFor("unused")) { ["topic_prefix"] = "store." };
        await using var sink = Sinks.Create(Kind, settings);
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "one"), Token);
        await sink.PublishAsync(Sinks.Message("evt_2", "photos/a", "two", "ObjectCreated:Put"), Token);
        (await broker.ReadAsync("store.object.created", Token)).ShouldBe([new("evt_1", "object.created", "one")]);
        (await broker.ReadAsync("store.ObjectCreated.Put", Token)).ShouldBe([new("evt_2", "ObjectCreated:Put", "two")]);
    }

    [Theory]
    [InlineData(ErrorCode.UnknownTopicOrPart)]
    [InlineData(ErrorCode.TopicAuthorizationFailed)]
    [RealDeadlines]
    public async Task An_inaccessible_topic_affects_only_its_own_events(ErrorCode error)
    {
        var broker = (KafkaMockCluster)await GetBrokerAsync();
        broker.Close($"{error}-one", error);
        broker.Close($"{error}.object.created", error);
        await using var one = Sinks.Create(Kind, broker.SettingsFor($"{error}-one"));
        var paused = await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            one.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );
        paused.Message.ShouldContain($"topic {error}-one");

        await using var many = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("unused")) { ["topic_prefix"] = $"{error}." }
        );
        var rejected = await Should.ThrowAsync<EventRefusedException>(() =>
            many.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );
        rejected.Message.ShouldContain($"topic {error}.object.created");
        await many.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}", "bucket.created"), Token);
    }

    [Fact]
    public async Task Properties_override_the_defaults()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("zstd"))
            {
                ["properties.compression.codec"] = "zstd",
                ["properties.message.max.bytes"] = "2000",
            }
        );
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", new string('x', 1000)), Token);

        await Should.ThrowAsync<EventRefusedException>(() =>
            sink.PublishAsync(Sinks.Message("evt_2", "photos/a", new string('x', 3000)), Token)
        );
        (await broker.ReadAsync("zstd", Token)).ShouldHaveSingleItem().Data.Length.ShouldBe(1000);
    }

    [Theory]
    [InlineData("all", Acks.All)]
    [InlineData("1", Acks.Leader)]
    [InlineData("0", Acks.None)]
    public async Task Events_arrive_with_every_level_of_acknowledgment(string acks, Acks expected)
    {
        var broker = await GetBrokerAsync();
        var settings = new Dictionary<string, string>(broker.SettingsFor("acks-" + acks)) { ["acks"] = acks };
        KafkaProperties.Build(new SinkSettings(settings)).Acks.ShouldBe(expected);
        await using var sink = Sinks.Create(Kind, settings);

        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));

        await TestTimeout.UntilAsync(async () => (await broker.ReadAsync("acks-" + acks, Token)).Count > 0);
        (await ((IConnectedSink)sink).IsConnectedAsync(Token)).ShouldBeTrue();
    }

    // The mock cluster has no controller and creates topics on first use.
    [Fact]
    [RealDeadlines]
    public async Task Events_arrive_if_only_the_broker_can_create_topics()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("automatic")) { ["partitions"] = "2" }
        );

        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));

        (await broker.ReadAsync("automatic", Token)).ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData(ErrorCode.NoError, 2, false)]
    [InlineData(ErrorCode.TopicAlreadyExists, null, false)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, 2, false)]
    [InlineData(ErrorCode.InvalidReplicationFactor, 2, true)]
    [RealDeadlines]
    public async Task The_topic_is_created_before_the_first_event(
        ErrorCode result,
        int? replicationFactor,
        bool isBlocked
    )
    {
        await using var controller = new KafkaController(result);
        var settings = new Dictionary<string, string>
        {
            ["brokers"] = controller.Address,
            ["topic_prefix"] = "store.",
            ["partitions"] = "7",
            ["acks"] = "1",
            ["properties.message.timeout.ms"] = "100",
        };
        if (replicationFactor is not null)
            settings["replication_factor"] = $"{replicationFactor}";
        await using var sink = Sinks.Create(Kind, settings);

        // The controller stores no events, so publishing fails even after the topic is created.
        var error = await Record.ExceptionAsync(() =>
            sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );

        controller.Requests.ShouldBe([("store.object.created", 7, replicationFactor ?? -1)]);
        error
            .ShouldBeOfType<EventSinkUnavailableException>()
            .Message.Contains("failed to create the topic", StringComparison.Ordinal)
            .ShouldBe(isBlocked, error.Message);
    }

    // The mock cluster has no SASL, so this test ends at the identity provider.
    [Fact]
    [RealDeadlines]
    public async Task OAuth_properties_make_the_client_request_a_token()
    {
        var authorization = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var provider = await HttpReceiver.StartAsync(context =>
        {
            authorization.TrySetResult(context.Request.Headers.Authorization.ToString());
            return Task.CompletedTask;
        });
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>((await GetBrokerAsync()).SettingsFor("oauth"))
            {
                ["properties.sasl.mechanism"] = "OAUTHBEARER",
                ["properties.sasl.oauthbearer.method"] = "oidc",
                ["properties.sasl.oauthbearer.client.id"] = "ann",
                ["properties.sasl.oauthbearer.client.secret"] = "secret",
                ["properties.sasl.oauthbearer.token.endpoint.url"] = provider.Urls.First(),
                ["properties.message.timeout.ms"] = "100",
            }
        );
        authorization.Task.IsCompleted.ShouldBeFalse("validation must not contact the provider");

        await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );

        (await authorization.Task.WaitAsync(TestTimeout.Limit, Token)).ShouldBe(
            "Basic " + Convert.ToBase64String("ann:secret"u8)
        );
    }
}
