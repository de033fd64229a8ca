using BleepStore.Tests.Events.Brokers;

namespace BleepStore.Tests.Events;

/// <summary>The sink for NATS.</summary>
public sealed class NatsSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "nats";

    protected override string RefusedConnection => "the connection failed";

    protected override async Task<IBroker> StartBrokerAsync() => await NatsBroker.StartAsync(Cancelled);

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password)
        => new Dictionary<string, string> { ["url"] = $"nats://ann:{password}@127.0.0.1:{port}" };

    [Fact]
    public async Task An_event_that_is_sent_again_is_there_once()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("again"));
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled);
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled);
        (await broker.ReadAsync("again", Cancelled)).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_stream_that_takes_the_events_already_is_used()
    {
        var broker = await GetBrokerAsync();
        await using var first = Sinks.Create(Kind, broker.SettingsFor("there"));
        await first.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled);
        await using var second = Sinks.Create(Kind, new Dictionary<string, string>(broker.SettingsFor("there")) { ["stream"] = "another" });
        await second.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Cancelled);
        (await broker.ReadAsync("there", Cancelled)).Select(each => each.Id).ShouldBe(["evt_1", "evt_2"]);
    }
}
