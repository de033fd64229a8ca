using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Emulators;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Runs every operation of each integration with the permissions in <c>docs/reference/providers.md#cloud-credentials</c>.</summary>
public sealed class DocumentedPermissionTests
{
    private const string StoreId = "0123456789abcdef0123456789abcdef";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(ObjectNaming.Id)]
    [InlineData(ObjectNaming.Key)]
    internal async Task The_S3_backend_needs_exactly_the_documented_permissions(ObjectNaming naming)
    {
        await using var upstream = await StartS3Async();
        if (naming == ObjectNaming.Key)
            await EnableVersioningAsync(upstream);
        await using var proxy = await AccessProxy.StartAsync(upstream.Endpoint.Port);
        using var client = AccessOf(proxy, upstream).Connect(TestTimeout.Limit, retries: 0);

        await proxy.ShouldNeedExactlyAsync(Documented("S3 backend", naming), RequiredPermissions.S3, () =>
            UseStorageAsync(() => new S3BlobProvider(client, "blobs", "store/"), naming)
        );
    }

    [Theory]
    [InlineData(ObjectNaming.Id)]
    [InlineData(ObjectNaming.Key)]
    internal async Task The_Azure_backend_needs_exactly_the_documented_permissions(ObjectNaming naming)
    {
        await using var azure = await AzureServer.StartAsync();
        azure.ReportsVersions = naming == ObjectNaming.Key;
        await using var proxy = await AccessProxy.StartAsync(azure.Port);

        await proxy.ShouldNeedExactlyAsync(Documented("Blob Storage", naming), RequiredPermissions.AzureBlob, () =>
            UseStorageAsync(
                () =>
                    AzureObjectStorage.Connect(
                        Azurite.ConnectionStringAt(proxy.Url.Port),
                        AzureServer.Container,
                        "store/"
                    ),
                naming
            )
        );
    }

    [Theory]
    [InlineData(ObjectNaming.Id)]
    [InlineData(ObjectNaming.Key)]
    internal async Task The_Google_backend_needs_exactly_the_documented_permissions(ObjectNaming naming)
    {
        await using var google = await GcsServer.StartAsync();
        await using var proxy = await AccessProxy.StartAsync(google.Endpoint.Port);

        await proxy.ShouldNeedExactlyAsync(Documented("Cloud Storage", naming), RequiredPermissions.Gcs, () =>
            UseStorageAsync(
                () => GcsObjectStorage.Connect(credentialsFile: null, proxy.Url.ToString(), GcsServer.Bucket, "store/"),
                naming
            )
        );
    }

    [Fact]
    public async Task A_backup_target_needs_exactly_the_documented_permissions()
    {
        await using var upstream = await StartS3Async();
        await using var proxy = await AccessProxy.StartAsync(upstream.Endpoint.Port);
        await using var target = new S3Target("s3://blobs/backups", AccessOf(proxy, upstream));

        await proxy.ShouldNeedExactlyAsync(Documented("Backup target"), RequiredPermissions.S3, async () =>
        {
            await target.WriteAsync("folder/file", new byte[10], Token);
            (await target.ReadAsync("folder/file", 0, new byte[10], Token)).ShouldBe(10);
            (await target.ListAsync("folder", Token).CountAsync(Token)).ShouldBe(1);
            await target.DeleteAsync("folder/file", Token);
        });
    }

    [Fact]
    public async Task An_import_needs_exactly_the_documented_permissions()
    {
        await using var server = await StartS3Async();
        await using var proxy = await AccessProxy.StartAsync(server.Endpoint.Port);
        var environment = ImportFixture.CreateEnvironment(server.AccessKey, server.SecretKey, server);
        var documented = Documented("Import source")
            .Concat(Documented("Import source, bucket settings"))
            .Concat(Documented("Import source, with Object Lock"));

        await proxy.ShouldNeedExactlyAsync([.. documented], RequiredPermissions.S3, async () =>
        {
            await PutTaggedAsync("unversioned");
            await ImportFixture.RunAsync(0, environment, proxy.Url, server.Endpoint, "s3://blobs", "--to", "copy");
            await EnableVersioningAsync(server);
            await server.Client.PutObjectLockConfigurationAsync(
                new()
                {
                    BucketName = "blobs",
                    ObjectLockConfiguration = new() { ObjectLockEnabled = ObjectLockEnabled.Enabled },
                },
                Token
            );
            await PutTaggedAsync("versioned");
            await ImportFixture.RunAsync(0, environment, proxy.Url, server.Endpoint, "s3://blobs", "--to", "copy");
        });

        (await ImportFixture.ListAsync(server.Client, "copy")).ShouldBe(["unversioned", "versioned"]);

        Task PutTaggedAsync(string key) =>
            server.Client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = "blobs",
                    Key = key,
                    ContentBody = key,
                    TagSet = [new Tag { Key = "a", Value = "b" }],
                },
                Token
            );
    }

    [Fact]
    public async Task DynamoDB_needs_exactly_the_documented_permissions()
    {
        await using var dynamo = await DynamoServer.StartAsync();
        await using var proxy = await AccessProxy.StartAsync(dynamo.Endpoint.Port);
        var options = new DynamoOptions(
            "metadata",
            "us-east-1",
            proxy.Url.ToString(),
            new BasicAWSCredentials("test", "test")
        );

        await proxy.ShouldNeedExactlyAsync(
            [.. Documented("DynamoDB"), .. Documented("DynamoDB, if the table does not exist")],
            RequiredPermissions.DynamoDb,
            UseTableAsync
        );
        await proxy.ShouldNeedExactlyAsync(Documented("DynamoDB"), RequiredPermissions.DynamoDb, UseTableAsync);

        async Task UseTableAsync()
        {
            await using var rows = await DynamoRowStore.OpenAsync(options, Token);
            await UseRowsAsync(rows);
        }
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Cosmos_DB_needs_exactly_the_documented_permissions()
    {
        var cosmos = await SharedServers.GetCosmosAsync();
        await using var proxy = await AccessProxy.StartAsync(cosmos.Port);
        var options = new CosmosOptions(
            cosmos.CosmosConnectionString.Replace($":{cosmos.Port}", $":{proxy.Url.Port}", StringComparison.Ordinal),
            "bleepstore",
            SharedEngines.NewName("c")
        );
        CosmosOptions[] layouts =
        [
            options,
            options with
            {
                Container = SharedEngines.NewName("c"),
                Service = new(IsSinglePartition: true),
            },
        ];
        // Create the containers before any restriction applies.
        foreach (var layout in layouts)
            await (await CosmosRowStore.OpenAsync(layout, Token)).DisposeAsync();

        await proxy.ShouldNeedExactlyAsync(
            [.. Documented("Cosmos DB account"), .. Documented("Cosmos DB container")],
            RequiredPermissions.Cosmos,
            async () =>
            {
                foreach (var layout in layouts)
                {
                    await using var rows = await CosmosRowStore.OpenAsync(layout, Token);
                    await UseRowsAsync(rows);
                }
            }
        );
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Firestore_needs_exactly_the_documented_permissions()
    {
        await using var proxy = await AccessProxy.StartAsync(
            (await SharedServers.GetFirestoreAsync()).Port,
            ProxyProtocol.Grpc
        );
        await using var rows = new FirestoreRowStore(
            new FirestoreOptions("test", "(default)", SharedEngines.NewName("c"), proxy.Url.Authority)
        );

        await proxy.ShouldNeedExactlyAsync(Documented("Firestore"), RequiredPermissions.Firestore, () =>
            UseRowsAsync(rows)
        );
    }

    private static string[] Documented(string integration, ObjectNaming naming = ObjectNaming.Id)
    {
        var cells = File.ReadLines(Path.Join(RepositoryPaths.Root, "docs", "reference", "providers.md"))
            .Select(line =>
                line.Replace("`", "", StringComparison.Ordinal)
                    .Split('|', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            )
            .Single(row => row.Length == 3 && row[0] == integration);
        return
        [
            .. cells[2].Split(", ").Select(name => cells[1] + name),
            .. naming == ObjectNaming.Key ? Documented(integration + ", with naming: key") : [],
        ];
    }

    private static S3Access AccessOf(AccessProxy proxy, TestServer server) =>
        new(proxy.Url.ToString(), server.Region, server.AccessKey, server.SecretKey);

    private static async Task<TestServer> StartS3Async()
    {
        var server = await TestServer.StartAsync(_ => { });
        await server.Client.PutBucketAsync("blobs", Token);
        return server;
    }

    private static async Task EnableVersioningAsync(TestServer server) =>
        await server.Client.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = "blobs",
                VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
            },
            Token
        );

    private static async Task UseStorageAsync(Func<IBlobProvider> connect, ObjectNaming naming)
    {
        var provider = connect();
        await using var storage = await GatewayObjectStorage.OpenAsync(
            provider,
            Token,
            new ProviderTimeouts { InFlightGrace = TimeSpan.Zero },
            naming: naming
        );
        await storage.ClaimAsync(StoreId, boot: 1, Token);
        await storage.ClaimAsync(StoreId, boot: 2, Token);
        await storage.OwnerFile.WriteAsync([1], Token);
        await storage.CheckHealthAsync(Token);
        // The larger size needs a multipart upload.
        foreach (var size in (uint[])[5000, 17 << 20])
        {
            using var content = new MemoryStream(new byte[size]);
            var blob = await storage.WriteAsync(
                new BlobAddress("bucket", "key", new BlobId(size)),
                content,
                size,
                Token
            );
            var copy = await storage.CopyAsync(
                blob,
                0,
                size,
                new BlobAddress("bucket", "copy", new BlobId(size + 1)),
                Token
            );
            await using (var read = await storage.OpenAsync(copy, 0, 100, Token))
                await read!.ReadExactlyAsync(new byte[100], Token);
            (await storage.ListAsync(Token).CountAsync(Token)).ShouldBe(2);
            await storage.DeleteAsync(blob, Token);
            await storage.DeleteAsync(copy, Token);
        }

        // A blob written before a switch to key-based naming has no recorded version.
        await storage.DeleteAsync(new StoredBlob(new BlobId(2), storage.Name, "", 1, 1), Token);
        await (await provider.BeginUploadAsync(new NewObject(new BlobId(1).ToString()), Token)).AbortAsync(Token);
        await storage.RemoveUnfinishedAsync(node: 0, boot: 2, Token);
    }

    private static async Task UseRowsAsync(IRowStore rows)
    {
        RowKey first = RowKeys.Bucket("a"),
            second = RowKeys.Bucket("b");
        await rows.ReadIdentityAsync(Token);
        (
            await rows.TryReplaceHeadAsync((await rows.ReadHeadAsync(Token))?.Version ?? 0, new byte[1], Token)
        ).ShouldBeTrue();
        await CommitAsync([new(first, new RowChange(new byte[1]))]);
        await rows.ReadAsync([first], withCompanions: true, Token);
        await rows.ReadAsync([first, second], withCompanions: true, Token);
        (await rows.ScanAsync(first, second, limit: 10, Token)).Rows.Count.ShouldBe(1);
        await CommitAsync([new(first, default)]);
        if (rows.HasSnapshots)
        {
            await using var snapshot = await rows.OpenSnapshotAsync(Token);
            await snapshot.ScanAsync(first, second, limit: 10, Token);
        }

        async Task CommitAsync(KeyValuePair<RowKey, RowChange>[] changes)
        {
            var lane = RowKeys.Lane(0);
            var current = (await rows.ReadAsync([lane], withCompanions: false, Token))[0].Value;
            byte[] next = [(byte)((current?.Span[0] ?? 0) + 1)];
            (
                await rows.TryCommitAsync(
                    new RowCommit([new(lane, current)], [new(lane, new RowChange(next)), .. changes]),
                    Token
                )
            ).ShouldBeTrue();
        }
    }
}
