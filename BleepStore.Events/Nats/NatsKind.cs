namespace BleepStore.Events.Nats;

/// <summary>Defines the sink settings for NATS JetStream.</summary>
internal static class NatsKind
{
    private const long MaxAgeMs = 36_500 * TimeSpan.MillisecondsPerDay;

    public static readonly SinkKind Kind = new(
        "nats",
        [
            new(
                "url",
                "nats://127.0.0.1:4222",
                "a comma-separated list of nats://[USER:PASSWORD@]HOST[:PORT] or tls://… URLs",
                text => text.Split(',').All(IsUrl)
            )
            {
                IsSecret = true,
                DestinationOf = SinkConventions.WithoutUserInfo,
            },
            SinkValues.ExistingFile("credentials_file"),
            SinkValues.Topic("subject_prefix", "bleepstore"),
            SinkValues.Topic("stream", "bleepstore"),
            SinkValues.Number("replicas", null, 1, 5),
            SinkValues.Number("max_age", null, 1000, MaxAgeMs) with
            {
                Format = SinkSettingFormat.Duration,
                Allowed = "a duration from 1s to 36500d",
            },
            SinkValues.Number("max_bytes", null, 1, long.MaxValue) with
            {
                Format = SinkSettingFormat.Size,
                Allowed = "a positive size such as 10GiB",
            },
            SinkValues.Number("max_messages", null, 1, long.MaxValue),
            new("discard", null, "old or new", text => text is "old" or "new"),
            .. SinkValues.Tls(),
        ],
        settings => new NatsSink(settings)
    )
    {
        Validate = settings =>
            new SinkTls(settings).Validate(
                settings.Get("url").Split(',').All(url => new Uri(url).Scheme == "tls"),
                "tls:// URLs"
            ),
    };

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text.Trim(), UriKind.Absolute, out var url)
        && url.Scheme is "nats" or "tls"
        && url.Host.Length > 0;
}
