namespace BleepStore.Events.Redis;

/// <summary>Defines the sink settings for Redis, Valkey and compatible servers.</summary>
internal static class RedisKind
{
    public static readonly SinkKind Kind = new(
        "redis",
        [
            new(
                "url",
                "redis://127.0.0.1:6379",
                "redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], rediss:// for TLS, or HOST:PORT,OPTION=VALUE,…",
                text => RedisAddress.IsValid(text)
            )
            {
                IsSecret = true,
                DestinationOf = text => RedisAddress.WithoutCredentials(text),
            },
            SinkValues.Text("stream_prefix", "bleepstore"),
            SinkValues.Number("max_length", null, 1, int.MaxValue),
            SinkValues.Number("replicas", "0", 0, 100),
            .. SinkValues.Tls(),
        ],
        settings => new RedisSink(settings)
    )
    {
        Validate = settings =>
            new SinkTls(settings).Validate(RedisAddress.Parse(settings.Get("url")).Ssl, "a rediss:// URL or ssl=true"),
    };
}
