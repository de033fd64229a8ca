using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace BleepStore.Events.Kafka;

/// <summary>Wraps the Kafka client's producer, which handles connections, retries and message timeouts.</summary>
internal sealed class KafkaProducer : IAsyncDisposable
{
    private readonly IProducer<string, byte[]> _producer;
    private readonly TimeSpan _timeout;
    private readonly SinkTls _tls;
    private readonly string? _tlsFingerprint;
    private readonly OncePerKey _createdTopics = new();
    private readonly Lazy<IAdminClient> _admin;

    public KafkaProducer(ProducerConfig config, SinkTls tls)
    {
        KafkaTokenTrust.Apply(config, tls);
        _tls = tls;
        _tlsFingerprint = tls.ReadFingerprint();
        _timeout =
            TimeSpan.FromMilliseconds(config.MessageTimeoutMs.GetValueOrDefault()) + SinkConventions.RequestTimeout;
        _producer = new ProducerBuilder<string, byte[]>(config)
            .SetLogHandler((_, _) => { })
            .SetErrorHandler(
                (_, error) => LastError = error.Code == ErrorCode.Local_AllBrokersDown ? LastError ?? error : error
            )
            .Build();
        _admin = new(() => new DependentAdminClientBuilder(_producer.Handle).Build());
    }

    /// <summary>The most recent error reported by the client.</summary>
    public Error? LastError { get; private set; }

    public bool HasOutdatedCertificates() => _tls.ReadFingerprint() != _tlsFingerprint;

    public Task<DeliveryResult<string, byte[]>> ProduceAsync(
        string topic,
        Message<string, byte[]> message,
        CancellationToken cancellationToken
    ) => _producer.ProduceAsync(topic, message, cancellationToken).WaitAsync(_timeout, cancellationToken);

    /// <summary>Creates a topic unless it exists. Contacts the broker only once for each topic.</summary>
    public Task EnsureTopicAsync(TopicSpecification topic, CancellationToken cancellationToken) =>
        _createdTopics.RunAsync(topic.Name, () => CreateTopicAsync(topic)).WaitAsync(cancellationToken);

    /// <summary>Makes <see cref="EnsureTopicAsync"/> contact the broker again, in case the topic was deleted.</summary>
    public void ForgetTopic(string name) => _createdTopics.Reset(name);

    /// <summary>Completes when a broker has responded.</summary>
    public Task PingAsync(CancellationToken cancellationToken) => ListTopicsAsync().WaitAsync(cancellationToken);

    // Flush first, because pending deliveries would never complete after disposal.
    public async ValueTask DisposeAsync() =>
        await Task.Run(() =>
        {
            _producer.Flush(SinkConventions.RequestTimeout);
            if (_admin.IsValueCreated)
            {
                _admin.Value.Dispose();
            }

            _producer.Dispose();
        });

    // Ask for all topics, because asking for one by name can make the broker create it with default settings. The call blocks its thread.
    private Task<List<TopicMetadata>> ListTopicsAsync() =>
        Task.Factory.StartNew(
            () => _admin.Value.GetMetadata(SinkConventions.RequestTimeout).Topics,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private async Task CreateTopicAsync(TopicSpecification topic)
    {
        if ((await ListTopicsAsync()).Exists(existing => existing.Topic == topic.Name))
        {
            return;
        }

        try
        {
            var options = new CreateTopicsOptions
            {
                RequestTimeout = SinkConventions.RequestTimeout,
                OperationTimeout = SinkConventions.RequestTimeout,
            };
            await _admin.Value.CreateTopicsAsync([topic], options).WaitAsync(_timeout);
        }
        catch (KafkaException e)
        {
            var error = (e as CreateTopicsException)?.Results[0].Error ?? e.Error;

            // If clients cannot create topics here, the broker may still create them itself. Otherwise, publishing reports the missing topic.
            var hasNoController =
                error.Code == ErrorCode.Local_TimedOut
                && error.Reason.Contains("waiting for controller", StringComparison.Ordinal);
            if (
                !hasNoController
                && error.Code
                    is not (
                        ErrorCode.TopicAlreadyExists
                        or ErrorCode.TopicAuthorizationFailed
                        or ErrorCode.ClusterAuthorizationFailed
                        or ErrorCode.Local_UnsupportedFeature
                    )
            )
            {
                throw new KafkaException(
                    new Error(error.Code, $"failed to create the topic {topic.Name}: {error.Reason}"),
                    e
                );
            }
        }
    }
}
