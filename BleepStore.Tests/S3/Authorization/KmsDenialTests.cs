using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Authorization;

/// <summary>A Deny that names a <c>kms:</c> action applies to SSE-KMS, and no Allow is needed.</summary>
public sealed class KmsDenialTests(KmsDenialTests.Fixture fixture) : IClassFixture<KmsDenialTests.Fixture>
{
    private const string AllowS3 = "{'Effect':'Allow','Action':'s3:*','Resource':'*'}";
    private const string Decrypt = "'Action':'kms:Decrypt',";
    private const string DecryptAny = Decrypt + "'Resource':'*','Condition':";

    private static readonly (string, string)[] Encrypted = [("x-amz-server-side-encryption", "aws:kms")];

    private readonly TestIam _iam = new(fixture.Server);

    [Theory]
    [InlineData(Decrypt + "'Resource':'*'", 403)]
    [InlineData("'Action':'KMS:*','Resource':'arn:aws:kms:*:*:key/*'", 403)]
    [InlineData(Decrypt + "'Resource':'arn:aws:kms:*:*:alias/pay*'", 403)]
    [InlineData(Decrypt + "'Resource':'arn:aws:kms:eu-west-1:111122223333:alias/payroll'", 403)]
    [InlineData(Decrypt + "'Resource':'arn:aws:kms:*:*:alias/other'", 200)]
    [InlineData(Decrypt + "'NotResource':'arn:aws:kms:*:*:alias/payroll'", 200)]
    [InlineData(Decrypt + "'NotResource':'arn:aws:kms:*:*:alias/other'", 403)]
    [InlineData("'Action':'kms:GenerateDataKey','Resource':'*'", 200)]
    [InlineData("'NotAction':'s3:*','Resource':'*'", 200)]
    [InlineData("'Action':'*','NotResource':'~*'", 200)]
    [InlineData(DecryptAny + "{'StringNotEquals':{'kms:ViaService':'s3.us-east-1.amazonaws.com'}}", 200)]
    [InlineData(DecryptAny + "{'Bool':{'aws:ViaAWSService':'false'}}", 200)]
    [InlineData(DecryptAny + "{'ForAnyValue:StringEquals':{'kms:ResourceAliases':'alias/payroll'}}", 403)]
    [InlineData(DecryptAny + "{'StringLike':{'kms:EncryptionContext:aws:s3:arn':'~*/pay'}}", 403)]
    [InlineData(DecryptAny + "{'StringLike':{'kms:EncryptionContext:aws:s3:arn':'~*/other'}}", 200)]
    [InlineData(DecryptAny + "{'StringEquals':{'kms:EncryptionContext:Team':'hr'}}", 403)]
    [InlineData(DecryptAny + "{'IpAddress':{'aws:SourceIp':'127.0.0.0/8'}}", 403)]
    public async Task A_deny_applies_by_its_action_resource_and_conditions(string deny, int status)
    {
        var bucket = await CreateBucketAsync();
        var user = await _iam.CreateUserAsync($"{AllowS3},{{'Effect':'Deny',{deny}}}");

        (await user.Client.S3Async("GET", $"/{bucket}/pay")).Status.ShouldBe(status);
        (await user.Client.S3Async("GET", $"/{bucket}/plain")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("kms:Decrypt", 403, 200)]
    [InlineData("kms:GenerateDataKey", 200, 403)]
    public async Task Each_operation_uses_the_action_that_it_uses_on_AWS(string action, int reads, int writes)
    {
        var bucket = await CreateBucketAsync();
        var user = (
            await _iam.CreateUserAsync($"{AllowS3},{{'Effect':'Deny','Action':'{action}','Resource':'*'}}")
        ).Client;
        var upload = await fixture.Server.SendAsync("POST", $"/{bucket}/large?uploads", headers: Encrypted);

        (await user.S3Async("HEAD", $"/{bucket}/pay")).Status.ShouldBe(200);
        (await user.S3Async("HEAD", $"/{bucket}/pay", "", ("x-amz-checksum-mode", "ENABLED"))).Status.ShouldBe(reads);
        (
            await user.S3Async("GET", $"/{bucket}/pay?attributes", "", ("x-amz-object-attributes", "ETag"))
        ).Status.ShouldBe(reads);
        (await user.S3Async("PUT", $"/{bucket}/copy", "", ("x-amz-copy-source", $"{bucket}/pay"))).Status.ShouldBe(
            reads
        );
        (await user.S3Async("PUT", $"/{bucket}/new", "x", Encrypted)).Status.ShouldBe(writes);
        (
            await user.S3Async("PUT", $"/{bucket}/new", "", [.. Encrypted, ("x-amz-copy-source", $"{bucket}/plain")])
        ).Status.ShouldBe(writes);
        (await user.S3Async("POST", $"/{bucket}/new?uploads", "", Encrypted)).Status.ShouldBe(writes);
        (
            await user.S3Async("PUT", $"/{bucket}/large?partNumber=1&uploadId={upload.Element("UploadId")}", "x")
        ).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_session_policy_applies_only_through_its_deny()
    {
        var bucket = await CreateBucketAsync();
        var role = await _iam.CreateRoleAsync(
            "{'Effect':'Allow','Principal':{'AWS':'*'},'Action':'sts:AssumeRole'}",
            AllowS3
        );

        (await ReadAsync(AllowS3)).ShouldBe(200);
        (await ReadAsync(AllowS3 + ",{'Effect':'Deny','Action':'kms:*','Resource':'*'}")).ShouldBe(403);

        async Task<int> ReadAsync(string statements)
        {
            var session = await _iam.Root.StsAsync(
                "AssumeRole",
                ("RoleArn", role),
                ("RoleSessionName", "session"),
                ("Policy", TestIam.Policy(statements))
            );
            return (await _iam.ClientOf(session).S3Async("GET", $"/{bucket}/pay")).Status;
        }
    }

    [Fact]
    public async Task A_public_policy_serves_no_SSE_KMS_object_to_anonymous_callers()
    {
        var bucket = await CreateBucketAsync();
        var policy = TestIam.Policy(
            $"{{'Effect':'Allow','Principal':'*','Action':'s3:GetObject','Resource':'~{bucket}/*'}}"
        );
        (await _iam.Root.S3Async("PUT", $"/{bucket}?policy", policy)).Status.ShouldBe(204);

        (await fixture.Server.SendUnsignedAsync("GET", $"/{bucket}/pay")).Status.ShouldBe(403);
        (await fixture.Server.SendUnsignedAsync("GET", $"/{bucket}/plain")).Status.ShouldBe(200);
    }

    private async Task<string> CreateBucketAsync()
    {
        var bucket = await _iam.CreateBucketAsync("plain");
        var context = ("x-amz-server-side-encryption-context", Convert.ToBase64String("""{"Team":"hr"}"""u8));
        (await _iam.Root.S3Async("PUT", $"/{bucket}/pay", "salaries", [.. Encrypted, context])).Status.ShouldBe(200);
        return bucket;
    }

    /// <summary>A server whose default KMS key is <c>alias/payroll</c>.</summary>
    public sealed class Fixture : IAsyncLifetime
    {
        public TestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() =>
            Server = await TestServer.StartAsync(options =>
                options
                    .Set("encryption.kms.keys.0.id", "alias/payroll")
                    .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]))
            );

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
