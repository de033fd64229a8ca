using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Integrity;
using BleepStore.Storage;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Rewind;
using Microsoft.Extensions.DependencyInjection;
using Algorithm = BleepStore.S3.Wire.Checksums.ChecksumAlgorithm;

namespace BleepStore.Tests.EndToEnd.Copies;

/// <summary>Copies that share their source's files, as S3 clients see them.</summary>
public sealed class LinkedCopyTests : LinkedCopyTest
{
    // The last part is inline.
    private static readonly byte[] InParts = TestBytes.Make((2 * PartBytes) + 100);
    private static readonly byte[] Large = TestBytes.Make(LargeBytes, offset: 7);

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Renaming_an_object_writes_no_data_and_gives_the_digests_of_a_written_copy(int disks)
    {
        await StartAsync(disks);
        await PutInPartsAsync("parts", InParts);
        await PutAsync("single", Large);
        var (files, bytes) = (ListFiles().Count, MeasureFiles());

        foreach (var (key, content) in new[] { ("parts", InParts), ("single", Large) })
        {
            var first = await CopyAsync(key, "first", request =>
                request.ChecksumAlgorithm = ChecksumAlgorithm.CRC64NVME
            );
            var second = await CopyAsync("first", key + "-renamed", request =>
                request.ChecksumAlgorithm = ChecksumAlgorithm.SHA256
            );
            var edited = await CopyAsync(key + "-renamed", key + "-renamed", request =>
                request.MetadataDirective = S3MetadataDirective.REPLACE
            );

            new[] { first, second, edited }
                .Select(copy => copy.ETag.Trim('"'))
                .Distinct()
                .ShouldBe([TestBucket.Md5(content)]);
            first.ChecksumCRC64NVME.ShouldBe(TestBucket.Checksum(Algorithm.Crc64Nvme, content));
            (second.ChecksumSHA256, edited.ChecksumSHA256).ShouldBe(
                (TestBucket.Checksum(Algorithm.Sha256, content), second.ChecksumSHA256)
            );
            MeasureFiles().ShouldBe(bytes);
            await S3.DeleteObjectAsync(Bucket, key, Token);
            await S3.DeleteObjectAsync(Bucket, "first", Token);
        }

        await CollectUntilAsync(() => ListFiles().Count == files);
        await ShouldReadAsync("parts-renamed", InParts);
        await ShouldReadAsync("single-renamed", Large);
        await ShouldBeIntactAsync();

        await S3.DeleteObjectsAsync(
            new DeleteObjectsRequest
            {
                BucketName = Bucket,
                Objects = [new() { Key = "parts-renamed" }, new() { Key = "single-renamed" }],
            },
            Token
        );
        await CollectUntilAsync(() => ListFiles().Count == 0);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Part_copies_link_the_whole_parts_in_their_ranges_and_write_the_rest(int disks)
    {
        await StartAsync(disks);
        var eTag = await PutInPartsAsync("source", InParts);
        var bytes = MeasureFiles();

        (
            await CopyPartsAsync("same", (0, PartBytes), (PartBytes, 2 * PartBytes), (2 * PartBytes, InParts.Length))
        ).ShouldBe(eTag);
        await CopyPartsAsync("shifted", (PartBytes - 10, InParts.Length - 5));
        MeasureFiles().ShouldBe(bytes);
        await CopyPartsAsync("inner", (1, PartBytes));

        (await BlobsOfAsync("shifted")).Select(blob => blob.IsLink).ShouldBe([false, true, false]);
        (await BlobsOfAsync("inner")).Select(blob => blob.IsLink).ShouldBe([false]);
        await S3.DeleteObjectAsync(Bucket, "source", Token);
        await ShouldReadAsync("same", InParts);
        await ShouldReadAsync("shifted", InParts[(PartBytes - 10)..^5]);
        await ShouldReadAsync("inner", InParts[1..PartBytes]);
        await ShouldBeIntactAsync();
    }

    [Fact]
    public async Task A_copy_to_or_from_an_encrypted_object_is_written()
    {
        await StartAsync(disks: 1);
        await PutAsync("plain", Large);

        await CopyAsync("plain", "encrypted", request =>
            request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256
        );
        await CopyAsync("encrypted", "again");

        MeasureFiles().ShouldBeGreaterThan(3L * LargeBytes);
        await ShouldReadAsync("again", Large);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rewind_links_the_version_that_it_restores()
    {
        await StartAsync(disks: 1);
        await S3.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await PutInPartsAsync("parts", InParts);
        await CopyAsync("parts", "copy");
        var (time, bytes) = (TimeProvider.System.GetUtcNow(), MeasureFiles());
        await TestTimeout.UntilAsync(() => TimeProvider.System.GetUtcNow() > time.AddMilliseconds(20));
        await PutAsync("parts", [1]);
        await PutAsync("copy", [2]);

        await RunAsync("bucket", "rewind", Bucket, "--to", RewindSettings.Format(time.AddMilliseconds(10)), "--yes");

        MeasureFiles().ShouldBe(bytes);
        await ShouldReadAsync("parts", InParts);
        await ShouldReadAsync("copy", InParts);
        await ShouldBeIntactAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_backup_restores_each_copy_as_files_of_its_own_which_can_be_linked_again()
    {
        await StartAsync(disks: 1);
        await PutInPartsAsync("source", InParts);
        await CopyAsync("source", "copy");
        var bytes = MeasureFiles();

        await RestoreFromBackupAsync();
        await CopyAsync("copy", "third");

        MeasureFiles().ShouldBe(2 * bytes);
        await ShouldReadAsync("copy", InParts);
        await ShouldReadAsync("third", InParts);
        await ShouldBeIntactAsync();
    }

    [Fact]
    public async Task On_one_disk_corruption_is_reported_for_both_objects_and_is_not_copied()
    {
        await StartAsync(disks: 1);
        await PutAsync("source", Large);
        await CopyAsync("source", "copy");

        await CorruptAsync(ListFiles()[0]);

        (await FsckAsync()).Select(finding => finding.Location.Key).ShouldBe(["source", "copy"], ignoreOrder: true);
        (await ScrubAsync()).Select(finding => finding.Location.Key).ShouldBe(["source", "copy"], ignoreOrder: true);
        (await Should.ThrowAsync<AmazonS3Exception>(() => CopyAsync("copy", "third"))).ErrorCode.ShouldBe(
            "InternalError"
        );
        ListFiles().Count.ShouldBe(2);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_scrub_compares_the_digests_of_a_copy_that_has_several_blobs()
    {
        await StartAsync(disks: 1);
        await PutInPartsAsync("source", InParts);
        await CopyAsync("source", "copy");
        var (id, storage) = ((await BlobsOfAsync("copy"))[1], Server.Services.GetRequiredService<IObjectStorage>());

        await storage.DeleteAsync(new StoredBlob(id, storage.Name, "", PartBytes, PartBytes), Token);
        await storage.WriteAsync(new BlobAddress("", "", id), new TestSource(PartBytes), PartBytes, Token);

        (await ScrubAsync())
            .Select(finding => (finding.Location.Key, finding.Kind))
            .ShouldBe([("copy", FindingKind.ContentWrong)]);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Copies_that_race_with_overwrites_and_garbage_collection_hold_one_whole_version(int disks)
    {
        await StartAsync(disks);
        byte[][] versions = [Large, TestBytes.Make(LargeBytes)];
        await PutAsync("source", versions[0]);

        for (var round = 1; round <= 6; round++)
        {
            var (first, second) = (CopyAsync("source", "a"), CopyAsync("source", "b"));
            await Task.WhenAll(first, second, PutAsync("source", versions[round % 2]), CollectUntilAsync(() => true));

            (await first).ETag.Trim('"').ShouldBe(TestBucket.Md5(await GetAsync("a")));
            (await second).ETag.Trim('"').ShouldBe(TestBucket.Md5(await GetAsync("b")));
        }

        await CollectUntilAsync(() => ListFiles().Count == 3 * disks);
        await ShouldBeIntactAsync();
    }

    private async Task<string> CopyPartsAsync(string key, params (int Start, int End)[] ranges)
    {
        var (id, parts) = ((await S3.InitiateMultipartUploadAsync(Bucket, key, Token)).UploadId, new List<PartETag>());
        foreach (var (start, end) in ranges)
        {
            var request = new CopyPartRequest
            {
                SourceBucket = Bucket,
                SourceKey = "source",
                DestinationBucket = Bucket,
                DestinationKey = key,
                UploadId = id,
                PartNumber = parts.Count + 1,
                FirstByte = start,
                LastByte = end - 1,
            };
            parts.Add(new PartETag(parts.Count + 1, (await S3.CopyPartAsync(request, Token)).ETag));
            parts[^1].ETag.Trim('"').ShouldBe(TestBucket.Md5(InParts[start..end]));
        }

        return await CompleteAsync(key, id, parts);
    }
}
