using Azure.Storage.Blobs;
using static BleepStore.AppHost.Services.EmulatorAccounts;

namespace BleepStore.AppHost.Services;

/// <summary>
/// Adds the containers that have no Aspire integration. Host ports are chosen before the containers start, because several containers must
/// advertise their host address to clients.
/// </summary>
internal static class Containers
{
    private const string AzuriteImage = "mcr.microsoft.com/azure-storage/azurite:3.38.0";
    private const string EtcdImage = "quay.io/coreos/etcd:v3.5.36";
    private const string KafkaImage = "docker.io/apache/kafka:4.1.0";

    // Release EN20261019 is reported to reject a duplicate item with 500 instead of the 409 that conditional writes need.
    private const string CosmosImage = "mcr.microsoft.com/cosmosdb/linux/azure-cosmos-emulator:vnext-EN20261123";

    // Only this repository has an arm64 build. It deletes a numbered tag after a year, so the version cannot be pinned.
    private const string FirestoreImage = "gcr.io/google.com/cloudsdktool/google-cloud-cli:emulators";

    // Release 1.52 truncates a listing without returning a page token, so the server would see only the first page of blobs.
    private const string FakeGcsImage = "docker.io/fsouza/fake-gcs-server:1.54.0";

    // Later releases require a LocalStack account.
    private const string LocalStackImage = "docker.io/localstack/localstack:4.14.0";

    public static IResourceBuilder<ServiceContainer> AddKafka(this IDistributedApplicationBuilder builder, string name)
    {
        var port = LoopbackPort.Allocate();
        var address = $"127.0.0.1:{port}";
        return builder
            .AddResource(new ServiceContainer(name, address))
            .WithImage(KafkaImage)
            .WithLoopbackEndpoint("tcp", port, 9092)
            .WithEnvironment("KAFKA_NODE_ID", "1")
            .WithEnvironment("KAFKA_PROCESS_ROLES", "broker,controller")
            .WithEnvironment("KAFKA_LISTENERS", "CLIENT://:9092,CONTROLLER://localhost:9093,BROKER://localhost:9094")
            .WithEnvironment("KAFKA_ADVERTISED_LISTENERS", $"CLIENT://{address},BROKER://localhost:9094")
            .WithEnvironment(
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT"
            )
            .WithEnvironment("KAFKA_INTER_BROKER_LISTENER_NAME", "BROKER")
            .WithEnvironment("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER")
            .WithEnvironment("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:9093")
            .WithEnvironment("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1")
            .WithHealthProbe(cancellationToken => HealthProbes.QueryKafkaAsync(port, cancellationToken));
    }

    /// <summary>Adds one container and one volume per member. Members reach each other by resource name on the container network.</summary>
    public static IReadOnlyList<IResourceBuilder<ServiceContainer>> AddEtcdCluster(
        this IDistributedApplicationBuilder builder,
        string volumePrefix,
        params string[] names
    ) => Array.ConvertAll(names, name =>
        {
            var port = LoopbackPort.Allocate();
            return builder
                .AddResource(new ServiceContainer(name, Url(port)))
                .WithImage(EtcdImage)
                .WithLoopbackEndpoint("http", port, 2379)
                .WithVolume($"{volumePrefix}-{name}", "/data")
                .WithArgs("etcd", "--name", name, "--data-dir", "/data/etcd", "--max-request-bytes", "16777216")
                .WithArgs("--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", Url(port))
                .WithArgs(
                    "--listen-peer-urls",
                    "http://0.0.0.0:2380",
                    "--initial-advertise-peer-urls",
                    $"http://{name}:2380"
                )
                .WithArgs(
                    "--initial-cluster",
                    string.Join(',', names.Select(member => $"{member}=http://{member}:2380"))
                )
                // etcd would log three lines for each of the cluster's frequent compactions, and Aspire shows them as errors.
                .WithArgs("--log-level", "warn")
                .WithHttpHealthCheck("/health");
        });

    public static IResourceBuilder<ServiceContainer> AddLocalStackDynamoDb(
        this IDistributedApplicationBuilder builder,
        string name
    ) => builder.AddLocalStack(name, "dynamodb", endpointName: "http");

