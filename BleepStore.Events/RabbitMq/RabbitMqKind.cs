namespace BleepStore.Events.RabbitMq;

/// <summary>Defines the sink settings for RabbitMQ and other AMQP 0-9-1 brokers.</summary>
internal static class RabbitMqKind
{
    /// <summary>The queue setting value that disables queue creation.</summary>
    public const string NoQueue = "none";

    public static readonly SinkKind Kind = new(
        "rabbitmq",
        [
            new("url", "amqp://guest:guest@127.0.0.1:5672", "amqp://[USER:PASSWORD@]HOST[:PORT][/VIRTUAL-HOST], or amqps:// for TLS", IsUrl) { IsSecret = true },
            SinkValues.Text("exchange", "bleepstore"),
            SinkValues.Text("queue", "bleepstore-events"),
        ],
        settings => new RabbitMqSink(settings));

    private static bool IsUrl(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "amqp" or "amqps" && url.Host.Length > 0;
}
