using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>Damage to inline object data or to an object's record is detected, as it is in a file.</summary>
public sealed class DamagedRowTests : IDisposable
{
    private readonly IntegrityFixture _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Theory]
    [InlineData("UPDATE inline_bodies SET body = zeroblob(length(body))", "blob-damaged")]
    [InlineData("UPDATE inline_bodies SET body = substr(body, 1, length(body) - 1)", "blob-damaged")]
    [InlineData("UPDATE inline_bodies SET body = x''", "blob-damaged")]
    [InlineData("DELETE FROM inline_bodies", "blob-missing")]
    public async Task Corruption_of_an_inline_row_is_found_by_both_checks_and_fails_reads(string sql, string kind)
    {
        await _bed.ServeAsync(client => IntegrityFixture.PutAsync(client, "small", length: 1000));
        _bed.BlobFiles().ShouldBeEmpty();
        (await _bed.CheckAsync("check", "--deep")).Summary["bytes_read"]!.GetValue<int>().ShouldBe(1000);
        (await _bed.CheckAsync("check")).ShouldBeClean();
        _bed.ExecuteSql(sql);
        var blob = _bed.FirstBlobId();
        (await _bed.CheckAsync("check", "--deep", "--checksums")).ShouldFind(kind, "small", blob);
        (await _bed.CheckAsync("check")).ShouldFind(kind, "small", blob);
        (await _bed.CheckAsync("check", "--repair")).ShouldFind(kind, "small", blob);
        await _bed.ServeAsync(async client =>
        {
            var refused = await Should.ThrowAsync<AmazonS3Exception>(() =>
                client.GetObjectAsync(IntegrityFixture.Bucket, "small", Token)
            );
            refused.ErrorCode.ShouldBe("InternalError");
            await client.DeleteObjectAsync(IntegrityFixture.Bucket, "small", Token);
        });
        (await _bed.CheckAsync("check")).ShouldBeClean();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_record_that_disagrees_with_its_data_about_encryption_is_found(bool isEncrypted)
    {
        await using (var server = await _bed.StartAsync())
        {
            var put = new PutObjectRequest
            {
                BucketName = IntegrityFixture.Bucket,
                Key = "key",
                ContentBody = new string('x', 5000),
                ServerSideEncryptionMethod = isEncrypted ? ServerSideEncryptionMethod.AES256 : null,
            };
            await server.Client.PutObjectAsync(put, Token);
            var metadata = server.Services.GetRequiredService<IMetadataStore>();
            var bucket = (await metadata.FindBucketAsync(IntegrityFixture.Bucket, Token))!;
            var stored = (await metadata.FindObjectAsync(bucket.BucketId, "key", Token))!;
            var wrong = stored with
            {
                Encryption = isEncrypted ? null : new EncryptionRecord(EncryptionMode.SseC, default),
            };
            await metadata.ExecuteAsync(
                new ReplaceRecord(bucket.BucketId, wrong) { Time = stored.LastModified },
                Token
            );
        }

        (await _bed.CheckAsync("check")).ShouldFind("record-inconsistent", "key", _bed.FirstBlobId());
    }

    /// <summary>Overwrites an object's record without any check.</summary>
    private sealed record ReplaceRecord(long BucketId, ObjectRecord Version) : MetadataCommand<bool>
    {
        public override bool Apply(IMetadataTransaction transaction)
        {
            transaction.PutObject(BucketId, Version);
            return true;
        }
    }
}
