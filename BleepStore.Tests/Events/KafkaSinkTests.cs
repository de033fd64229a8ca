using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using Confluent.Kafka;

namespace BleepStore.Tests.Events;

/// <summary>The sink for Kafka.</summary>
[Slow]
public sealed class KafkaSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "kafka";

    protected override Task<IBroker> StartBrokerAsync() => Task.FromResult<IBroker>(new KafkaMockCluster());

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password)
        => new Dictionary<string, string> { ["brokers"] = $"127.0.0.1:{port}", ["username"] = "ann", ["password"] = password };

    protected override Task PrepareRefusalAsync(IBroker broker)
    {
        ((KafkaMockCluster)broker).RefuseNext(ErrorCode.MsgSizeTooLarge);
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Each_type_can_have_a_topic()
    {
        var broker = await GetBrokerAsync();
        var settings = new Dictionary<string, string>(broker.SettingsFor("unused")) { ["topic_prefix"] = "store." };
        await using var sink = Sinks.Create(Kind, settings);
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "one"), Cancelled);
        await sink.PublishAsync(Sinks.Message("evt_2", "photos/a", "two", "ObjectCreated:Put"), Cancelled);
        (await broker.ReadAsync("store.object.created", Cancelled)).ShouldBe([new("evt_1", "object.created", "one")]);
        (await broker.ReadAsync("store.ObjectCreated.Put", Cancelled)).ShouldBe([new("evt_2", "ObjectCreated:Put", "two")]);
    }

    [Theory]
    [InlineData(ErrorCode.UnknownTopicOrPart)]
    [InlineData(ErrorCode.TopicAuthorizationFailed)]
    public async Task A_topic_that_is_closed_holds_up_its_own_events(ErrorCode error)
    {
        var broker = (KafkaMockCluster)await GetBrokerAsync();
        broker.Close($"{error}-one", error);
        broker.Close($"{error}.object.created", error);
        await using var one = Sinks.Create(Kind, broker.SettingsFor($"{error}-one"));
        await Should.ThrowAsync<EventSinkUnavailableException>(() => one.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled));

        await using var many = Sinks.Create(Kind, new Dictionary<string, string>(broker.SettingsFor("unused")) { ["topic_prefix"] = $"{error}." });
        await Should.ThrowAsync<EventRefusedException>(() => many.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled));
        await many.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}", "bucket.created"), Cancelled);
    }
}
