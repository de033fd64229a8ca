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
}
