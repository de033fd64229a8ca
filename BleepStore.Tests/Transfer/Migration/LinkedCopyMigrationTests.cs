using Amazon.S3.Model;

namespace BleepStore.Tests.Transfer.Migration;

/// <summary>A linked copy with more segments than the target engine can change in one commit.</summary>
[Slow]
public sealed class LinkedCopyMigrationTests : MigrationTest
{
    private const string Message = "'copy' is a linked copy of 15 parts, but this metadata engine allows 14";

    [Fact]
    public async Task An_import_and_a_restore_name_the_copy_that_does_not_fit()
    {
        await Source.ServeAsync(async server =>
        {
            var (client, parts) = (server.Client, new List<PartETag>());
            await client.PutBucketAsync("bucket", Token);
            await PutAsync(server, "bucket", "part", 5 << 20);
            var id = (await client.InitiateMultipartUploadAsync("bucket", "large", Token)).UploadId;
            foreach (var number in Enumerable.Range(1, 15))
            {
                parts.Add(new PartETag(number, (await client.CopyPartAsync("bucket", "part", "bucket", "large", id, number, Token)).ETag));
            }

            await client.CompleteMultipartUploadAsync(new CompleteMultipartUploadRequest { BucketName = "bucket", Key = "large", UploadId = id, PartETags = parts }, Token);
            await client.CopyObjectAsync("bucket", "large", "bucket", "copy", Token);
            await client.DeleteObjectAsync("bucket", "large", Token);
        });
        var (backup, restored) = (Path.Combine(Root, "backup"), new MigrationStore(Path.Combine(Root, "restored"), "restored"));
        await Source.RunAsync(0, "meta", "export", ExportPath);
        await Source.RunAsync(0, "backup", backup, "--with-root-key");
        await Target.UseEngineAsync("dynamodb");
        await restored.UseEngineAsync("dynamodb");

        (await ImportAsync(4)).ShouldContain(Message);
        (await restored.RunAsync(1, "restore", backup)).ShouldContain(Message);
    }
}
