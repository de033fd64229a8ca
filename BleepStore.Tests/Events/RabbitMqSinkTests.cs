using System.Net;
using System.Net.Sockets;
using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using RabbitMQ.Client;

namespace BleepStore.Tests.Events;

/// <summary>The sink for RabbitMQ.</summary>
[Part(Parts.Services)]
[LongRun]
public sealed class RabbitMqSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "rabbitmq";

    protected override async Task<IBroker> StartBrokerAsync() => await RabbitMqBroker.StartAsync(Token);

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password) =>
        new Dictionary<string, string> { ["url"] = $"amqp://ann:{password}@127.0.0.1:{port}/store" };

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task An_unroutable_event_is_rejected_if_the_sink_has_no_queue()
    {
        var broker = await GetBrokerAsync();
        var settings = new Dictionary<string, string>(broker.SettingsFor("unbound")) { ["queue"] = "none" };
        await using var sink = Sinks.Create(Kind, settings);
        var refusal = await Should.ThrowAsync<EventRefusedException>(() =>
            PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}", "ObjectCreated:Put"))
        );
        refusal.Message.ShouldContain("no queue is bound to the exchange unbound for ObjectCreated.Put");
    }

    [Fact]
    public async Task Events_are_delivered_over_mutual_TLS()
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var sink = Sinks.Create(
            Kind,
            broker.Authority.AddTo(
                new Dictionary<string, string>(broker.SettingsFor("tls")) { ["url"] = broker.TlsUrl }
            )
        );
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("tls", Token)).ShouldNotBeEmpty();
    }

    [Fact]
    [RealDeadlines]
    public async Task A_connection_that_is_reset_during_publishes_counts_as_an_outage()
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var proxy = new SilentProxy(new Uri(broker.Url).Port);
        var url = new UriBuilder(broker.Url) { Port = proxy.Port }
            .Uri
            .AbsoluteUri;
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("reset")) { ["url"] = url }
        );

        for (var round = 0; round < RunLength.Of(10, 400); round++)
        {
            await PublishUntilConfirmedAsync(sink, Sinks.Message($"evt_{round}", "photos/a", "{}"));
            var publishing = Enumerable
                .Range(0, 8)
                .Select(i =>
                    Task.Run(
                        () => PublishUntilConfirmedAsync(sink, Sinks.Message($"evt_{round}_{i}", $"photos/{i}", "{}")),
                        Token
                    )
                )
                .ToArray();
            proxy.Reset();
            await Task.WhenAll(publishing).WaitAsync(TestTimeout.Limit, Token);
        }
    }

    [Fact]
    [RealDeadlines]
    public async Task Hosts_that_hang_or_are_down_are_skipped()
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        using var hanging = new TcpListener(IPAddress.Loopback, 0);
        hanging.Start();
        var urls =
            $"amqp://{hanging.LocalEndpoint}, amqp://ann:pass,word@127.0.0.1:{TestPorts.Allocate()},{broker.Url}";
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("hosts")) { ["url"] = urls }
        );
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("hosts", Token)).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task A_queue_that_was_declared_with_its_own_arguments_is_bound()
    {
        var broker = await DeclareQueueAsync("declared");
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("declared"));
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        (await broker.ReadAsync("declared", Token)).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task A_user_that_may_not_bind_still_publishes_to_the_exchange()
    {
        // The broker denies read and write permission on this name.
        var broker = await DeclareQueueAsync("restricted");
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("permitted")) { ["queue"] = "restricted" }
        );
        var error = await Record.ExceptionAsync(() =>
            PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"))
        );
        error.ShouldBeOfType<EventRefusedException>(error?.ToString()).Message.ShouldContain("no queue is bound");
    }

    [Theory]
    [InlineData("topic", true)]
    [InlineData("direct", true)]
    [InlineData("fanout", false)]
    public async Task The_prefixed_queue_gets_every_event_from_each_type_of_exchange(string type, bool isDurable)
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor(type))
            {
                ["exchange_type"] = type,
                ["queue_prefix"] = type,
                ["durable"] = isDurable.ToString(),
            }
        );

        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_2", "photos/a", "{}", "ObjectRemoved:Delete"));

        (await broker.ReadAsync(type + "-events", Token))
            .Select(received => received.Id)
            .Distinct()
            .ShouldBe(["evt_1", "evt_2"]);
        (await ((IConnectedSink)sink).IsConnectedAsync(Token)).ShouldBeTrue();

        // The broker rejects a declaration that differs from the existing exchange or queue.
        await using var connection = await new ConnectionFactory { Uri = new Uri(broker.Url) }.CreateConnectionAsync(
            Token
        );
        await using var channel = await connection.CreateChannelAsync(cancellationToken: Token);
        await channel.ExchangeDeclareAsync(type, type, isDurable, cancellationToken: Token);
        await channel.QueueDeclareAsync(
            type + "-events",
            isDurable,
            exclusive: false,
            autoDelete: false,
            cancellationToken: Token
        );
    }

    private async Task<RabbitMqBroker> DeclareQueueAsync(string name)
    {
        var broker = (RabbitMqBroker)await GetBrokerAsync();
        await using var connection = await new ConnectionFactory { Uri = new Uri(broker.Url) }.CreateConnectionAsync(
            Token
        );
        await using var channel = await connection.CreateChannelAsync(cancellationToken: Token);
        await channel.QueueDeclareAsync(
            name,
            durable: true,
            exclusive: false,
            autoDelete: false,
            new Dictionary<string, object?> { ["x-max-length"] = 10 },
            cancellationToken: Token
        );
        return broker;
    }
}
