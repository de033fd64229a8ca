namespace BleepStore.Events.RabbitMq;

/// <summary>Defines the sink settings for RabbitMQ and other AMQP 0-9-1 brokers.</summary>
internal static class RabbitMqKind
{
    public static readonly SinkKind Kind = new(
        "rabbitmq",
        [
            new(
                "url",
                "amqp://guest:guest@127.0.0.1:5672",
                "a comma-separated list of amqp://[USER:PASSWORD@]HOST[:PORT][/VIRTUAL-HOST] URLs, or of amqps:// URLs for TLS",
                IsUrlList
            )
            {
                IsSecret = true,
                DestinationOf = SinkConventions.WithoutUserInfo,
            },
            SinkValues.Text("exchange", "bleepstore"),
            new("exchange_type", "topic", "topic, direct or fanout", text => text is "topic" or "direct" or "fanout"),
            SinkValues.Text("queue", "bleepstore-events"),
            SinkValues.Topic("queue_prefix", null),
            SinkValues.Flag("durable", "true"),
            .. SinkValues.Tls(),
        ],
        settings => new RabbitMqSink(settings)
    )
    {
        Validate = settings =>
            new SinkTls(settings).Validate(
                new Uri(RabbitMqHosts.Split(settings.Get("url"))[0]).Scheme == "amqps",
                "an amqps:// URL"
            ),
        FindWarnings = FindWarnings,
    };

    private static IEnumerable<SinkSettingWarning> FindWarnings(SinkSettings settings)
    {
        if (settings["queue_prefix"] is not null)
        {
            yield return new("queue", "has no effect, because queue_prefix is set.");
        }

        if (!settings.IsEnabled("durable"))
        {
            yield return new("durable", "is false, so unconsumed events are lost when the broker restarts.");
        }
    }

    // Require the same scheme in all URLs. Otherwise, a failover from an amqps:// host to an amqp:// host would silently turn off
    // encryption.
    private static bool IsUrlList(string text) =>
        RabbitMqHosts.Split(text) is var urls
        && urls.All(IsUrl)
        && urls.All(url => new Uri(url).Scheme == new Uri(urls[0]).Scheme);

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url.Scheme is "amqp" or "amqps"
        && url.Host.Length > 0
        && url.Segments.Length <= 2;
}
