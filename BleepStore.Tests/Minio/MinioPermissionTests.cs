using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Minio.MinioModeFixture;

namespace BleepStore.Tests.Minio;

/// <summary>The permissions that reading and writing objects imply in MinIO mode.</summary>
public sealed class MinioPermissionTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    [Theory]
    [InlineData("GET", "absent", "accept", "*/*", 404, "s3:ListBucket")]
    [InlineData("GET", "absent", "accept", "*/*", 404, "s3:GetObject")]
    [InlineData("PUT", "new", "x-amz-copy-source", "BUCKET/absent", 404, "s3:ListBucket")]
    [InlineData("PUT", "new", "x-amz-copy-source", "BUCKET/tagged", 200, "s3:GetObjectTagging")]
    [InlineData("PUT", "new", "x-amz-copy-source", "BUCKET/tagged", 200, "s3:PutObjectTagging")]
    [InlineData("PUT", "new", "x-amz-tagging", "a=b", 200, "s3:PutObjectTagging")]
    [InlineData("PUT", "new", "x-amz-acl", "bucket-owner-full-control", 200, "s3:PutObjectAcl")]
    [InlineData("POST", "new?uploads", "x-amz-acl", "bucket-owner-read", 200, "s3:PutObjectAcl")]
    [InlineData("PUT", "new", "x-amz-grant-read", "id=other", 403, "s3:PutObjectAcl")]
    [InlineData("PUT", "tagged?acl", "x-amz-acl", "bucket-owner-full-control", 403, "s3:PutObjectAcl")]
    [InlineData("GET", "tagged?tagging", "accept", "*/*", 403, "s3:GetObjectTagging")]
    [InlineData("GET", "absent?tagging", "accept", "*/*", 403, "s3:GetObjectTagging")]
    public async Task A_permission_is_implied_only_in_MinIO_mode_and_without_a_Deny(
        string method,
        string target,
        string header,
        string value,
        int status,
        string denied
    )
    {
        var bucket = await fixture.CreateBucketAsync();
        var allowed = $"{Statement("s3:GetObject", bucket + "/*")},{Statement("s3:PutObject", bucket + "/*")}";

        (await SendAsync(fixture.Minio, allowed)).ShouldBe(status);
        (await SendAsync(fixture.Minio, $"{allowed},{Statement(denied, "*", "Deny")}")).ShouldBe(403);
        (await SendAsync(fixture.Aws, allowed)).ShouldBe(403);

        async Task<int> SendAsync(TestServer server, string statements)
        {
            await server.SendAsync("PUT", $"/{bucket}/tagged", "x", headers: ("x-amz-tagging", "a=b"));
            var user = await fixture.CreateUserAsync(server, statements);
            var sent = (header, value.Replace("BUCKET", bucket, StringComparison.Ordinal));
            return (await server.SendAsync(method, $"/{bucket}/{target}", "", user.Signer, sent)).Status;
        }
    }

    [Fact]
    public async Task The_public_learns_of_missing_objects_only_in_public_folders()
    {
        var bucket = await fixture.CreateBucketAsync();
        var statement =
            $$"""{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket}}/open/*"}""";
        await fixture.Minio.SendAsync("PUT", $"/{bucket}?policy", Policy(statement));

        var missing = await fixture.Minio.SendUnsignedAsync("GET", $"/{bucket}/open/absent");

        (missing.Status, missing.Header("Vary")).ShouldBe((404, "Origin"));
        (await fixture.Minio.SendUnsignedAsync("GET", $"/{bucket}/absent")).Status.ShouldBe(403);
    }
}
