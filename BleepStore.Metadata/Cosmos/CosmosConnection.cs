using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>Creates the Cosmos DB client.</summary>
internal static class CosmosConnection
{
    // Enough for the concurrent requests of one commit and one batch of reads.
    private const int MaxConnections = 200;

    public static bool SkipsCertificateCheck(string connectionString) =>
        connectionString.Contains("DisableServerCertificateValidation=true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Creates a client without connecting.</summary>
    /// <param name="key">Replaces the key in the connection string.</param>
    public static CosmosClient CreateClient(CosmosOptions options, TimeSpan requestTimeout, CosmosKey? key = null)
    {
        // Prevent the SDK from querying the cloud instance metadata service.
        Environment.SetEnvironmentVariable("COSMOS_DISABLE_IMDS_ACCESS", "true");
        var isEmulator =
            options.Service.IsEmulator
            || (
                options.Credential is null
                    ? options.ConnectionString.Contains("AccountEndpoint=http://", StringComparison.OrdinalIgnoreCase)
                    : new Uri(options.ConnectionString).IsLoopback
            );
        // The SDK must not resend writes, but it can do so when endpoint discovery is on. A custom HTTP client with SendOnceHandler
        // prevents this. However, the SDK does not apply DisableServerCertificateValidation to a custom client. If the connection string
        // has that setting, use the default client and turn discovery off.
        var discoversEndpoints = !isEmulator && !SkipsCertificateCheck(options.ConnectionString);
        var settings = new CosmosClientOptions
        {
            ApplicationName = "BleepStore",
            ConnectionMode = options.Service.ConnectionMode switch
            {
                CosmosConnectionMode.Direct => ConnectionMode.Direct,
                CosmosConnectionMode.Gateway => ConnectionMode.Gateway,
                _ => isEmulator ? ConnectionMode.Gateway : ConnectionMode.Direct,
            },
            LimitToEndpoint = !discoversEndpoints,
            HttpClientFactory = discoversEndpoints ? CreateHttpClient : null,
            RequestTimeout = requestTimeout,
            MaxRetryAttemptsOnRateLimitedRequests = 0,
            CosmosClientTelemetryOptions = new CosmosClientTelemetryOptions
            {
                DisableSendingMetricsToService = true,
                DisableDistributedTracing = true,
            },
        };
        if (key is not null)
        {
            return new CosmosClient(key.Endpoint, key.Credential, settings);
        }

        return options.Credential is null
            ? new CosmosClient(options.ConnectionString, settings)
            : new CosmosClient(options.ConnectionString, options.Credential, settings);
    }

#pragma warning disable CA2000 // The client disposes its handlers.
    private static HttpClient CreateHttpClient() =>
        new(
            new SendOnceHandler(
                new BufferingHandler(
                    new SocketsHttpHandler
                    {
                        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
                        MaxConnectionsPerServer = MaxConnections,
                    },
                    streamsObjects: false
                )
            )
        );
#pragma warning restore CA2000
}
