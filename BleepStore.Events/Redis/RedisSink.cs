using System.Globalization;
using StackExchange.Redis;

namespace BleepStore.Events.Redis;

/// <summary>Appends events to a Redis stream. The client reconnects automatically but fails in-flight commands instead of retrying them.</summary>
internal sealed class RedisSink : IEventSink
{
    private readonly BrokerConnection<ConnectionMultiplexer> _connection;
    private readonly ConfigurationOptions _options;
    private readonly RedisKey _stream;
    private readonly long? _maxLength;
    private readonly int _replicas;

    public RedisSink(SinkSettings settings)
    {
        var timeoutMs = (int)SinkConventions.RequestTimeout.TotalMilliseconds;
        _options = RedisAddress.Parse(settings.Get("url"));
        _options.AbortOnConnectFail = false;
        _options.ConnectRetry = 1;
        _options.ConnectTimeout = timeoutMs;
        _options.AsyncTimeout = timeoutMs;
        _options.BacklogPolicy = BacklogPolicy.FailFast;
        _options.ReconnectRetryPolicy = new ExponentialRetry(500, 5000);
        _options.ClientName ??= "bleepstore";
        _stream = settings.Get("stream_prefix") + ":events";
        _maxLength = settings.GetNumber("max_length");
        _replicas = (int)(settings.GetNumber("replicas") ?? 0);
        _connection = new BrokerConnection<ConnectionMultiplexer>(_ => ConnectionMultiplexer.ConnectAsync(_options), _ => true, Unavailable);
    }

    private string Broker => $"Redis at {string.Join(", ", _options.EndPoints)}";

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        try
        {
            var database = (await _connection.GetAsync(cancellationToken)).GetDatabase();
            if (_replicas == 0)
            {
                await AddAsync(database, message).WaitAsync(cancellationToken);
            }
            else
            {
                await AddAndReplicateAsync(database, message).WaitAsync(cancellationToken);
            }
        }
        catch (RedisServerException e) when (e.Message.Contains("invalid bulk length", StringComparison.OrdinalIgnoreCase))
        {
            // An oversized entry is the only message-specific error in Redis.
            throw SinkConventions.Rejected(Broker, e.Message, e);
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            throw Unavailable(e);
        }
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private Task<RedisValue> AddAsync(IDatabaseAsync database, EventMessage message) => database.StreamAddAsync(
        _stream,
        [
            new("id", message.Id),
            new("type", message.Type),
            new("subject", message.Subject),
            new("time", message.Time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)),
            new("data", message.Body),
        ],
        messageId: null,
        maxLength: _maxLength,
        useApproximateMaxLength: true);

    // WAIT covers only writes on its own connection. A batch sends both commands in order on the same connection.
    private async Task AddAndReplicateAsync(IDatabase database, EventMessage message)
    {
        var batch = database.CreateBatch();
        var added = AddAsync(batch, message);
        var replicated = batch.ExecuteAsync("WAIT", _replicas, (int)(SinkConventions.RequestTimeout.TotalMilliseconds / 2));
        batch.Execute();
        await Task.WhenAll(added, replicated);
        var acknowledged = (int)await replicated;
        if (acknowledged < _replicas)
        {
            throw SinkConventions.Unavailable(Broker, string.Create(CultureInfo.InvariantCulture, $"only {acknowledged} of {_replicas} required replicas acknowledged the event"));
        }
    }

    private EventSinkUnavailableException Unavailable(Exception exception) => SinkConventions.Unavailable(Broker, Describe(exception), exception);

    private static string Describe(Exception exception) => exception switch
    {
        RedisServerException => exception.Message,
        TimeoutException => "the request timed out",
        RedisConnectionException { FailureType: ConnectionFailureType.AuthenticationFailure } => "authentication failed; check the user name, password and TLS settings",
        _ when exception.GetBaseException() is RedisConnectionException { FailureType: var type } => $"the connection failed ({type})",
        _ => SinkConventions.CauseOf(exception),
    };
}
