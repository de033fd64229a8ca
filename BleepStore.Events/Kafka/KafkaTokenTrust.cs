using Confluent.Kafka;

namespace BleepStore.Events.Kafka;

/// <summary>Chooses the CA certificates for an OAuth token endpoint. By itself, the bundled librdkafka looks for them only where Red Hat has them.</summary>
internal static class KafkaTokenTrust
{
    private const string Location = "https.ca.location";

    // An earlier librdkafka rejects the property. It comes from the system, so it knows the system's certificates.
    private const int FirstVersionWithLocation = 0x020B0000;

    private static readonly string[] SystemBundles =
    [
        "/etc/ssl/certs/ca-certificates.crt",
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem",
    ];

    /// <summary>Adds the target's <c>ca_file</c> or else the system's bundle, unless the properties have their own. Loads librdkafka.</summary>
    public static void Apply(ProducerConfig config, SinkTls tls)
    {
        var hasOwn = config.Get(Location) is not null || config.Get("https.ca.pem") is not null;
        if (
            hasOwn
            || config.Get("sasl.oauthbearer.token.endpoint.url") is null
            || Library.Version < FirstVersionWithLocation
        )
        {
            return;
        }

        if ((tls.CaFile ?? FindSystemBundle()) is { } file)
        {
            config.Set(Location, file);
        }
    }

    private static string? FindSystemBundle() =>
        OperatingSystem.IsLinux() ? Array.Find(SystemBundles, File.Exists) : null;
}
