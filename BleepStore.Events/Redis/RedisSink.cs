using System.Globalization;
using StackExchange.Redis;

namespace BleepStore.Events.Redis;

/// <summary>
/// Appends events to a Redis stream. After a disconnect, the Redis client reconnects automatically, but commands that were in flight fail
/// and are not resent.
/// </summary>
internal sealed class RedisSink : IConnectedSink
{
    private const int MaxAttemptsWithoutCause = 10;

    private static readonly TimeSpan DelayWithoutCause = TimeSpan.FromMilliseconds(50);

    private readonly BrokerConnection<Client> _connection;
    private readonly RedisTransport _transport;
    private readonly string _broker;
    private readonly string _stream;
    private readonly object[] _trimming;
    private readonly int _replicas;

    /// <summary>Creates a sink that owns its client.</summary>
    public RedisSink(SinkSettings settings)
        : this(settings, new RedisTransport(settings), getSharedClient: null) { }

    /// <summary>Creates a sink that can share the host application's Redis client.</summary>
    /// <param name="getSharedClient">Returns a client that <paramref name="transport"/> has configured.</param>
    public RedisSink(
        SinkSettings settings,
        RedisTransport transport,
        Func<Task<IConnectionMultiplexer>>? getSharedClient
    )
    {
        var address = RedisAddress.Parse(settings.Get("url"));
        _transport = transport;
        _broker = $"Redis at {string.Join(", ", address.EndPoints.Select(EndPointCollection.ToString))}";
        _stream = settings.Get("stream_prefix") + ":events";
        _trimming = settings.GetNumber("max_length") is { } maxLength ? ["MAXLEN", "~", maxLength] : [];
        _replicas = (int)(settings.GetNumber("replicas") ?? 0);
        _connection = new BrokerConnection<Client>(
            async _ =>
                getSharedClient is null
                    ? new Client(await ConnectionMultiplexer.ConnectAsync(transport.Configure(address)), () => true)
                    : new Client(await getSharedClient(), () => settings.Secret is { WasReplaced: true }),
            _ => true,
            Unavailable
        );
    }

    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken) =>
        (await _connection.GetAsync(cancellationToken)).Redis.IsConnected;

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        EventTracing.SetDestination("redis", _stream);
        var redis = (await _connection.GetAsync(cancellationToken)).Redis;
        try
        {
            await AddAsync(redis, message, cancellationToken);
        }
        catch (RedisServerException e)
            when (e.Message.Contains("invalid bulk length", StringComparison.OrdinalIgnoreCase))
        {
            // An oversized entry is the only message-specific error in Redis.
            throw SinkConventions.Rejected(_broker, e.Message, e);
        }
        catch (Exception e) when (e is RedisException or RedisCommandException or TimeoutException)
        {
            if (e.Message.StartsWith("READONLY", StringComparison.Ordinal) || ReachesOnlyReplicas(redis))
            {
                // After a failover, the address resolves to the new primary, but open connections still go to the old one. Disconnect to force a new lookup.
                _transport.Disconnect();
                throw SinkConventions.Unavailable(
                    _broker,
                    "it is a read-only replica; reconnecting to find the primary",
                    e
                );
            }

            if (e is RedisServerException && e.Message.Contains("MOVED", StringComparison.Ordinal))
            {
                // Redis Cluster has assigned the stream to another node.
                await ((Task)redis.ConfigureAsync().WaitAsync(cancellationToken)).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing
                );
            }

            throw Unavailable(e);
        }
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private static bool ReachesOnlyReplicas(IConnectionMultiplexer redis) =>
        Array.FindAll(redis.GetServers(), server => server.IsConnected) is { Length: > 0 } connected
        && Array.TrueForAll(connected, server => server.IsReplica);

    private async Task AddAsync(IConnectionMultiplexer redis, EventMessage message, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            var mayRetry = attempt < MaxAttemptsWithoutCause;
            try
            {
                var adding =
                    _replicas == 0
                        ? redis.GetDatabase().ExecuteAsync("XADD", ArgumentsOf(message), CommandFlags.DemandMaster)
                        : AddAndReplicateAsync(redis, message);
                await adding.WaitAsync(cancellationToken);
                return;
            }
            catch (RedisConnectionException e)
                when (mayRetry
                    && e
                        is {
                            FailureType: ConnectionFailureType.UnableToResolvePhysicalConnection,
                            InnerException: null
                        }
                    && !redis.IsConnected
                )
            {
                // The Redis client can report a failed connection before it has recorded the cause. Wait and retry, so that the next
                // exception includes the cause.
                await Task.Delay(DelayWithoutCause, cancellationToken);
            }
        }
    }

    private object[] ArgumentsOf(EventMessage message) =>
        [
            (RedisKey)_stream,
            .. _trimming,
            "*",
            "id",
            message.Id,
            "type",
            message.Type,
            "subject",
            message.Subject,
            "time",
            message.Time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
            "data",
            (RedisValue)message.Body,
            .. message.TraceHeaders.SelectMany(header => new[] { header.Name, header.Value }),
        ];

    // The Redis WAIT command waits for replicas to acknowledge earlier writes, but only writes made on the same connection. WAIT takes no
    // key, so the client cannot route it to the stream's shard automatically. Therefore, send XADD and WAIT to the same server, without
    // redirection. Trust the result only if the client did not reconnect between the two commands.
    private async Task AddAndReplicateAsync(IConnectionMultiplexer redis, EventMessage message)
    {
        var server = redis.GetServer((RedisKey)_stream, flags: CommandFlags.DemandMaster);
        var socketCount = server.GetCounters().Interactive.SocketCount;
        await server.ExecuteAsync(redis.GetDatabase().Database, "XADD", ArgumentsOf(message), CommandFlags.NoRedirect);
        var acknowledged = (int)
            await server.ExecuteAsync("WAIT", _replicas, (int)(SinkConventions.RequestTimeout.TotalMilliseconds / 2));
        if (server.GetCounters().Interactive.SocketCount != socketCount)
        {
            throw SinkConventions.Unavailable(
                _broker,
                "the connection was lost before the replicas acknowledged the event"
            );
        }

        if (acknowledged < _replicas)
        {
            throw SinkConventions.Unavailable(
                _broker,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"only {acknowledged} of {_replicas} required replicas acknowledged the event"
                )
            );
        }
    }

    private EventSinkUnavailableException Unavailable(Exception exception) =>
        SinkConventions.Unavailable(_broker, Describe(exception), exception);

    private static string Describe(Exception exception) =>
        exception switch
        {
            RedisServerException => exception.Message,
            TimeoutException => "the request timed out",
            RedisConnectionException { FailureType: ConnectionFailureType.AuthenticationFailure } =>
                "authentication failed; check the user name, password and TLS settings",
            _ when exception.GetBaseException() is RedisConnectionException { FailureType: var type } =>
                $"the connection failed ({type})",
            _ => SinkConventions.CauseOf(exception),
        };

    /// <summary>A Redis client in use.</summary>
    /// <param name="MustClose">False for the shared client, unless it would keep reconnecting with a password that has been replaced.</param>
    private sealed record Client(IConnectionMultiplexer Redis, Func<bool> MustClose) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => MustClose() ? Redis.DisposeAsync() : ValueTask.CompletedTask;
    }
}
