using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;

namespace BleepStore.Tests.Configuration;

/// <summary>An accepted key either takes effect or causes a warning.</summary>
public sealed class AcceptedKeyTests
{
    private const string Cluster =
        "metadata: {engine: raft}\ncluster: {secret: 0123456789abcdef0123456789abcdef, node_id: a, ";
    private const string DatabaseCluster =
        "metadata: {engine: postgres, postgres: {connection_string: 'host=hush'}}\n"
        + "cluster: {enabled: true, secret: 0123456789abcdef0123456789abcdef, node_id: a, advertise_addr: 'a:1', ";

    [Theory]
    [InlineData("server: {port: 1}\nqueue: {enabled: false}\ncluster: {enabled: false}", "")]
    [InlineData(
        "queue: {enabled: false, backend: redis, redis: {url: 'redis://:hush@a'}}",
        "queue.backend queue.redis.url"
    )]
    [InlineData(
        "queue: {enabled: true, backend: redis, redis: {stream_prefix: a, consumer_group: b, max_retries: 3, retry_delay_ms: 5}, kafka: {brokers: [a, b]}}",
        "queue.kafka.brokers queue.redis.consumer_group"
    )]
    [InlineData(
        "queue: {enabled: true, max_attempts: 9, retry_delay: 2s, redis: {max_retries: 3}}",
        "queue.max_attempts"
    )]
    [InlineData(
        "queue: {enabled: true, backend: rabbitmq, rabbitmq: {exchange_type: direct, queue_prefix: a, queue: b, durable: true, prefetch_count: 1}}",
        "queue.rabbitmq.prefetch_count queue.rabbitmq.queue"
    )]
    [InlineData(
        "queue: {enabled: true, backend: kafka, kafka: {acks: all, partitions: 3, replication_factor: 1, password: hush}}",
        "queue.kafka.password"
    )]
    [InlineData(
        "cluster: {enabled: false, node_id: a, peers: [{id: b, addr: 'b:1'}]}",
        "cluster.node_id cluster.peers"
    )]
    [InlineData(
        Cluster + "advertise_addr: 'a:1', snapshot_interval: 1, bind_port: 2}",
        "cluster.bind_port cluster.snapshot_interval"
    )]
    [InlineData(
        DatabaseCluster + "discovery: dns, dns: {name: a, machines: 16}, consistency: local}",
        "cluster.consistency"
    )]
    [InlineData(
        "metadata: {engine: sqlite, postgres: {connection_string: hush}, raft: {node_id: a}}",
        "metadata.postgres.connection_string metadata.raft.node_id"
    )]
    [InlineData(
        "storage: {backend: local, aws: {bucket: a}, memory: {persistence: snapshot}}",
        "storage.aws.bucket storage.memory.persistence"
    )]
    [InlineData("storage: {backend: memory, memory: {snapshot_path: a}}", "storage.memory.snapshot_path")]
    [InlineData(
        "storage: {backend: memory, memory: {persistence: snapshot, snapshot_path: a, snapshot_interval_seconds: 1}}",
        "storage.memory.snapshot_interval_seconds"
    )]
    [InlineData(
        "observability: {metrics: false, metrics_public: true}\nlifecycle: {enabled: false, day: 1s}",
        "lifecycle.day observability.metrics_public"
    )]
    [InlineData(
        "storage: {tiers: [{name: cold, backend: gcp, gcp: {bucket: a, project: hush}}]}",
        "storage.tiers.0.gcp.project"
    )]
    [InlineData("backup: {keep: 3, rate: 10MiB}", "backup.keep backup.rate")]
    [InlineData("backup: {target: /hush, keep: 3, rate: 10MiB}", "backup.keep backup.rate")]
    [InlineData("backup: {target: /hush, interval: 0s, keep: 0, use_managed_identity: true}", "")]
    [InlineData("backup: {target: /hush, interval: 1d, keep: 3, rate: 10MiB}", "")]
    public void Each_key_without_an_effect_gets_one_warning_without_its_value(string yaml, string keys)
    {
        var warnings = Load(yaml).KeyWarnings;

        string.Join(' ', warnings.Select(warning => warning.Split(' ')[0])).ShouldBe(keys);
        warnings.ShouldAllBe(warning =>
            warning.Contains("has no effect, because", StringComparison.Ordinal)
            && !warning.Contains("hush", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("kafka", "acks: 1")]
    [InlineData("kafka", "acks: '0'")]
    [InlineData("rabbitmq", "durable: false")]
    public void A_setting_that_can_lose_events_gets_a_warning(string kind, string setting) =>
        Load($"queue: {{enabled: true, backend: {kind}, {kind}: {{{setting}}}}}")
            .KeyWarnings.ShouldHaveSingleItem()
            .ShouldMatch("lose events|events are lost");

    [Theory]
    [InlineData("['a:1', 'b:2']", null, "a:1,b:2")]
    [InlineData("'a:1,b:2'", null, "a:1,b:2")]
    [InlineData("['a:1', 'b:2']", "c:3", "c:3")]
    public void Kafka_brokers_are_a_list_or_a_string(string brokers, string? variable, string expected) =>
        Load(
            $"queue: {{enabled: true, backend: kafka, kafka: {{brokers: {brokers}}}}}",
            variable is null ? [] : new() { ["BLEEPSTORE__QUEUE__KAFKA__BROKERS"] = variable }
        )
            .Effective.Single(setting => setting.Key == "queue.kafka.brokers")
            .Value.ShouldBe(expected);

    [Theory]
    [InlineData("bind_addr: '127.0.0.3:7000', peers: [{id: b, addr: '127.0.0.2:7000'}]}", "127.0.0.3:7000")]
    [InlineData("bind_addr: '0.0.0.0:7000', peers: [{id: b, addr: '127.0.0.1:7010'}]}", "127.0.0.1:7000")]
    [InlineData(
        "bind_port: 7000, peers: [{id: b, addr: 'b.store:7000'}, {id: c, addr: 'c.store:7000'}]}",
        "a.store:7000"
    )]
    [InlineData("advertise_addr: 'x:1', peers: [{id: b, addr: 'b:7000'}]}", "x:1")]
    public void The_raft_engine_enables_a_cluster_whose_peers_may_omit_the_node(string settings, string address)
    {
        var cluster = Load(Cluster + settings).Cluster.ShouldNotBeNull();

        $"{cluster.Self.Host}:{cluster.Self.Port}".ShouldBe(address);
        cluster.Others[0].Id.ShouldBe("b");
    }

    [Theory]
    [InlineData("enabled: false, advertise_addr: 'a:1'}", "conflicts with metadata.engine = raft")]
    [InlineData("bind_addr: '127.0.0.1:7000', peers: [{id: b, addr: '127.0.0.1:7000'}]}", "cluster.advertise_addr")]
    [InlineData("peers: [{id: b, addr: 'other.example:7000'}]}", "cluster.advertise_addr")]
    public void An_ambiguous_cluster_is_rejected(string settings, string error) =>
        Should.Throw<ConfigurationException>(() => Load(Cluster + settings)).Message.ShouldContain(error);

    [Fact]
    public void A_database_cluster_keeps_deleted_data_for_an_hour_and_takes_neither_etcd_nor_cloud_storage()
    {
        Load(DatabaseCluster + "}").Deletion.GracePeriod.ShouldBe(TimeSpan.FromHours(1));
        Load(Cluster + "advertise_addr: 'a:1'}").Deletion.GracePeriod.ShouldBe(TimeSpan.Zero);
        Should
            .Throw<ConfigurationException>(() => Load(DatabaseCluster + "etcd: {endpoints: ['http://a:1']}}"))
            .Message.ShouldContain("uses no etcd");
        Should
            .Throw<CommandException>(() =>
                StoreRequirements.Check(Load(DatabaseCluster + "}\nstorage: {backend: aws, aws: {bucket: a}}"))
            )
            .Message.ShouldContain("storage.backend must be local");
    }

    private static BleepStoreOptions Load(string yaml, Dictionary<string, string>? environment = null)
    {
        using var file = new TemporaryFile(yaml);
        return ConfigurationLoader.Load(file.Path, environment ?? [], new Dictionary<string, SourcedValue>());
    }
}
