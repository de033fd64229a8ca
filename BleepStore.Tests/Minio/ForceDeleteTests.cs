using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Minio.MinioModeFixture;

namespace BleepStore.Tests.Minio;

/// <summary>Deleting a prefix or a bucket with <c>x-minio-force-delete</c>.</summary>
public sealed class ForceDeleteTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private static readonly (string, string) Force = ("x-minio-force-delete", "true");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Minio => fixture.Minio;

    [Theory]
    [InlineData("a", false, "a-b ab")]
    [InlineData("a", true, "a-b ab")]
    [InlineData("a/", true, "a a a-b ab")]
    [InlineData("a/b", false, "a a-b a/1 ab")]
    public async Task Deletes_all_versions_of_a_key_and_of_the_keys_below_it(
        string key,
        bool isVersioned,
        string remaining
    )
    {
        var bucket = await CreateAsync(isVersioned, "a", "a", "a-b", "a/1", "a/b/2", "ab");
        await Minio.SendAsync("DELETE", $"/{bucket}/a/b/2");
        (await Minio.SendAsync("DELETE", $"/{bucket}/{key}", headers: Force)).Status.ShouldBe(204);
        (await ListAsync(bucket)).ShouldBe(remaining);
    }

    [Fact]
    public async Task A_key_with_a_leading_slash_never_deletes_the_keys_without_it()
    {
        var bucket = await CreateAsync(isVersioned: false, "a", "a/1");
        (await Minio.SendAsync("DELETE", $"/{bucket}//a", headers: Force)).Outcome.ShouldBe("400 InvalidArgument");
        (await ListAsync(bucket)).ShouldBe("a a/1");
    }

    [Fact]
    public async Task A_Deny_that_an_earlier_release_dropped_from_a_policy_still_protects_the_bucket()
    {
        var bucket = await CreateAsync(isVersioned: false, "a");
        var user = await fixture.CreateUserAsync(Minio, Statement("s3:*", "*"));
        var identities = Minio.Services.GetRequiredService<IdentityEditor>();
        var document = $$"""{"Version":"2012-10-17","Statement":[{{Statement("s3:*", "*")}}]}""";
        (
            await new QueryClient(Minio, Minio.AccessKey, Minio.SecretKey).IamAsync(
                "CreatePolicy",
                ("PolicyName", "old"),
                ("PolicyDocument", document)
            )
        ).Ok();
        var policy = await identities.FindAsync(
            Minio.Services.GetRequiredService<RootAccount>().Id,
            IdentityKind.Policy,
            "old",
            Token
        );
        var source = document.Replace(
            "]}",
            "," + Statement("s3:ForceDeleteBucket", "*", "Deny") + "]}",
            StringComparison.Ordinal
        );
        await identities.ChangeAsync(policy!, new ReplacePolicyDocument(document, source, []), Token);

        var denied = await Minio.SendAsync("DELETE", "/" + bucket, "", user.Signer, Force);
        await identities.ChangeAsync(policy!, new ReplacePolicyDocument(document, SourceDocument: null, []), Token);

        denied.Outcome.ShouldBe("403 AccessDenied");
        (await ListAsync(bucket)).ShouldBe("a");
        (await Minio.SendAsync("DELETE", "/" + bucket, "", user.Signer, Force)).Status.ShouldBe(204);
    }

    [Fact]
    public async Task Deletes_a_bucket_with_several_pages_of_versions()
    {
        var bucket = await CreateAsync(isVersioned: true, "a", "b");
        await Minio.SendAsync(
            "POST",
            $"/{bucket}?delete",
            $"<Delete>{string.Concat(Enumerable.Repeat("<Object><Key>a</Key></Object>", 600))}</Delete>"
        );
        (await Minio.SendAsync("DELETE", "/" + bucket, headers: ("x-minio-force-delete", "false"))).Outcome.ShouldBe(
            "409 BucketNotEmpty"
        );
        (await Minio.SendAsync("DELETE", "/" + bucket, headers: ("x-minio-force-delete", "yes"))).Outcome.ShouldBe(
            "400 InvalidArgument"
        );
        (await Minio.SendAsync("DELETE", "/" + bucket, headers: Force)).Status.ShouldBe(204);
        (await Minio.SendAsync("HEAD", "/" + bucket)).Status.ShouldBe(404);
    }

    [Theory]
    [InlineData("", "s3:DeleteObject", "/a/2")]
    [InlineData("", "s3:ForceDeleteBucket", "")]
    [InlineData("/a", "s3:DeleteObject", "/a/2")]
    [InlineData("/a", "s3:DeleteObjectVersion", "/a/2")]
    public async Task Deletes_nothing_if_one_permission_is_missing(string target, string action, string resource)
    {
        var bucket = await CreateAsync(isVersioned: true, "a", "a/1", "a/2");
        var user = await fixture.CreateUserAsync(
            Minio,
            Statement("s3:*", "*") + "," + Statement(action, bucket + resource, "Deny")
        );
        (await Minio.SendAsync("DELETE", $"/{bucket}{target}", "", user.Signer, Force)).Outcome.ShouldBe(
            "403 AccessDenied"
        );
        (await ListAsync(bucket)).ShouldBe("a a/1 a/2");
    }

    [Fact]
    public async Task Is_rejected_in_a_bucket_with_Object_Lock()
    {
        await Minio.SendAsync("PUT", "/locked", headers: ("x-amz-bucket-object-lock-enabled", "true"));
        await Minio.SendAsync("PUT", "/locked/a/1", "x");
        (await Minio.SendAsync("DELETE", "/locked/a", headers: Force)).Status.ShouldBe(400);
        (await Minio.SendAsync("DELETE", "/locked", headers: Force)).Status.ShouldBe(405);
        (await ListAsync("locked")).ShouldBe("a/1");
    }

    [Fact]
    public async Task Cannot_widen_a_presigned_a_conditional_or_a_versioned_delete()
    {
        var bucket = await CreateAsync(isVersioned: false, "a", "a/1");
        var request = new TestRequest("DELETE", $"/{bucket}/a", Minio.Endpoint.Authority);
        new TestSigner(Minio.AccessKey, Minio.SecretKey, Minio.Region).Presign(
            request,
            TimeProvider.System.GetUtcNow()
        );
        (await Minio.SendAsync(request.With("x-minio-force-delete", "true"))).Outcome.ShouldBe("403 AccessDenied");
        (await Minio.SendAsync("DELETE", $"/{bucket}/a?versionId=null", headers: Force)).Status.ShouldBe(400);
        (await Minio.SendAsync("DELETE", $"/{bucket}/a", headers: [Force, ("If-Match", "\"other\"")])).Status.ShouldBe(
            400
        );
        (await ListAsync(bucket)).ShouldBe("a a/1");
    }

    [Fact]
    public async Task Replicas_are_kept()
    {
        var source = await CreateAsync(isVersioned: true);
        var copy = await CreateAsync(isVersioned: true);
        var rule = ReplicationSource.Rule(
            copy,
            more: "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
        );
        (await Minio.SendAsync("PUT", $"/{source}?replication", ReplicationSource.Document(rule))).Status.ShouldBe(200);
        await Minio.SendAsync("PUT", $"/{source}/a", "x");
        await TestTimeout.UntilAsync(async () => await ListAsync(copy) == "a", "the replica");

        (await Minio.SendAsync("DELETE", $"/{source}/a", headers: Force)).Status.ShouldBe(204);

        // The changes of one key arrive in order, so a deletion would arrive before this version.
        var version = (await Minio.SendAsync("PUT", $"/{source}/a", "y")).Header("x-amz-version-id");
        await TestTimeout.UntilAsync(
            async () => (await Minio.SendAsync("GET", $"/{copy}/a?versionId={version}")).Status == 200,
            "the second replica"
        );
        (await ListAsync(copy)).ShouldBe("a a");
    }

    private async Task<string> CreateAsync(bool isVersioned, params string[] keys)
    {
        var bucket = await fixture.CreateBucketAsync();
        if (isVersioned)
        {
            await Minio.SendAsync(
                "PUT",
                $"/{bucket}?versioning",
                "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            );
        }

        foreach (var key in keys)
        {
            (await Minio.SendAsync("PUT", $"/{bucket}/{key}", "x")).Status.ShouldBe(200);
        }

        return bucket;
    }

    private async Task<string> ListAsync(string bucket) =>
        string.Join(' ', (await Minio.SendAsync("GET", $"/{bucket}?versions")).Elements("Key"));
}
