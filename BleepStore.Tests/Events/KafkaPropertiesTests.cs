using BleepStore.Events;
using BleepStore.Events.Kafka;
using Confluent.Kafka;

namespace BleepStore.Tests.Events;

/// <summary>The producer's defaults suit the broker.</summary>
public sealed class KafkaPropertiesTests
{
    [Theory]
    [InlineData("kafka.example.com:9093", "app", CompressionType.Lz4)]
    [InlineData("example.servicebus.windows.net:9093", "app", CompressionType.None)]
    [InlineData("hub.example.com:9093", "$ConnectionString", CompressionType.None)]
    public void Only_Event_Hubs_gets_no_compression(string brokers, string user, CompressionType expected)
    {
        var settings = new Dictionary<string, string> { ["brokers"] = brokers, ["username"] = user };
        KafkaProperties.Build(new SinkSettings(settings)).CompressionType.ShouldBe(expected);
    }

    [Theory]
    [InlineData("kafka.example.com:9093", null, null)]
    [InlineData("example.servicebus.windows.net:9093", null, 30_000)]
    [InlineData("example.servicebus.windows.net:9093", "7000", 7000)]
    public void Only_Event_Hubs_gets_long_timeouts_by_default(string brokers, string? property, int? expected)
    {
        var settings = new Dictionary<string, string> { ["brokers"] = brokers };
        if (property is not null)
        {
            settings["properties.message.timeout.ms"] = property;
            settings["properties.request.timeout.ms"] = property;
        }

        var config = KafkaProperties.Build(new SinkSettings(settings));

        config.MessageTimeoutMs.ShouldBe(expected ?? (int)SinkConventions.RequestTimeout.TotalMilliseconds);
        config.RequestTimeoutMs.ShouldBe(config.MessageTimeoutMs);
    }

    [Theory]
    [InlineData("sasl.mechanism", "GSSAPI", true)]
    [InlineData("security.protocol", "sasl_plaintext", true)]
    [InlineData("sasl.mechanism", "OAUTHBEARER", false)]
    public void Kerberos_is_rejected_at_startup(string name, string value, bool isRejected)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only the librdkafka for Linux lacks Kerberos.");
        var settings = new Dictionary<string, string> { ["brokers"] = "127.0.0.1:1", ["properties." + name] = value };

        var error = KafkaProperties.Validate(new SinkSettings(settings));

        (error?.Reason.Contains("Kerberos", StringComparison.Ordinal)).ShouldBe(isRejected ? true : null);
    }

    [Theory]
    [InlineData("ca_file", "target.pem")]
    [InlineData("properties.https.ca.location", "own.pem")]
    [InlineData("topic", null)]
    public void The_token_endpoint_is_verified_with_the_configured_CAs_or_else_those_of_the_system(
        string name,
        string? file
    )
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems have no bundle.");
        NativeLibraries.Register();
        var settings = new SinkSettings(
            new Dictionary<string, string>
            {
                ["brokers"] = "127.0.0.1:1",
                ["properties.sasl.oauthbearer.token.endpoint.url"] = "https://127.0.0.1:1/token",
                [name] = file ?? "unused",
            }
        );
        var config = KafkaProperties.Build(settings);

        KafkaTokenTrust.Apply(config, new SinkTls(settings));

        config.Get("https.ca.location").ShouldStartWith(file ?? "/etc/");
    }
}
