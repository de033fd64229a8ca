using System.Security.Cryptography;
using BleepStore.AppHost.Store;

namespace BleepStore.AppHost.Clouds;

/// <summary>Adds one server per cloud provider, backed by local database and storage emulators.</summary>
internal static class CloudResources
{
    private const string Blobs = "blobs";
    private const string UpstreamSecret = "upstream-secret";

    // The publicly documented account keys of the Azure emulators.
    private const string CosmosKey = "C2y6yDjf5/R+ob0N8A7Cgv30VRDJIWEHLM+4QDU5DE2nQ9nDuVTqobD4b8mGGyPMbIZnqyMsEcaGQy67XIw/Jw==";
    private const string AzureKey = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==";

    /// <summary>Adds the servers and emulators. Data does not persist between runs.</summary>
    /// <param name="name">
    /// The name of the AWS-backed server, also used as a prefix for the names of the Azure and Google Cloud servers.
    /// </param>
    public static void AddClouds(this IDistributedApplicationBuilder builder, HostSettings settings, string name)
    {
        if (settings.IsPublishing)
            throw new SettingException("The 'clouds' profile is for local evaluation only. To publish, configure the 'embedded' profile with your cloud services.");

        var emulators = new EmulatorResources(builder);
        builder.AddOnAws(name, settings, emulators);
        builder.AddOnAzure($"{name}-azure", settings.WithFreePorts(), emulators);
        builder.AddOnGoogle($"{name}-google", settings.WithFreePorts(), emulators);
    }

    private static void AddOnAws(this IDistributedApplicationBuilder builder, string name, HostSettings settings, EmulatorResources emulators)
    {
        var (dynamoDb, port) = emulators.Add("dynamodb");
        var s3 = builder.AddBleepStore($"{name}-s3", secretKey: builder.AddParameter($"{name}-s3-secret-key", UpstreamSecret, secret: true));
        s3.AddBucket($"{name}-blobs", Blobs);
        builder.AddCloudStore(name, settings)
            .WithSetting("METADATA__ENGINE", "dynamodb")
            .WithSetting("METADATA__DYNAMODB__ENDPOINT_URL", $"http://127.0.0.1:{port}")
            .WithEnvironment("AWS_ACCESS_KEY_ID", "none")
            .WithEnvironment("AWS_SECRET_ACCESS_KEY", "none")
            .WithSetting("STORAGE__BACKEND", "aws")
            .WithSetting("STORAGE__AWS__BUCKET", Blobs)
            .WithEnvironment("BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL", s3.GetEndpoint("s3"))
            .WithSetting("STORAGE__AWS__ACCESS_KEY_ID", "bleepstore")
            .WithSetting("STORAGE__AWS__SECRET_ACCESS_KEY", UpstreamSecret)
            .WaitFor(dynamoDb)
            .WaitFor(s3);
    }

    private static void AddOnAzure(this IDistributedApplicationBuilder builder, string name, HostSettings settings, EmulatorResources emulators)
    {
        var (cosmos, cosmosPort) = emulators.AddScript("cosmos", "cosmos.js");
        var (blobs, blobsPort) = emulators.AddScript("azure", "azure.js", Blobs);
        builder.AddCloudStore(name, settings)
            .WithSetting("METADATA__ENGINE", "cosmos")
            .WithSetting("METADATA__COSMOS__CONNECTION_STRING", $"AccountEndpoint=http://127.0.0.1:{cosmosPort}/;AccountKey={CosmosKey}")
            .WithSetting("STORAGE__BACKEND", "azure")
            .WithSetting("STORAGE__AZURE__CONTAINER", Blobs)
            .WithSetting(
                "STORAGE__AZURE__CONNECTION_STRING",
                $"DefaultEndpointsProtocol=http;AccountName=devstoreaccount1;AccountKey={AzureKey};BlobEndpoint=http://127.0.0.1:{blobsPort}/devstoreaccount1;")
            .WaitFor(cosmos)
            .WaitFor(blobs);
    }

    private static void AddOnGoogle(this IDistributedApplicationBuilder builder, string name, HostSettings settings, EmulatorResources emulators)
    {
        var proto = Path.GetFullPath("../BleepStore.Metadata/Firestore/firestore.proto", builder.AppHostDirectory);
        var (firestore, firestorePort) = emulators.AddScript("firestore", "firestore.js", proto);
        var (gcs, port) = emulators.Add("gcs");
        builder.AddCloudStore(name, settings)
            .WithSetting("METADATA__ENGINE", "firestore")
            .WithSetting("METADATA__FIRESTORE__PROJECT", "test")
            .WithEnvironment("FIRESTORE_EMULATOR_HOST", $"127.0.0.1:{firestorePort}")
            .WithSetting("STORAGE__BACKEND", "gcp")
            .WithSetting("STORAGE__GCP__BUCKET", Blobs)
            .WithSetting("STORAGE__GCP__ENDPOINT_URL", $"http://127.0.0.1:{port}")
            .WaitFor(firestore)
            .WaitFor(gcs);
    }

    private static IResourceBuilder<BleepStoreResource> AddCloudStore(this IDistributedApplicationBuilder builder, string name, HostSettings settings)
        => builder.AddStore(name, settings).WithEnvironment("BLEEPSTORE_ROOT_KEY", Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32)));

    private static IResourceBuilder<BleepStoreResource> WithSetting(this IResourceBuilder<BleepStoreResource> store, string name, string value)
        => store.WithEnvironment("BLEEPSTORE__" + name, value);
}
