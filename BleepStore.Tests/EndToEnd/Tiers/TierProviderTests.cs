using Amazon.S3;
using Azure.Storage.Blobs;
using BleepStore.Aspire.Client;
using BleepStore.Emulators;
using BleepStore.Storage.Gcp;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>Runs the <see cref="TierJourney"/> with each real provider, and on each kind of deployment.</summary>
[Part(Parts.Services)]
public sealed class TierProviderTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task MinIO_serves_as_the_tier_of_a_pool()
    {
        var node = CreateNode("node");
        foreach (var disk in Enumerable.Range(0, 3))
        {
            node.Settings[$"storage.disks.{disk}"] = Directory.CreateDirectory(_directory.Join($"disk{disk}")).FullName;
        }

        await RunWithMinioAsync([node]);
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Garage_serves_as_a_tier()
    {
        await using var garage = await GarageServer.StartAsync();
        using var client = new EndpointS3Client(
            GarageServer.AccessKey,
            GarageServer.SecretKey,
            new EndpointS3Config(garage.Endpoint, "us-east-1")
        );
        await client.PutBucketAsync("blobs", Token);
        await RunAsync(
            [CreateNode("node")],
            new TierProvider(
                TieredBucket.S3TierSettings(garage.Endpoint, GarageServer.AccessKey, GarageServer.SecretKey),
                () => ListAsync(client),
                isDown => isDown ? Task.Run(garage.Kill, Token) : garage.RestartAsync()
            )
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Azurite_serves_as_a_tier()
    {
        await using var azurite = new Azurite();
        await azurite.InitializeAsync();
        azurite.Require();
        await using var link = new FaultyLink(azurite.Port, seed: 1, new RunTrace());
        var container = new BlobContainerClient(azurite.ConnectionString, azurite.Container);
        await RunAsync(
            [CreateNode("node")],
            new TierProvider(
                TieredBucket.TierSettings(
                    "azure",
                    ("container", azurite.Container),
                    ("connection_string", Azurite.ConnectionStringAt(link.Endpoint.Port))
                ),
                async () =>
                    await container
                        .GetBlobsAsync(cancellationToken: Token)
                        .Select(blob => blob.Name)
                        .ToListAsync(Token),
                isDown => Task.FromResult(link.IsCut = isDown)
            )
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task The_emulator_of_Google_Cloud_Storage_serves_as_a_tier()
    {
        await using var server = await GcsServer.StartAsync();
        await using var link = new FaultyLink(server.Endpoint.Port, seed: 1, new RunTrace());
        await using var client = GcsObjectStorage.Connect(
            credentialsFile: null,
            server.Endpoint.ToString(),
            GcsServer.Bucket,
            prefix: ""
        );
        await RunAsync(
            [CreateNode("node")],
            new TierProvider(
                TieredBucket.TierSettings(
                    "gcp",
                    ("bucket", GcsServer.Bucket),
                    ("endpoint_url", link.Endpoint.ToString())
                ),
                async () => (await client.ListAsync(next: null, Token)).Objects.Select(found => found.Name),
                isDown => Task.FromResult(link.IsCut = isDown)
            )
        );
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_Raft_cluster_has_a_tier()
    {
        await using var cluster = new InProcessCluster(count: 3);
        await RunWithMinioAsync(cluster.Nodes);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_database_cluster_has_a_tier()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        await RunWithMinioAsync(cluster.Nodes);
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Stateless_servers_have_a_tier()
    {
        await using var primary = await TestServer.StartAsync(_ => { });
        var (postgres, schema, first) = (
            await SharedServers.GetPostgresAsync(),
            DatabaseCluster.NewSchema(),
            CreateNode("first")
        );
        await first.UseProviderAsync(primary);
        DatabaseCluster.UseDatabase(first, postgres.ConnectionString, schema);
        TestDeployment[] nodes = [first, first.At(Directory.CreateDirectory(_directory.Join("second")).FullName)];
        foreach (var node in nodes)
        {
            node.Variables["BLEEPSTORE_ROOT_KEY"] = new string('a', 64);
        }

        await RunWithMinioAsync(nodes);
    }

    private static async Task RunWithMinioAsync(TestDeployment[] nodes)
    {
        await using var minio = await MinioServer.StartAsync();
        using var client = minio.Connect();
        await RunAsync(
            nodes,
            new TierProvider(
                TieredBucket.S3TierSettings(minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey),
                () => ListAsync(client),
                isDown => isDown ? Task.Run(minio.Kill, Token) : minio.RestartAsync()
            )
        );
    }

    private static async Task RunAsync(TestDeployment[] nodes, TierProvider provider)
    {
        await using var journey = new TierJourney(nodes, provider);
        await journey.RunAsync();
    }

    private static async Task<IEnumerable<string>> ListAsync(AmazonS3Client client) =>
        ((await client.ListObjectsAsync("blobs", Token)).S3Objects ?? []).Select(found => found.Key);

    private TestDeployment CreateNode(string name) => new(Directory.CreateDirectory(_directory.Join(name)).FullName);
}
