using Amazon.S3;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.Memory;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Backups of data whose blob ID has changed, that two objects have in common, or that has several segments.</summary>
public sealed class MovedBlobTests : BackupTest
{
    [Fact]
    public async Task Encrypted_data_stays_readable_and_is_not_copied_again_under_a_new_blob_ID()
    {
        await PutAsync("a", configure: put => put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256);
        await BackUpAsync();
        await ReplaceBlobAsync("a", from: "a");
        await ReplaceBlobAsync("a", from: "a");

        (await ReadAsync("a")).ShouldBe(TestBucket.Bytes(20_000));
        (await BackUpAsync()).GetTotals().BytesRead.ShouldBe(0);
        await PruneAsync(keep: 1);
        await VerifyAsync(snapshots: 1);
        await RestoreBucketAsync("a");
        await ReplaceBlobAsync("a", from: "a");
        (await ReadAsync("a")).ShouldBe(TestBucket.Bytes(20_000));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Blobs_with_the_same_first_ID_are_stored_once_and_restored_each(bool losesFirst)
    {
        await PutAsync("a");
        await PutAsync("b");
        await ReplaceBlobAsync("b", from: "a");
        if (losesFirst)
        {
            await LoseBlobAsync("a");
        }

        (await BackUpAsync(findings: losesFirst ? 1 : 0)).GetTotals().Blobs.ShouldBe(1);

        await VerifyAsync(snapshots: 1);
        await using var metadata = new MemoryMetadataStore();
        await using var storage = new MemoryObjectStorage();
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        await new StoreRestore(Repository, metadata, storage, StorageTiers.None, TimeProvider.System).RunAsync(
            await Repository.ReadManifestsAsync(Token).SingleAsync(Token),
            run,
            Token
        );
        run.Findings().ShouldBeEmpty();
        (await storage.ListAsync(Token).Select(blob => blob.Id.Value).ToListAsync(Token)).ShouldBe(
            [(await GetRecordAsync("a")).Segments[0].BlobId, (await GetRecordAsync("b")).Segments[0].BlobId],
            ignoreOrder: true
        );
    }

    [Fact]
    public async Task A_bucket_restore_joins_the_segments_of_a_version()
    {
        var body = TestBucket.Bytes(20_000);
        await PutAsync("a");
        await RepairAsync("a", await WriteAsync(body[..9000]), await WriteAsync(body[9000..]));
        await BackUpAsync();

        await RestoreBucketAsync("a");

        (await GetRecordAsync("a")).Segments.ShouldHaveSingleItem();
        (await ReadAsync("a")).ShouldBe(body);
    }

    private async Task<Segment> WriteAsync(byte[] bytes)
    {
        using var content = new MemoryStream(bytes);
        var blob = await Blobs.WriteAsync(
            new BlobAddress(Bucket, "", Server.Services.GetRequiredService<BlobIdSource>().Next()),
            content,
            bytes.Length,
            Token
        );
        return new Segment(SegmentKind.Blob, blob.Id.Value, blob.Backend, blob.Locator, blob.Length, blob.StoredLength);
    }

    private async Task ReplaceBlobAsync(string key, string from)
    {
        var source = (await GetRecordAsync(from)).Segments[0];
        var bytes = new byte[ContentWriter.ToBlob(source).Length];
        await using (var stored = await Blobs.OpenAsync(ContentWriter.ToBlob(source), 0, bytes.Length, Token))
        {
            await stored!.ReadExactlyAsync(bytes, Token);
        }

        var keySalt = DataKey.PinBlobId(source.KeySalt, new BlobId(source.FirstBlobId));
        await RepairAsync(
            key,
            await WriteAsync(bytes) with
            {
                Length = source.Length,
                KeySalt = keySalt,
                OriginId = source.FirstBlobId,
            }
        );
    }

    private async Task RepairAsync(string key, params Segment[] segments)
    {
        var version = await GetRecordAsync(key);
        var command = new RestoreVersion
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = (await Store.FindBucketAsync(Bucket, Token))!,
            Version = version with { Segments = [.. segments] },
            Mode = RestoreMode.Repair,
            LatestOrder = version.Order,
        };
        (await Store.ExecuteAsync(command, Token)).IsDone.ShouldBeTrue();
    }

    private async Task RestoreBucketAsync(string deleted)
    {
        await Server.Client.DeleteObjectAsync(Bucket, deleted, Token);
        var (report, run) = (
            new BucketRestoreReport(Target.Name, false),
            new CheckRun("restore", TimeProvider.System.GetUtcNow())
        );
        await Server
            .Services.GetRequiredService<BucketRestore>()
            .RunAsync(Target, new BucketRestoreSettings(Bucket), report, run, Token);
        run.Findings().ShouldBeEmpty();
    }

    private async Task<byte[]> ReadAsync(string key)
    {
        using var response = await Server.Client.GetObjectAsync(Bucket, key, Token);
        using var content = new MemoryStream();
        await response.ResponseStream.CopyToAsync(content, Token);
        return content.ToArray();
    }
}
