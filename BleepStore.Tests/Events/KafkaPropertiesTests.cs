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
}
