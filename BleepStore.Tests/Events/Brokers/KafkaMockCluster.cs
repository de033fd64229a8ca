using System.Runtime.InteropServices;
using System.Text;
using BleepStore.Events.Kafka;
using Confluent.Kafka;

namespace BleepStore.Tests.Events.Brokers;

/// <summary>
/// The in-process mock cluster of librdkafka, used because Debian has no Kafka package. It speaks the Kafka protocol over real sockets and stores data in
/// memory. A kill closes all connections. A librdkafka consumer reads the events.
/// </summary>
internal sealed partial class KafkaMockCluster : IBroker
{
    private const int Brokers = 3;
    private const int Producer = 0;
    private const short ProduceRequest = 0;

    private readonly nint _client;
    private readonly nint _cluster;

    static KafkaMockCluster() =>
        NativeLibrary.SetDllImportResolver(typeof(KafkaMockCluster).Assembly, NativeLibraries.Load);

    public KafkaMockCluster()
    {
        var error = new byte[512];
        var configuration = rd_kafka_conf_new();
        _ = rd_kafka_conf_set(configuration, "log_level", "0", error, (nuint)error.Length);
        _client = rd_kafka_new(Producer, configuration, error, (nuint)error.Length);
        if (_client == 0)
            throw new InvalidOperationException(Encoding.UTF8.GetString(error).TrimEnd('\0'));
        _cluster = rd_kafka_mock_cluster_new(_client, Brokers);
    }

    public string Addresses => Marshal.PtrToStringUTF8(rd_kafka_mock_cluster_bootstraps(_cluster))!;

    /// <summary>The timestamp of the record that was read last.</summary>
    public DateTime LastReadTime { get; private set; }

    public IReadOnlyDictionary<string, string> SettingsFor(string name) =>
        new Dictionary<string, string> { ["brokers"] = Addresses, ["topic"] = name };

    public Task<IReadOnlyList<ReceivedEvent>> ReadAsync(string name, CancellationToken cancellationToken) =>
        Task.Run<IReadOnlyList<ReceivedEvent>>(() => Read(name), cancellationToken);

    /// <summary>Fails the next produce request with this error.</summary>
    public void RefuseNext(ErrorCode error) =>
        rd_kafka_mock_push_request_errors_array(_cluster, ProduceRequest, 1, [(int)error]);

    /// <summary>Fails requests for a topic with this error.</summary>
    public void Close(string topic, ErrorCode error) => rd_kafka_mock_topic_set_error(_cluster, topic, (int)error);

    public Task KillAsync()
    {
        for (var broker = 1; broker <= Brokers; broker++)
            _ = rd_kafka_mock_broker_set_down(_cluster, broker);
        return Task.CompletedTask;
    }

    public Task RestartAsync(CancellationToken cancellationToken)
    {
        for (var broker = 1; broker <= Brokers; broker++)
            _ = rd_kafka_mock_broker_set_up(_cluster, broker);
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        rd_kafka_mock_cluster_destroy(_cluster);
        rd_kafka_destroy(_client);
        return ValueTask.CompletedTask;
    }

    private List<ReceivedEvent> Read(string topic)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = Addresses,
            GroupId = topic,
            EnableAutoCommit = false,
            EnablePartitionEof = true,
        };
        using var consumer = new ConsumerBuilder<string, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        using var admin = new DependentAdminClientBuilder(consumer.Handle).Build();
        var partitions = admin.GetMetadata(topic, TestTimeout.Limit).Topics.Single().Partitions;
        consumer.Assign(
            partitions.Select(partition => new TopicPartitionOffset(topic, partition.PartitionId, Offset.Beginning))
        );
        var received = new List<ReceivedEvent>();
        for (var left = partitions.Count; left > 0; )
        {
            var result = consumer.Consume(TestTimeout.Limit) ?? throw new TimeoutException($"{topic} has no end.");
            if (result.IsPartitionEOF)
            {
                left--;
            }
            else
            {
                LastReadTime = result.Message.Timestamp.UtcDateTime;
                received.Add(
                    new ReceivedEvent(
                        Header(result, "id")!,
                        Header(result, "type")!,
                        Encoding.UTF8.GetString(result.Message.Value),
                        Header(result, "traceparent")
                    )
                );
            }
        }

        return received;
    }

    private static string? Header(ConsumeResult<string, byte[]> result, string name) =>
        result.Message.Headers.TryGetLastBytes(name, out var value) ? Encoding.UTF8.GetString(value) : null;

    [LibraryImport("librdkafka")]
    private static partial nint rd_kafka_conf_new();

    [LibraryImport("librdkafka", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int rd_kafka_conf_set(
        nint configuration,
        string name,
        string value,
        [Out] byte[] error,
        nuint size
    );

    [LibraryImport("librdkafka")]
    private static partial nint rd_kafka_new(int type, nint configuration, [Out] byte[] error, nuint size);

    [LibraryImport("librdkafka")]
    private static partial nint rd_kafka_mock_cluster_new(nint client, int brokers);

    [LibraryImport("librdkafka")]
    private static partial nint rd_kafka_mock_cluster_bootstraps(nint cluster);

    [LibraryImport("librdkafka")]
    private static partial int rd_kafka_mock_broker_set_down(nint cluster, int broker);

    [LibraryImport("librdkafka")]
    private static partial int rd_kafka_mock_broker_set_up(nint cluster, int broker);

    [LibraryImport("librdkafka")]
    private static partial void rd_kafka_mock_push_request_errors_array(
        nint cluster,
        short request,
        nuint count,
        int[] errors
    );

    [LibraryImport("librdkafka", StringMarshalling = StringMarshalling.Utf8)]
    private static partial void rd_kafka_mock_topic_set_error(nint cluster, string topic, int error);

    [LibraryImport("librdkafka")]
    private static partial void rd_kafka_mock_cluster_destroy(nint cluster);

    [LibraryImport("librdkafka")]
    private static partial void rd_kafka_destroy(nint client);
}
