using System.Net;
using System.Net.Sockets;
using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using RabbitMQ.Client;

namespace BleepStore.Tests.Events;

/// <summary>The sink for RabbitMQ.</summary>
public sealed class RabbitMqSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "rabbitmq";

    protected override async Task<IBroker> StartBrokerAsync() => await RabbitMqBroker.StartAsync(Cancelled);

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password)
        => new Dictionary<string, string> { ["url"] = $"amqp://ann:{password}@127.0.0.1:{port}/store" };

    [Fact]
    public async Task An_unroutable_event_is_rejected_if_the_sink_has_no_queue()
    {
        var broker = await GetBrokerAsync();
        var settings = new Dictionary<string, string>(broker.SettingsFor("unbound")) { ["queue"] = "none" };
        await using var sink = Sinks.Create(Kind, settings);
        var refusal = await Should.ThrowAsync<EventRefusedException>(() => sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}", "ObjectCreated:Put"), Cancelled));
        refusal.Message.ShouldContain("no queue is bound to the exchange unbound for ObjectCreated.Put");
    }

    [Fact]
    public async Task Events_are_delivered_over_mutual_TLS()
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.Authority.AddTo(new Dictionary<string, string>(broker.SettingsFor("tls")) { ["url"] = broker.TlsUrl }));
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("tls", Cancelled)).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task Hosts_that_hang_or_are_down_are_skipped()
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        using var hanging = new TcpListener(IPAddress.Loopback, 0);
        hanging.Start();
        var urls = $"amqp://{hanging.LocalEndpoint}, amqp://ann:pass,word@127.0.0.1:{TestPorts.Allocate()},{broker.Url}";
        await using var sink = Sinks.Create(Kind, new Dictionary<string, string>(broker.SettingsFor("hosts")) { ["url"] = urls });
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("hosts", Cancelled)).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task A_queue_that_was_declared_with_its_own_arguments_is_bound()
    {
        var broker = await DeclareQueueAsync("declared");
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("declared"));
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("declared", Cancelled)).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task A_user_that_may_not_bind_still_publishes_to_the_exchange()
    {
        // The broker denies read and write permission on this name.
        var broker = await DeclareQueueAsync("restricted");
        await using var sink = Sinks.Create(Kind, new Dictionary<string, string>(broker.SettingsFor("permitted")) { ["queue"] = "restricted" });
        var error = await Record.ExceptionAsync(() => sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Cancelled));
        error.ShouldBeOfType<EventRefusedException>(error?.ToString()).Message.ShouldContain("no queue is bound");
    }

    private async Task<RabbitMqBroker> DeclareQueueAsync(string name)
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var connection = await new ConnectionFactory { Uri = new Uri(broker.Url) }.CreateConnectionAsync(Cancelled);
        await using var channel = await connection.CreateChannelAsync(cancellationToken: Cancelled);
        await channel.QueueDeclareAsync(name, durable: true, exclusive: false, autoDelete: false, new Dictionary<string, object?> { ["x-max-length"] = 10 }, cancellationToken: Cancelled);
        return broker;
    }
}
