using Amazon.S3;
using Amazon.S3.Model;

namespace BleepStore.Tests.Transfer.MetadataExportImport;

/// <summary>A linked copy with more segments than the target engine can change in one commit.</summary>
[Part(Parts.Services)]
public sealed class LinkedCopyMigrationTests : MigrationTest
{
    private const string Message = "more than the 14 parts that this metadata engine allows (1): \"bucket/copy\"";

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_restore_joins_the_copy_that_does_not_fit_and_an_import_names_it()
    {
        TestLinks.RequireHardLinks();
        await Source.ServeAsync(async server =>
        {
            var (client, parts) = (server.Client, new List<PartETag>());
            await client.PutBucketAsync("bucket", Token);
            await PutAsync(server, "bucket", "part", 5 << 20);
            var id = (await client.InitiateMultipartUploadAsync("bucket", "large", Token)).UploadId;
            foreach (var number in Enumerable.Range(1, 15))
            {
                parts.Add(
                    new PartETag(
                        number,
                        (await client.CopyPartAsync("bucket", "part", "bucket", "large", id, number, Token)).ETag
                    )
                );
            }

            await client.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest
                {
                    BucketName = "bucket",
                    Key = "large",
                    UploadId = id,
                    PartETags = parts,
                },
                Token
            );
            await client.CopyObjectAsync("bucket", "large", "bucket", "copy", Token);
            await client.CopyObjectAsync(
                new CopyObjectRequest
                {
                    SourceBucket = "bucket",
                    SourceKey = "copy",
                    DestinationBucket = "bucket",
                    DestinationKey = "encrypted",
                    ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
                },
                Token
            );
            await client.DeleteObjectAsync("bucket", "large", Token);
        });
        var (backup, restored) = (
            Path.Combine(Root, "backup"),
            new MigrationStore(Path.Combine(Root, "restored"), "restored")
        );
        await Source.RunAsync(0, "meta", "export", ExportPath);
        await Source.RunAsync(0, "backup", backup, "--with-root-key");
        await Target.UseEngineAsync("dynamodb");
        await restored.UseEngineAsync("dynamodb");

        (await ImportAsync(1, "--dry-run")).ShouldContain(Message);
        (await ImportAsync(1)).ShouldContain(Message);
        await restored.RunAsync(0, "restore", backup);

        await restored.RunAsync(0, "check", "--deep");
        await restored.ServeAsync(async server =>
        {
            foreach (var key in (string[])["copy", "encrypted"])
            {
                using var response = await server.Client.GetObjectAsync("bucket", key, Token);
                await response.ResponseStream.CopyToAsync(Stream.Null, Token);
                response.ContentLength.ShouldBe(15 * (5 << 20));
                await server.Client.DeleteObjectAsync("bucket", key, Token);
            }
        });
    }
}
