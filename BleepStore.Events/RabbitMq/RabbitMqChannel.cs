using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace BleepStore.Events.RabbitMq;

/// <summary>A RabbitMQ connection and channel for publishing to a declared exchange.</summary>
internal sealed class RabbitMqChannel : IAsyncDisposable
{
    private readonly IConnection _connection;
    private readonly RabbitMqTopology _topology;
    private readonly OncePerKey _boundRoutes = new();

    private RabbitMqChannel(IConnection connection, IChannel channel, RabbitMqTopology topology)
    {
        _connection = connection;
        _topology = topology;
        Channel = channel;
        connection.ConnectionBlockedAsync += (_, blocked) =>
        {
            BlockedReason = blocked.Reason;
            return Task.CompletedTask;
        };
        connection.ConnectionUnblockedAsync += (_, _) =>
        {
            BlockedReason = null;
            return Task.CompletedTask;
        };
    }

    /// <summary>The channel, with publisher confirms and confirm tracking enabled.</summary>
    public IChannel Channel { get; }

    public bool IsOpen => _connection.IsOpen && Channel.IsOpen;

    /// <summary>The reason the broker is blocking publishers, such as a memory or disk alarm; otherwise null.</summary>
    public string? BlockedReason { get; private set; }

    /// <summary>
    /// Connects, creates the exchange and queue if they do not exist, and binds the queue to the exchange. An existing exchange or queue
    /// keeps its settings.
    /// </summary>
    public static async Task<RabbitMqChannel> OpenAsync(
        RabbitMqHosts hosts,
        RabbitMqTopology topology,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await OpenOnceAsync(hosts, topology, cancellationToken);
        }
        catch (OperationInterruptedException e) when (!topology.IsDurable && RejectsTransientQueue(e))
        {
            // The first attempt has declared the exchange, so only the queue becomes durable.
            return await OpenOnceAsync(hosts, topology with { IsDurable = true }, cancellationToken);
        }
    }

    /// <summary>Binds the queue to a routing key if the exchange is direct, because a direct exchange has no wildcard that matches every event.</summary>
    public Task BindAsync(string route, CancellationToken cancellationToken) =>
        _topology is { Type: ExchangeType.Direct, Queue: { } queue }
            ? _boundRoutes
                .RunAsync(route, async () =>
                {
                    // A failed binding closes its channel, so it must not use the channel that publishes.
                    await using var channel = await _connection.CreateChannelAsync(
                        cancellationToken: CancellationToken.None
                    );
                    await BindExistingQueueAsync(channel, _topology.Exchange, queue, route, CancellationToken.None);
                })
                .WaitAsync(cancellationToken)
            : Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        // Close the connection first, because closing a broken channel can hang.
        await using var channel = Channel;
        await _connection.DisposeAsync();
    }

    // RabbitMQ 4.3 closes a connection that declares a queue that is neither durable nor exclusive.
    private static bool RejectsTransientQueue(OperationInterruptedException exception) =>
        exception.ShutdownReason?.ReplyText.Contains("transient_nonexcl_queues", StringComparison.Ordinal) == true;

    private static async Task<RabbitMqChannel> OpenOnceAsync(
        RabbitMqHosts hosts,
        RabbitMqTopology topology,
        CancellationToken cancellationToken
    )
    {
        var (exchange, type, queue, isDurable) = topology;
        var connection = await hosts.ConnectAsync(cancellationToken);
        try
        {
            await DeclareAsync(
                connection,
                channel => channel.ExchangeDeclarePassiveAsync(exchange, cancellationToken),
                channel =>
                    channel.ExchangeDeclareAsync(exchange, type, isDurable, cancellationToken: cancellationToken),
                cancellationToken
            );
            if (queue is not null)
            {
                async Task CreateQueueAsync(IChannel channel)
                {
                    // Use the broker's default queue type instead of requesting a quorum queue. A quorum queue can lose confirmed messages
                    // if the broker is killed within seconds of creating the queue.
                    await channel.QueueDeclareAsync(
                        queue,
                        isDurable,
                        exclusive: false,
                        autoDelete: false,
                        cancellationToken: cancellationToken
                    );
                    await channel.QueueBindAsync(queue, exchange, "#", cancellationToken: cancellationToken);
                }

                await DeclareAsync(
                    connection,
                    channel => BindExistingQueueAsync(channel, exchange, queue, "#", cancellationToken),
                    CreateQueueAsync,
                    cancellationToken
                );
            }

            var confirming = new CreateChannelOptions(
                publisherConfirmationsEnabled: true,
                publisherConfirmationTrackingEnabled: true
            );
            return new RabbitMqChannel(
                connection,
                await connection.CreateChannelAsync(confirming, cancellationToken),
                topology
            );
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    private static async Task BindExistingQueueAsync(
        IChannel channel,
        string exchange,
        string queue,
        string route,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await channel.QueueDeclarePassiveAsync(queue, cancellationToken);
            await channel.QueueBindAsync(queue, exchange, route, cancellationToken: cancellationToken);
        }
        catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.AccessRefused)
        {
            // This RabbitMQ user is not allowed to bind the queue, so rely on the bindings that the operator created. A missing binding does not lose
            // events silently, because the broker returns unroutable messages to the publisher.
        }
    }

    // The existence check (a passive declare) closes its channel if the exchange or queue is missing, so creation needs a new channel.
    private static async Task DeclareAsync(
        IConnection connection,
        Func<IChannel, Task> find,
        Func<IChannel, Task> create,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await using var probe = await connection.CreateChannelAsync(cancellationToken: cancellationToken);
            await find(probe);
        }
        catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.NotFound)
        {
            await using var creating = await connection.CreateChannelAsync(cancellationToken: cancellationToken);
            await create(creating);
        }
    }
}
