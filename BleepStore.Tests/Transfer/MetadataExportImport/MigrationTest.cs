using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Background;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.MetadataExportImport;

/// <summary>A source store, an empty target and an export file for tests of <c>meta import</c>.</summary>
public abstract class MigrationTest : IDisposable
{
    protected const string Files = "files";
    protected const string Vault = "vault";
    protected const int Large = 300_000;

    private readonly TemporaryDirectory _directory = new();

    protected MigrationTest() =>
        (Source, Target) = (new MigrationStore(Root, "source"), new MigrationStore(Root, "target"));

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected string Root => _directory.Path;

    protected string ExportPath => Path.Combine(Root, "export.json");

    private protected MigrationStore Source { get; }

    private protected MigrationStore Target { get; }

    public void Dispose()
    {
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Exports a source with inline, packed, large, encrypted and multipart objects, an open upload, a held version and a delete marker.</summary>
    protected Task CreateSourceAsync() =>
        ChangeSourceAsync(async server =>
        {
            await server.Client.PutBucketAsync(Files, Token);
            await server.Client.PutBucketAsync("empty", Token);
            await server.Client.PutBucketAsync(
                new PutBucketRequest { BucketName = Vault, ObjectLockEnabledForBucket = true },
                Token
            );
            foreach (
                var (bucket, key, size) in new[]
                {
                    (Files, "inline é", 10),
                    (Files, "packed", 10_000),
                    (Files, "large", Large),
                    (Vault, "held", Large),
                    (Vault, "old", 1),
                    (Vault, "old", 2),
                }
            )
            {
                await PutAsync(server, bucket, key, size);
            }

            await SetHoldAsync(server, ObjectLockLegalHoldStatus.On);
            await server.Client.DeleteObjectAsync(Vault, "old", Token);
            await server.Client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = Files,
                    Key = "secret",
                    ContentBody = "secret",
                    ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
                },
                Token
            );
            foreach (var key in new[] { "multipart", "open" })
            {
                var id = (await server.Client.InitiateMultipartUploadAsync(Files, key, Token)).UploadId;
                await server.Client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = Files,
                        Key = key,
                        UploadId = id,
                        PartNumber = 1,
                        InputStream = new MemoryStream(new byte[Large]),
                    },
                    Token
                );
            }

            await CompleteAsync(server, "multipart");
        });

    /// <summary>Changes the source, deletes its garbage from storage, and exports it.</summary>
    protected async Task ChangeSourceAsync(Func<TestServer, Task> change)
    {
        await Source.ServeAsync(async server =>
        {
            await change(server);
            await CollectGarbageAsync(server);
        });
        await Source.RunAsync(0, "meta", "export", ExportPath, "--include-credentials");
    }

    protected Task<string> ImportAsync(int exitCode, params string[] flags) =>
        Target.RunAsync(exitCode, ["meta", "import", ExportPath, .. flags]);

    protected async Task TargetShouldMatchSourceAsync()
    {
        (await DescribeAsync(Target)).ShouldBe(await DescribeAsync(Source));
        await Target.RunAsync(0, "check", "--deep");
    }

    protected async Task TargetShouldNotStartAsync(string reason) =>
        (
            await Should.ThrowAsync<CommandException>(() => Target.ServeAsync(_ => Task.CompletedTask))
        ).Message.ShouldContain(reason);

    /// <summary>Returns a store's entries without the values that depend on the database or its root key.</summary>
    private protected async Task<string[]> DescribeAsync(MigrationStore store)
    {
        var path = Path.Combine(Root, "described.json");
        await store.RunAsync(0, "meta", "export", path);
        var entries = JsonNode
            .Parse(await File.ReadAllTextAsync(path, Token))!
            .AsObject()
            .Select(section => section.Value)
            .OfType<JsonArray>()
            .SelectMany(section => section)
            .ToList();
        foreach (var field in new[] { "bucket_id", "last_bucket_id", "wrapped_key" })
            entries.ForEach(entry => entry!["bleepstore"]!["record"]!.AsObject().Remove(field));
        return [.. entries.Select(entry => entry!.ToJsonString())];
    }

    protected static Task PutAsync(TestServer server, string bucket, string key, int size) =>
        server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = bucket,
                Key = key,
                ContentBody = new string('x', size),
            },
            Token
        );

    protected static async Task<string> ReadAsync(TestServer server, string bucket, string key)
    {
        using var response = await server.Client.GetObjectAsync(bucket, key, Token);
        using var reader = new StreamReader(response.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }

    protected static Task SetHoldAsync(TestServer server, ObjectLockLegalHoldStatus status) =>
        server.Client.PutObjectLegalHoldAsync(
            new PutObjectLegalHoldRequest
            {
                BucketName = Vault,
                Key = "held",
                LegalHold = new ObjectLockLegalHold { Status = status },
            },
            Token
        );

    protected static async Task CompleteAsync(TestServer server, string key)
    {
        var id = (await server.Client.ListMultipartUploadsAsync(Files, key, Token)).MultipartUploads.Single().UploadId;
        var part = (await server.Client.ListPartsAsync(Files, key, id, Token)).Parts.Single();
        await server.Client.CompleteMultipartUploadAsync(
            new CompleteMultipartUploadRequest
            {
                BucketName = Files,
                Key = key,
                UploadId = id,
                PartETags = [new PartETag(1, part.ETag)],
            },
            Token
        );
    }

    protected static Task CollectGarbageAsync(TestServer server) =>
        TestTimeout.UntilAsync(async () =>
        {
            await server.Services.GetRequiredService<GarbageCollector>().CollectBatchAsync(Token);
            return (
                await server
                    .Services.GetRequiredService<BleepStore.Metadata.IMetadataStore>()
                    .ReadGarbageAsync(after: null, long.MaxValue, 1, Token)
            ).IsEmpty;
        });

    /// <summary>Overwrites, deletes and completes what <see cref="CreateSourceAsync"/> stored.</summary>
    protected static async Task ChangeEverythingAsync(TestServer server)
    {
        await PutAsync(server, Files, "large", Large + 1);
        await PutAsync(server, Vault, "held", 5);
        await PutAsync(server, Vault, "old", 3);
        await CompleteAsync(server, "open");
        await server.Client.DeleteBucketAsync("empty", Token);
        foreach (var key in new[] { "inline é", "packed", "multipart" })
            await server.Client.DeleteObjectAsync(Files, key, Token);
    }
}
