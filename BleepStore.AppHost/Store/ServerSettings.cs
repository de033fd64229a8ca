using System.Security.Cryptography;
using BleepStore.AppHost.Services;
using Server = Aspire.Hosting.ApplicationModel.IResourceBuilder<Aspire.Hosting.ApplicationModel.ProjectResource>;

namespace BleepStore.AppHost.Store;

/// <summary>Translates a server's dependencies into its configuration keys.</summary>
internal static class ServerSettings
{
    /// <summary>
    /// Adds the root key, which encrypts stored secrets. The key changes with every run, so use it only for data that is discarded on exit.
    /// </summary>
    public static IResourceBuilder<ParameterResource> AddRootKey(
        this IDistributedApplicationBuilder builder,
        string name
    ) => builder.AddParameter(name, RandomNumberGenerator.GetHexString(64, lowercase: true), secret: true);

    /// <summary>
    /// Selects the metadata engine. The caller must also connect the server to the database, for example with <c>WithReference</c>. Servers
    /// that share a database must use the same root key.
    /// </summary>
    public static Server WithMetadataEngine(
        this Server server,
        string engine,
        IResourceBuilder<ParameterResource> rootKey
    ) =>
        server
            .WithSetting("metadata.engine", engine)
            .WithEnvironment("BLEEPSTORE_ROOT_KEY", rootKey)
            // Set the connection string explicitly. Otherwise, a connection string inherited from the user's environment would override
            // the Aspire reference, and the server would open the user's own database.
            .WithEnvironment(context =>
            {
                if (context.EnvironmentVariables.TryGetValue($"ConnectionStrings__{engine}", out var connectionString))
                    context.EnvironmentVariables[ToVariable($"metadata.{engine}.connection_string")] = connectionString;
            });

    public static Server WithDynamoDb(this Server server, IResourceBuilder<IResourceWithConnectionString> dynamoDb) =>
        server
            .WithSetting("metadata.dynamodb.endpoint_url", dynamoDb)
            .WithEnvironment("AWS_ACCESS_KEY_ID", "none")
            .WithEnvironment("AWS_SECRET_ACCESS_KEY", "none");

    public static Server WithFirestore(this Server server, IResourceBuilder<IResourceWithConnectionString> firestore) =>
        server
            .WithSetting("metadata.firestore.project", EmulatorAccounts.GoogleProject)
            .WithEnvironment("FIRESTORE_EMULATOR_HOST", firestore);

    public static Server WithS3Storage(this Server server, IResourceBuilder<IResourceWithEndpoints> s3) =>
        server
            .WithSetting("storage.backend", "aws")
            .WithSetting("storage.aws.bucket", EmulatorAccounts.Bucket)
            .WithSetting("storage.aws.access_key_id", EmulatorAccounts.S3AccessKey)
            .WithSetting("storage.aws.secret_access_key", EmulatorAccounts.S3SecretKey)
            .WithEnvironment(ToVariable("storage.aws.endpoint_url"), s3.GetEndpoint("s3"));

    public static Server WithAzureStorage(
        this Server server,
        IResourceBuilder<IResourceWithConnectionString> azurite
    ) =>
        server
            .WithSetting("storage.backend", "azure")
            .WithSetting("storage.azure.container", EmulatorAccounts.Bucket)
            .WithSetting("storage.azure.connection_string", azurite);

    public static Server WithGoogleStorage(this Server server, IResourceBuilder<IResourceWithConnectionString> gcs) =>
        server
            .WithSetting("storage.backend", "gcp")
            .WithSetting("storage.gcp.bucket", EmulatorAccounts.Bucket)
            .WithSetting("storage.gcp.endpoint_url", gcs);

    public static Server WithClusterMembership(this Server server, LocalCluster cluster, int index)
    {
        for (var peer = 0; peer < LocalCluster.NodeCount; peer++)
        {
            server
                .WithSetting($"cluster.peers.{peer}.id", LocalCluster.GetNodeId(peer))
                .WithSetting($"cluster.peers.{peer}.addr", cluster.GetAddress(peer));
        }

        return server
            .WithAnnotation(cluster)
            .WithSetting("cluster.enabled", "true")
            .WithSetting("cluster.node_id", LocalCluster.GetNodeId(index))
            .Requires(() => cluster.FindObstacle(index))
            .WithEnvironment(context => context.EnvironmentVariables[ToVariable("cluster.secret")] = cluster.Open())
            .WithSetting("cluster.bind_addr", "127.0.0.1");
    }

    public static Server WithExternalEtcd(
        this Server server,
        IEnumerable<IResourceBuilder<IResourceWithConnectionString>> members
    )
    {
        foreach (var (index, member) in members.Index())
            server.WithSetting($"cluster.etcd.endpoints.{index}", member);

        return server;
    }

    public static Server WithServerWideEvents(this Server server, string type) =>
        server.WithSetting("queue.enabled", "true").WithSetting("queue.backend", type).WithSetting("queue.own", "true");

    /// <summary>
    /// Adds a notification target for a broker type, such as <c>redis</c>. The type is also used as the target's name. The server reads the
    /// broker's address from the connection string of the same name.
    /// </summary>
    public static Server WithNotificationTarget(this Server server, int index, string type)
    {
        server.WithSetting($"queue.targets.{index}.name", type).WithSetting($"queue.targets.{index}.type", type);

        // The brokers move with the checkout, so its events need no claim.
        server.WithSetting($"queue.targets.{index}.own", "true");

        // Keep bucket notifications separate from the server-wide event stream.
        return type == "redis" ? server.WithSetting($"queue.targets.{index}.stream_prefix", "notifications") : server;
    }

    public static Server WithSetting(this Server server, string key, string value) =>
        server.WithEnvironment(ToVariable(key), value);

    private static Server WithSetting(
        this Server server,
        string key,
        IResourceBuilder<IResourceWithConnectionString> value
    ) => server.WithEnvironment(ToVariable(key), value);

    private static string ToVariable(string key) =>
        "BLEEPSTORE__" + key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant();
}
