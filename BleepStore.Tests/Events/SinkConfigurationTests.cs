using BleepStore.Configuration;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Tests.Events;

/// <summary>Sink settings are converted and validated at startup.</summary>
public sealed class SinkConfigurationTests
{
    [Theory]
    [InlineData("type: redis, ca_file: CA", "requires a rediss://")]
    [InlineData("type: rabbitmq, ca_file: CA", "requires an amqps://")]
    [InlineData("type: kafka, ca_file: CA", "requires tls: true")]
    [InlineData("type: nats, ca_file: CA", "requires tls://")]
    [InlineData("type: webhook, url: 'http://127.0.0.1', ca_file: CA", "requires an https://")]
    [InlineData("type: kafka, tls: true, ca_file: KEY", "must contain PEM certificates")]
    [InlineData("type: kafka, tls: true, key_file: KEY", "requires cert_file")]
    [InlineData("type: kafka, tls: true, cert_file: CA, key_file: KEY", "private key")]
    [InlineData("type: rabbitmq, url: 'amqps://ann:hush@127.0.0.1,amqp://127.0.0.1'", "comma-separated")]
    [InlineData("type: redis, url: 'redis:/:hush@127.0.0.1'", "must be redis://")]
    [InlineData("type: redis, url: 'ann:hush@127.0.0.1:6379'", "must be redis://")]
    [InlineData("type: redis, url: 'a:port,password=hush'", "must be redis://")]
    [InlineData("type: rabbitmq, url: 'amqp://ann:hush@a:port'", "comma-separated")]
    [InlineData("type: nats, url: 'nats://ann:hush@a:port'", "comma-separated")]
    [InlineData("type: nats, max_age: 7", "a duration")]
    [InlineData("type: nats, max_bytes: 0", "a positive size")]
    [InlineData("type: kafka, properties: {sasl.pasword: hush}", "sasl.pasword")]
    [InlineData("type: kafka, properties: {compression.type: rar}", "rar")]
    [InlineData("type: kafka, properties: {topic.request.required.acks: 0}", "in-sync replicas")]
    [InlineData("type: kafka, properties: {delivery.timeout.ms: 0}", "positive number")]
    [InlineData("type: kafka, tls: true, properties: {security.protocol: sasl_plaintext}", "contradicts")]
    [InlineData("type: kafka, acks: 2", "all, 1 or 0")]
    [InlineData("type: kafka, acks: 1, properties: {acks: all}", "use the acks setting")]
    [InlineData("type: kafka, brokers: [{host: a}]", "brokers")]
    [InlineData("type: kafka, partitions: 0", "a number from 1")]
    [InlineData("type: rabbitmq, exchange_type: headers", "topic, direct or fanout")]
    [InlineData("type: redis, retry_delay_ms: 1s", "a number from 0")]
    [InlineData("type: kafka, properties: hush", "is a section")]
    public void Unusable_settings_are_rejected_without_revealing_secrets(string target, string expected)
    {
        using var authority = new TestAuthority();
        using var directory = new TemporaryDirectory();
        var file = directory.Join("bleepstore.yaml");
        target = target
            .Replace(" CA", " " + authority.CaFile, StringComparison.Ordinal)
            .Replace(" KEY", " " + authority.ServerKeyFile, StringComparison.Ordinal);
        File.WriteAllText(file, "queue: {targets: [{name: a, " + target + "}]}");

        var error = Should.Throw<ConfigurationException>(() =>
            ConfigurationLoader.Load(file, new Dictionary<string, string>(), new Dictionary<string, SourcedValue>())
        );

        error.Message.ShouldContain(expected);
        error.Message.ShouldNotContain("hush");
    }

    [Fact]
    public void Only_Kafka_targets_get_a_batch_delete_as_one_message_per_key()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.Join("bleepstore.yaml");
        File.WriteAllText(file, "queue: {enabled: true, backend: kafka, targets: [{name: cache, type: redis}]}");

        var options = ConfigurationLoader.Load(
            file,
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue>()
        );

        options.Queue.PartitionedTargets.ShouldBe(["queue"]);
    }

    [Fact]
    public void Units_are_converted_and_environment_variables_override_properties()
    {
        var reader = new SettingReader(
            new ConfigurationBuilder()
                .AddInMemoryCollection([
                    new("nats:max_age", "1m"),
                    new("nats:max_bytes", "2KiB"),
                    new("kafka:properties:compression.type", "gzip"),
                ])
                .AddInMemoryCollection([new("kafka:properties:compression_type", "zstd")])
                .Build()
        );
        SinkSettings Read(string kind) =>
            SinkOptions.Read(reader, new Dictionary<string, string>(), EventSinks.Find(kind), kind).Settings;

        var (nats, kafka) = (Read("nats"), Read("kafka"));
        reader.RejectUnknown();

        reader.Errors.ShouldBeEmpty();
        (nats["max_age"], nats["max_bytes"], kafka["properties.compression.type"]).ShouldBe(("60000", "2048", "zstd"));
        reader.Effective.Single(setting => setting.Value == "zstd").IsSecret.ShouldBeTrue();
    }
}
