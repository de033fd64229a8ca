using System.Globalization;
using System.Text.RegularExpressions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace BleepStore.Events.RabbitMq;

/// <summary>Publishes persistent messages to a RabbitMQ exchange and waits for publisher confirms.</summary>
internal sealed partial class RabbitMqSink : IConnectedSink
{
    private readonly BrokerConnection<RabbitMqChannel> _connection;
    private readonly string _exchange;
    private readonly string _broker;

    public RabbitMqSink(SinkSettings settings)
    {
        _exchange = settings.Get("exchange");
        var urls = RabbitMqHosts.Split(settings.Get("url"));
        _broker = "RabbitMQ at " + SinkConventions.WithoutSecrets(urls);
        var topology = RabbitMqTopology.Of(settings);
        var hosts = new RabbitMqHosts(urls, new SinkTls(settings));
        _connection = new BrokerConnection<RabbitMqChannel>(
            token => RabbitMqChannel.OpenAsync(hosts, topology, token),
            connection => connection.IsOpen,
            e => Unavailable(e, connection: null)
        );
    }

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        EventTracing.SetDestination("rabbitmq", _exchange);
        RabbitMqChannel? connection = null;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(SinkConventions.ConfirmationTimeout);
        try
        {
            connection = await _connection.GetAsync(timeout.Token);
            await connection.BindAsync(SinkConventions.RouteOf(message), timeout.Token);

            // If a lost channel is disposed while a publish waits for its turn, the publish ignores its token and never completes.
            await connection
                .Channel.BasicPublishAsync(
                    _exchange,
                    SinkConventions.RouteOf(message),
                    mandatory: true,
                    PropertiesOf(message),
                    message.Body,
                    timeout.Token
                )
                .AsTask()
                .WaitAsync(timeout.Token);
        }
        catch (PublishException e) when (e.IsReturn)
        {
            throw SinkConventions.Rejected(
                _broker,
                $"no queue is bound to the exchange {_exchange} for {SinkConventions.RouteOf(message)}",
                e
            );
        }
        catch (OperationInterruptedException e) when (IsTooLarge(e, message))
        {
            throw SinkConventions.Rejected(_broker, e.ShutdownReason!.ReplyText, e);
        }
        catch (Exception e) when (IsBrokerFailure(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (connection is not null && e is not PublishException)
            {
                // A channel can look open and still be unusable. For example, it hangs indefinitely after publishing to a replicated queue
                // that has no leader. Reconnecting also declares a deleted queue again.
                _connection.Discard(connection);
            }

            throw Unavailable(e, connection);
        }
    }

    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken) =>
        (await _connection.GetAsync(cancellationToken)).IsOpen;

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private EventSinkUnavailableException Unavailable(Exception exception, RabbitMqChannel? connection) =>
        SinkConventions.Unavailable(_broker, Describe(exception, connection), exception);

    private static BasicProperties PropertiesOf(EventMessage message) =>
        new()
        {
            Persistent = true,
            MessageId = message.Id,
            Type = message.Type,
            ContentType = message.ContentType,
            Timestamp = new AmqpTimestamp(message.Time.ToUnixTimeSeconds()),
            AppId = "bleepstore",
            Headers = message
                .TraceHeaders.Append((Name: "subject", Value: message.Subject))
                .ToDictionary(header => header.Name, header => (object?)header.Value, StringComparer.Ordinal),
        };

    // An oversized message closes the channel and fails all in-flight publishes, so check whether this message was the cause.
    private static bool IsTooLarge(OperationInterruptedException exception, EventMessage message) =>
        exception.ShutdownReason is { ReplyCode: Constants.PreconditionFailed, ReplyText: var text }
        && MaxSize().Match(text) is { Success: true } match
        && message.Body.Length > long.Parse(match.Groups["size"].ValueSpan, CultureInfo.InvariantCulture);

    // A publish that races with the loss of its connection can throw InvalidOperationException or one of its subclasses.
    private static bool IsBrokerFailure(Exception exception) =>
        exception
            is RabbitMQClientException
                or IOException
                or TimeoutException
                or OperationCanceledException
                or InvalidOperationException;

    private static string Describe(Exception exception, RabbitMqChannel? connection) =>
        exception switch
        {
            PublishException => "a queue rejected the message and may be full",
            OperationInterruptedException { ShutdownReason.ReplyText: { Length: > 0 } text } => text,
            _ when exception.GetBaseException() is AuthenticationFailureException =>
                "authentication failed; check the user name and password",
            OperationCanceledException => connection?.BlockedReason ?? "the request timed out",
            _ => SinkConventions.CauseOf(exception),
        };

    [GeneratedRegex(
        "larger than configured max size (?<size>[0-9]+)",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex MaxSize();
}
