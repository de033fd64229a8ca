namespace BleepStore.Events.Nats;

/// <summary>Defines the sink settings for NATS JetStream.</summary>
internal static class NatsKind
{
    public static readonly SinkKind Kind = new(
        "nats",
        [
            new("url", "nats://127.0.0.1:4222", "a comma-separated list of nats://[USER:PASSWORD@]HOST[:PORT] or tls://… URLs", text => text.Split(',').All(IsUrl)) { IsSecret = true },
            new("credentials_file", null, "the path of an existing file", File.Exists),
            SinkValues.Topic("subject_prefix", "bleepstore"),
            SinkValues.Topic("stream", "bleepstore"),
        ],
        settings => new NatsSink(settings));

    private static bool IsUrl(string text) => Uri.TryCreate(text.Trim(), UriKind.Absolute, out var url) && url.Scheme is "nats" or "tls" && url.Host.Length > 0;
}
