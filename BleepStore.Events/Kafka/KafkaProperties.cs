using Confluent.Kafka;

namespace BleepStore.Events.Kafka;

/// <summary>Builds the librdkafka configuration (https://github.com/confluentinc/librdkafka/blob/master/CONFIGURATION.md).</summary>
internal static class KafkaProperties
{
    // Set high so that the broker, not the client, enforces the size limit.
    private const int MaxMessageBytes = 100_000_000;

    // Event Hubs applies a request timeout of at least 20 seconds itself. A client that gives up earlier sends duplicates.
    private const int EventHubsTimeoutMs = 30_000;

    /// <summary>
    /// Builds the producer configuration. Entries in the <c>properties</c> setting override the other sink settings, which override the
    /// defaults.
    /// </summary>
    public static ProducerConfig Build(SinkSettings settings)
    {
        var timeoutMs = (int)SinkConventions.RequestTimeout.TotalMilliseconds;
        var deliveryTimeoutMs = IsEventHubs(settings) ? EventHubsTimeoutMs : timeoutMs;
        var properties = Read(settings);
        var tls = new SinkTls(settings);
        var usesSasl = settings["username"] is not null || properties.ContainsKey("sasl.mechanism");
        var config = new ProducerConfig
        {
            BootstrapServers = settings.Get("brokers"),
            ClientId = "bleepstore",
            Acks = settings["acks"] switch
            {
                "0" => Acks.None,
                "1" => Acks.Leader,
                _ => Acks.All,
            },

            // Kafka supports idempotence only with acks=all.
            EnableIdempotence = KafkaKind.WaitsForAllReplicas(settings),
            CompressionType = IsEventHubs(settings) ? CompressionType.None : CompressionType.Lz4,
            MessageMaxBytes = MaxMessageBytes,
            MessageTimeoutMs = deliveryTimeoutMs,
            RequestTimeoutMs = deliveryTimeoutMs,
            ReconnectBackoffMaxMs = 1000,
            TopicMetadataPropagationMaxMs = timeoutMs / 2,
            SecurityProtocol = (usesSasl, settings.IsEnabled("tls")) switch
            {
                (true, true) => SecurityProtocol.SaslSsl,
                (true, false) => SecurityProtocol.SaslPlaintext,
                (false, true) => SecurityProtocol.Ssl,
                (false, false) => SecurityProtocol.Plaintext,
            },

            // Before version 2.0, librdkafka did not verify the host name by default.
            SslEndpointIdentificationAlgorithm = SslEndpointIdentificationAlgorithm.Https,
            SslCaLocation = tls.CaFile,
            SslCertificateLocation = tls.CertificateFile,
            SslKeyLocation = tls.KeyFile,
        };
        if (settings["username"] is { } username)
        {
            config.SaslUsername = username;
            config.SaslPassword = settings["password"] ?? "";
            config.Set("sasl.mechanism", (settings["sasl_mechanism"] ?? "plain").ToUpperInvariant());
        }

        foreach (var (name, value) in properties)
        {
            config.Set(name, value);
        }

        return config;
    }

    public static SinkSettingError? Validate(SinkSettings settings)
    {
        var properties = Read(settings);
        foreach (var (name, value) in properties)
        {
            if (FindConflict(name, value, settings) is { } reason)
            {
                return new("properties", $"cannot set {name}: {reason}.");
            }
        }

        var config = Build(settings);
        return new SinkTls(settings).Validate(IsEncrypted(config.Get("security.protocol")), "tls: true")
            ?? (properties.Count > 0 ? ValidateWithClient(config) : null);
    }

    private static string? FindConflict(string name, string value, SinkSettings settings) =>
        name switch
        {
            "bootstrap.servers" => "use the brokers setting",
            "acks" when value is not ("all" or "-1") || !KafkaKind.WaitsForAllReplicas(settings) =>
                "use the acks setting to choose how many in-sync replicas must have an event",
            "message.timeout.ms" when !int.TryParse(value, out var timeoutMs) || timeoutMs <= 0 =>
                "it must be a positive number, so that an outage is detected",
            "security.protocol"
                when !Enum.TryParse<SecurityProtocol>(
                    value.Replace("_", "", StringComparison.Ordinal),
                    ignoreCase: true,
                    out _
                ) => "it must be plaintext, ssl, sasl_plaintext or sasl_ssl",
            "security.protocol" when settings.IsEnabled("tls") && !IsEncrypted(value) =>
                "the value contradicts tls: true",
            "transactional.id" => "events are not published in transactions",
            _ when name is "delivery.report.only.error" or "test.mock.num.brokers"
                    || name.StartsWith("dotnet.", StringComparison.Ordinal) =>
                "every event needs the broker's acknowledgment",
            _ => null,
        };

    private static SinkSettingError? ValidateWithClient(ProducerConfig config)
    {
        // Kerberos is librdkafka's default mechanism.
        var usesKerberos =
            config.Get("security.protocol").StartsWith("sasl", StringComparison.OrdinalIgnoreCase)
            && config.Get("sasl.mechanism") is null or "GSSAPI";

        // Clear the broker addresses and turn off SASL, so that the Kafka client validates the properties without connecting.
        config.BootstrapServers = null;
        config.SecurityProtocol = SecurityProtocol.Plaintext;
        if (FindClientError(config) is { } error)
        {
            return new("properties", $"must be valid librdkafka properties. {error}");
        }

        if (!usesKerberos)
        {
            return null;
        }

        // The client rejects a feature that it was built without.
        config.Set("builtin.features", "sasl_gssapi");
        return FindClientError(config) is null
            ? null
            : new(
                "properties",
                "cannot use Kerberos (GSSAPI), which this librdkafka lacks. Set username and password, or set sasl.mechanism to OAUTHBEARER."
            );
    }

    private static string? FindClientError(ProducerConfig config)
    {
        try
        {
            NativeLibraries.Register();
            using var producer = new ProducerBuilder<string, byte[]>(config).SetLogHandler((_, _) => { }).Build();
            return null;
        }
        catch (Exception e)
            when (e is InvalidOperationException or ArgumentException or KafkaException or DllNotFoundException)
        {
            return e.Message;
        }
    }

    // Azure Event Hubs rejects LZ4. Its host names differ between Azure's clouds only after "servicebus".
    private static bool IsEventHubs(SinkSettings settings) =>
        settings.Get("brokers").Contains(".servicebus.", StringComparison.OrdinalIgnoreCase)
        || settings["username"] == "$ConnectionString";

    private static bool IsEncrypted(string protocol) => protocol.EndsWith("ssl", StringComparison.OrdinalIgnoreCase);

    // Reads the user's properties and replaces each alias with the property's canonical name. Otherwise, a property that is set through an
    // alias would not override the default or be validated.
    private static Dictionary<string, string> Read(SinkSettings settings)
    {
        var properties = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in settings.GetMap("properties"))
        {
            var isTopicAlias =
                name.StartsWith("topic.", StringComparison.Ordinal)
                && !name.StartsWith("topic.metadata.", StringComparison.Ordinal)
                && name != "topic.blacklist";
            var canonical = (isTopicAlias ? name["topic.".Length..] : name) switch
            {
                "metadata.broker.list" => "bootstrap.servers",
                "request.required.acks" => "acks",
                "delivery.timeout.ms" => "message.timeout.ms",
                "compression.codec" => "compression.type",
                "sasl.mechanisms" => "sasl.mechanism",
                "log.level" => "log_level",
                var other => other,
            };
            properties[canonical] = value;
        }

        return properties;
    }
}
