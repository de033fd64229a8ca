using BleepStore.AppHost.Store;
using static BleepStore.AppHost.Services.EmulatorAccounts;

namespace BleepStore.AppHost.Services;

/// <summary>Adds in-memory cloud service emulators as local processes. The npm packages are installed on first start.</summary>
internal static class LocalEmulators
{
    private const string Packages = "emulator-packages";

    /// <summary>Adds a BleepStore server that stands in for Amazon S3.</summary>
    public static IResourceBuilder<IResourceWithEndpoints> AddLocalS3(
        this IDistributedApplicationBuilder builder,
        string name,
        string bucketResource
    )
    {
        var s3 = builder
            .AddBleepStore(name, secretKey: builder.AddParameter($"{name}-secret-key", S3SecretKey, secret: true))
            .WithAdminApi()
            .WithLoopbackEndpoint("s3", LoopbackPort.Allocate())
            .WithLoopbackEndpoint("admin", LoopbackPort.Allocate())
            .WithParentBasedSampling()
            // Its clients poll it even while they are idle.
            .WithEnvironment("BLEEPSTORE__LOGGING__ACCESS_LOG", "false")
            .DescribedAs("S3 stand-in");
        s3.AddBucket(bucketResource, Bucket)
            .WithHidden()
            .WithInitialState(
                new()
                {
                    ResourceType = "Bucket",
                    State = KnownResourceStates.NotStarted,
                    Properties = [],
                }
            );
        return s3;
    }

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalDynamoDb(
        this IDistributedApplicationBuilder builder,
        string name
    ) => builder.AddDotNetEmulator(name, "dynamodb").DescribedAs("DynamoDB emulator");

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalGcs(
        this IDistributedApplicationBuilder builder,
        string name
    ) => builder.AddDotNetEmulator(name, "gcs").DescribedAs("Cloud Storage emulator");

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalCosmos(
        this IDistributedApplicationBuilder builder,
        string name
    ) => builder.AddScript(name, "cosmos.js", CosmosConnectionString).DescribedAs("Cosmos DB emulator");

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalFirestore(
        this IDistributedApplicationBuilder builder,
        string name
    ) =>
        builder
            .AddScript(name, "firestore.js", Address)
            .DescribedAs("Firestore emulator")
            .WithArgs(Path.GetFullPath("../BleepStore.Metadata/Firestore/firestore.proto", builder.AppHostDirectory));

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalAzurite(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddNodeProcess(name, AzuriteConnectionString(port))
            .DescribedAs("Blob Storage emulator")
            .WithLoopbackEndpoint("http", port)
            .WithArgs("node_modules/azurite/dist/src/blob/main.js", "--blobHost", "127.0.0.1", "--blobPort", $"{port}")
            .WithAzuriteDefaults(port);
    }

    private static IResourceBuilder<ServiceProcess> AddDotNetEmulator(
        this IDistributedApplicationBuilder builder,
        string name,
        string service
    )
    {
        var port = LoopbackPort.Allocate();
        return builder
            .AddResource(new ServiceProcess(name, BleepStoreServerLocator.Command, AppContext.BaseDirectory, Url(port)))
            .WithArgs("exec", Path.Join(AppContext.BaseDirectory, "BleepStore.Emulators.dll"), service, $"{port}")
            .WithLoopbackEndpoint("http", port)
            .WithHttpHealthCheck("/ready");
    }

    private static IResourceBuilder<ServiceProcess> AddScript(
        this IDistributedApplicationBuilder builder,
        string name,
        string script,
        Func<int, string> getConnectionString
    )
    {
        var port = LoopbackPort.Allocate();
        var readyPort = LoopbackPort.Allocate();
        return builder
            .AddNodeProcess(name, getConnectionString(port))
            .WithArgs("ready.js", $"{readyPort}", script, $"{port}")
            .WithLoopbackEndpoint("http", port)
            .WithLoopbackEndpoint("ready", readyPort)
            .WithHttpHealthCheck("/", endpointName: "ready");
    }

    private static IResourceBuilder<ServiceProcess> AddNodeProcess(
        this IDistributedApplicationBuilder builder,
        string name,
        string connectionString
    )
    {
        var scripts = Path.GetFullPath("../tools/BleepStore.Emulators/node", builder.AppHostDirectory);
        var process = builder
            .AddResource(new ServiceProcess(name, "node", scripts, connectionString))
            .RequiresCommand(Package.Node);

        // npm writes node_modules/.package-lock.json at the end of an installation. If that file is newer than package-lock.json, the
        // installed packages are up to date.
        if (
            File.GetLastWriteTimeUtc(Path.Join(scripts, "node_modules", ".package-lock.json"))
            > File.GetLastWriteTimeUtc(Path.Join(scripts, "package-lock.json"))
        )
        {
            return process;
        }

        if (!builder.TryCreateResourceBuilder<ExecutableResource>(Packages, out var install))
        {
            install = builder
                .AddExecutable(Packages, "npm", scripts, "ci", "--ignore-scripts", "--loglevel=error")
                .RequiresCommand(Package.Node)
                .DescribedAs("Installs the emulators")
                .AsHelper();
        }

        return process.WaitForCompletion(install);
    }
}