    public static IResourceBuilder<ServiceContainer> AddLocalStackS3(
        this IDistributedApplicationBuilder builder,
        string name
    ) =>
        builder
            .AddLocalStack(name, "s3", endpointName: "s3")
            .OnResourceReady(
                async (s3, _, cancellationToken) =>
                {
                    using var http = new HttpClient();
                    using var response = await http.PutAsync(
                        new Uri($"{s3.GetEndpoint("s3").Url}/{Bucket}"),
                        content: null,
                        cancellationToken
                    );
                    response.EnsureSuccessStatusCode();
                }
            );

    public static IResourceBuilder<ServiceContainer> AddCosmosEmulator(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceContainer(name, CosmosConnectionString(port)))
            .WithImage(CosmosImage)
            .WithLoopbackEndpoint("http", port, 8081)
            .WithLoopbackEndpoint("ready", LoopbackPort.Allocate(), 8080)
            .WithEnvironment("PROTOCOL", "http")
            .WithEnvironment("ENABLE_TELEMETRY", "false")
            .WithHttpHealthCheck("/ready", endpointName: "ready");
    }

    public static IResourceBuilder<ServiceContainer> AddAzurite(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceContainer(name, AzuriteConnectionString(port)))
            .WithImage(AzuriteImage)
            .WithLoopbackEndpoint("http", port, 10000)
            .WithArgs("azurite-blob", "--blobHost", "0.0.0.0")
            .WithAzuriteDefaults(port);
    }

    /// <summary>
    /// Configures an Azurite container or process, and creates the Blob Storage container for object data before dependent resources start.
    /// </summary>
    public static IResourceBuilder<T> WithAzuriteDefaults<T>(this IResourceBuilder<T> azurite, int port)
        where T : IResourceWithArgs
    {
        var client = new BlobServiceClient(
            AzuriteConnectionString(port),
            new BlobClientOptions { Retry = { MaxRetries = 0 } }
        );
        return azurite
            .WithArgs("--inMemoryPersistence", "--silent", "--skipApiVersionCheck", "--disableTelemetry")
            .WithHealthProbe(client.GetAccountInfoAsync)
            .OnResourceReady(
                (_, _, cancellationToken) =>
                    client.GetBlobContainerClient(Bucket).CreateIfNotExistsAsync(cancellationToken: cancellationToken)
            );
    }

    public static IResourceBuilder<ServiceContainer> AddFirestoreEmulator(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceContainer(name, Address(port)))
            .WithImage(FirestoreImage)
            .WithLoopbackEndpoint("http", port, 8080)
            .WithArgs("gcloud", "emulators", "firestore", "start", "--host-port=0.0.0.0:8080")
            .WithEnvironment("CLOUDSDK_CORE_CHECK_GCE_METADATA", "false")
            .WithHttpHealthCheck("/");
    }

    public static IResourceBuilder<ServiceContainer> AddFakeGcsServer(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceContainer(name, Url(port)))
            .WithImage(FakeGcsImage)
            .WithLoopbackEndpoint("http", port, 4443)
            .WithArgs(
                "-scheme",
                "http",
                "-port",
                "4443",
                "-backend",
                "memory",
                "-external-url",
                Url(port),
                "-public-host",
                Address(port)
            )
            .WithHttpHealthCheck("/_internal/healthcheck")
            .OnResourceReady(
                async (_, _, cancellationToken) =>
                {
                    using var http = new HttpClient();
                    using var response = await http.PostAsJsonAsync(
                        $"{Url(port)}/storage/v1/b?project={GoogleProject}",
                        new { name = Bucket },
                        cancellationToken
                    );
                    response.EnsureSuccessStatusCode();
                }
            );
    }

    private static IResourceBuilder<ServiceContainer> AddLocalStack(
        this IDistributedApplicationBuilder builder,
        string name,
        string service,
        string endpointName
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceContainer(name, Url(port)))
            .WithImage(LocalStackImage)
            .WithLoopbackEndpoint(endpointName, port, 4566)
            .WithEnvironment("SERVICES", service)
            .WithEnvironment("EAGER_SERVICE_LOADING", "1")
            .WithEnvironment("DISABLE_EVENTS", "1")
            .WithHttpHealthCheck("/_localstack/health", endpointName: endpointName);
    }
}
