using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace BleepStore.Events.Kafka;

/// <summary>
/// Publishes events to Kafka and waits for the acknowledgment that the <c>acks</c> setting selects. The Kafka message key is the event's
/// subject: its bucket and object key.
/// </summary>
internal sealed class KafkaSink : IConnectedSink
{
    private const int BrokerDefault = -1;

    private readonly BrokerConnection<KafkaProducer> _connection;
    private readonly string _broker;
    private readonly string _topic;
    private readonly string? _topicPrefix;
    private readonly int _partitions;
    private readonly short _replicationFactor;

    static KafkaSink() => NativeLibraries.Register();

    public KafkaSink(SinkSettings settings)
    {
        _broker = "Kafka at " + settings.Get("brokers");
        _topic = settings.Get("topic");
        _topicPrefix = settings["topic_prefix"];
        _partitions = (int)(settings.GetNumber("partitions") ?? BrokerDefault);
        _replicationFactor = (short)(settings.GetNumber("replication_factor") ?? BrokerDefault);
        var config = KafkaProperties.Build(settings);
        _connection = new BrokerConnection<KafkaProducer>(
            _ => Task.FromResult(new KafkaProducer(config, new SinkTls(settings))),
            _ => true,
            e => SinkConventions.Unavailable(_broker, SinkConventions.CauseOf(e), e)
        );
    }

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        var topic = TopicOf(message);
        EventTracing.SetDestination("kafka", topic);
        KafkaProducer? producer = null;
        try
        {
            producer = await _connection.GetAsync(cancellationToken);
            if (_partitions != BrokerDefault || _replicationFactor != BrokerDefault)
            {
                await producer.EnsureTopicAsync(
                    new TopicSpecification
                    {
                        Name = topic,
                        NumPartitions = _partitions,
                        ReplicationFactor = _replicationFactor,
                    },
                    cancellationToken
                );
            }

            await producer.ProduceAsync(topic, ToMessage(message), cancellationToken);
        }
        catch (ProduceException<string, byte[]> e) when (IsMessageSpecific(e.Error.Code))
        {
            producer?.ForgetTopic(topic);
            throw SinkConventions.Rejected(_broker, KafkaReason.Describe(e.Error, topic), e);
        }
        catch (Exception e) when (e is KafkaException or TimeoutException or ObjectDisposedException)
        {
            producer?.ForgetTopic(topic);
            var error = (e as KafkaException)?.Error;
            var isTimeout =
                error is { Code: ErrorCode.Local_MsgTimedOut or ErrorCode.Local_TimedOut or ErrorCode.Local_Transport };
            if (producer is not null && (!isTimeout || producer.HasOutdatedCertificates()))
            {
                // After an error, the idempotent producer's sequence number may be permanently wrong:
                // https://github.com/confluentinc/confluent-kafka-dotnet/issues/2519
                _connection.Discard(producer);
            }

            var cause =
                error is null || isTimeout
                    ? producer?.LastError?.Reason ?? SinkConventions.CauseOf(e)
                    : KafkaReason.Describe(error, topic);
            throw SinkConventions.Unavailable(_broker, KafkaReason.WithoutTiming(cause), e);
        }
    }

    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken)
    {
        try
        {
            await (await _connection.GetAsync(cancellationToken)).PingAsync(cancellationToken);
            return true;
        }
        catch (KafkaException)
        {
            return false;
        }
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private string TopicOf(EventMessage message) =>
        _topicPrefix is null ? _topic : _topicPrefix + SinkConventions.RouteOf(message);

    private static Message<string, byte[]> ToMessage(EventMessage message) =>
        new()
        {
            Key = message.Subject,
            Value = message.Body.ToArray(),

            // Retention and age limits apply to this time, so an old event must not carry its own.
            Timestamp = Timestamp.Default,
            Headers =
            [
                new Header("id", Encoding.UTF8.GetBytes(message.Id)),
                new Header("type", Encoding.UTF8.GetBytes(message.Type)),
                new Header("content-type", Encoding.UTF8.GetBytes(message.ContentType)),
                .. message.TraceHeaders.Select(header => new Header(header.Name, Encoding.UTF8.GetBytes(header.Value))),
            ],
        };

    // When topic_prefix is set, each event type has its own topic. A missing or unauthorized topic then affects only some messages.
    private bool IsMessageSpecific(ErrorCode code) =>
        code switch
        {
            ErrorCode.MsgSizeTooLarge
            or ErrorCode.RecordListTooLarge
            or ErrorCode.InvalidMsg
            or ErrorCode.InvalidRecord => true,
            ErrorCode.UnknownTopicOrPart
            or ErrorCode.Local_UnknownTopic
            or ErrorCode.TopicException
            or ErrorCode.TopicAuthorizationFailed => _topicPrefix is not null,
            _ => false,
        };
}
