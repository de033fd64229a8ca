using Amazon.S3;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>The provider contract on MinIO, under a prefix.</summary>
[Part(Parts.Services)]
public sealed class MinioStorageTests : ProviderContract
{
    [Fact]
    public async Task Uploads_under_another_prefix_are_not_aborted()
    {
        await using var neighbor = await ConnectAsync(NewPrefix());
        var upload = await neighbor.BeginUploadAsync(new NewObject(new BlobId(0, 1, 1).ToString()), Token);
        await upload.AddAsync(1, Part.Of([1]), isLast: true, Token);

        await Storage.RemoveUnfinishedAsync(node: 0, boot: 2, Token);

        await upload.CompleteAsync(Token);
        (await neighbor.ListAsync(next: null, Token)).Objects.ShouldHaveSingleItem();
    }

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix) =>
        new S3BlobProvider((await SharedServers.GetMinioAsync()).Connect(), MinioServer.Bucket, prefix);
}

/// <summary>Key-based naming on MinIO, which maps keys to directories.</summary>
[Part(Parts.Matrix)]
public sealed class MinioKeyNamingTests : KeyNamingTests
{
    private protected override bool ShowsEarlierVersions => true;

    [Fact]
    public async Task Every_key_can_be_written_overwritten_and_copied_to()
    {
        string[] namedById =
        [
            new('x', 256),
            new string('é', 128) + "/y",
            "a/xl.meta",
            "a/xl.meta/z",
            "e/xl.meta",
            "f/.. /g",
            "f/ . /g",
            "g__XLDIR__",
        ];
        string[] keys = ["a", "a/b", "c/d", "c", new('x', 255), .. namedById, "e"];
        var source = await WriteAsync("source", 2000);
        var blobs = new List<StoredBlob>();
        foreach (var key in keys)
        {
            var blob = await WriteAsync(key, 200_000);
            ObjectLocator.Of(blob).Object.Name.ShouldBe(namedById.Contains(key) ? blob.Id.ToString() : $"docs/{key}");
            blobs.AddRange(
                blob,
                await Storage.CopyAsync(source, 0, 2000, Address() with { Bucket = "docs", Key = key }, Token)
            );
        }

        foreach (var blob in blobs)
        {
            await ShouldReadAsync(blob, 0, blob.Length, 100_000);
            await Storage.DeleteAsync(blob, Token);
        }

        (await ListAsync()).ShouldHaveSingleItem().Id.ShouldBe(source.Id);
    }

    [Fact]
    public async Task Writes_fail_after_versioning_is_suspended()
    {
        var client = (await SharedServers.GetMinioAsync()).Connect();
        await client.PutBucketAsync("suspended", Token);
        await MinioServer.SetVersioningAsync(client, "suspended", VersionStatus.Enabled);
        await using var storage = await GatewayObjectStorage.OpenAsync(
            new S3BlobProvider(client, "suspended", ""),
            Token,
            naming: ObjectNaming.Key
        );
        await MinioServer.SetVersioningAsync(client, "suspended", VersionStatus.Suspended);

        var error = await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await storage.WriteAsync(new BlobAddress("docs", "key", new BlobId(0, 1, 1)), new TestSource(10), 10, Token)
        );

        error.Message.ShouldContain("requires versioning");
    }

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix) =>
        new S3BlobProvider((await SharedServers.GetMinioAsync()).Connect(), MinioServer.VersionedBucket, prefix);
}
