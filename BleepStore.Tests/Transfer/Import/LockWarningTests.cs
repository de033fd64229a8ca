using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Transfer.Replication.Destinations;
using static BleepStore.Tests.Transfer.Import.ImportFixture;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>An import warns of the locks that it creates or omits, and skips a version whose lock it cannot read.</summary>
public sealed class LockWarningTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Source => fixture.Source.Client;

    private AmazonS3Client Target => fixture.Target.Client;

    [Fact]
    public async Task A_dry_run_names_the_latest_date_of_the_compliance_locks()
    {
        await CreateVaultAsync(Source, "dates");
        foreach (var (mode, year) in new[] { ("COMPLIANCE", 2098), ("COMPLIANCE", 2097), ("GOVERNANCE", 2099) })
        {
            await PutAsync(Source, "dates", "key", "data", put =>
            {
                put.ObjectLockMode = mode;
                put.ObjectLockRetainUntilDate = new DateTime(year, 1, 1, 0, 0, 0, DateTimeKind.Utc);
            });
        }

        (await fixture.RunAsync(0, "dates", "--dry-run")).ShouldMatch(
            "2 versions would get a compliance retention.*2098-01-01"
        );
        await fixture.RunAsync(0, "dates");
        (await fixture.RunAsync(0, "dates", "--dry-run")).ShouldNotContain("compliance");
    }

    [Fact]
    public async Task Versions_that_do_not_get_the_default_retention_are_counted()
    {
        await Source.PutBucketAsync("vault", Token);
        await PutAsync(Source, "vault", "key", "data");
        await CreateVaultAsync(Target, "vault");
        var configuration = new ObjectLockConfiguration
        {
            ObjectLockEnabled = ObjectLockEnabled.Enabled,
            Rule = new()
            {
                DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = 30 },
            },
        };
        await Target.PutObjectLockConfigurationAsync(
            new() { BucketName = "vault", ObjectLockConfiguration = configuration },
            Token
        );

        (await fixture.RunAsync(0, "vault", "--dry-run")).ShouldContain("1 version would get no retention");
        (await fixture.RunAsync(0, "vault")).ShouldContain("1 version got no retention");
    }

    [Fact]
    public async Task A_lock_that_is_unreadable_under_one_prefix_is_reported_and_never_released()
    {
        const string Bucket = "partial";
        await CreateVaultAsync(Source, Bucket);
        await PutAsync(Source, Bucket, "open", "data");
        await PutAsync(Source, Bucket, "secret/key", "data");
        await ObjectLocks.HoldAsync(Source, Bucket, "secret/key", "ON");
        var root = new QueryClient(fixture.Source);
        var (key, secret) = await root.CreateUserWithKeyAsync("mover");
        const string Policy = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"},
            {"Effect":"Deny","Action":["s3:GetObjectRetention","s3:GetObjectLegalHold"],"Resource":"arn:aws:s3:::partial/secret/*"}]}
            """;
        (
            await root.IamAsync("PutUserPolicy", ("UserName", "mover"), ("PolicyName", "p"), ("PolicyDocument", Policy))
        ).Ok();

        (await RunAsMoverAsync(1)).ShouldMatch("not copied: partial/secret/key.*--accept-differences partial");
        (await ListAsync(Target, Bucket)).ShouldBe(["open"]);
        (await RunAsMoverAsync(0, "--accept-differences", Bucket)).ShouldContain(
            "cannot read the locks of 1 version, such as secret/key"
        );
        (await RunAsMoverAsync(1, "--verify")).ShouldContain("cannot read the locks of 1 version");

        await fixture.RunAsync(0, Bucket);
        (await RunAsMoverAsync(1)).ShouldContain("can no longer read its lock");
        (await Target.GetObjectMetadataAsync(Bucket, "secret/key", Token)).ObjectLockLegalHoldStatus.Value.ShouldBe(
            "ON"
        );

        Task<string> RunAsMoverAsync(int exitCode, params string[] options) =>
            RunAsync(
                exitCode,
                CreateEnvironment(key, secret, fixture.Target),
                fixture.Source.Endpoint,
                fixture.Target.Endpoint,
                [$"s3://{Bucket}", .. options]
            );
    }

    private static Task<PutBucketResponse> CreateVaultAsync(AmazonS3Client client, string name) =>
        client.PutBucketAsync(new PutBucketRequest { BucketName = name, ObjectLockEnabledForBucket = true }, Token);
}
