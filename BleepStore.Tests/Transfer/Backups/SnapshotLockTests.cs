using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>What Object Lock means for a new snapshot and for a prune.</summary>
[Part(Parts.Slow)]
public sealed class SnapshotLockTests : IAsyncLifetime
{
    private const string Bucket = "backups";
    private const string Target = "s3://backups/store";

    private readonly TemporaryDirectory _directory = new();
    private TestServer _provider = null!;
    private TestDeployment _store = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _provider = await TestServer.StartAsync();
        _store = new TestDeployment(_directory.Join("store"))
        {
            CommandVariables =
            {
                ["AWS_ENDPOINT_URL_S3"] = _provider.Endpoint.ToString(),
                ["AWS_REGION"] = _provider.Region,
                ["AWS_ACCESS_KEY_ID"] = _provider.AccessKey,
                ["AWS_SECRET_ACCESS_KEY"] = _provider.SecretKey,
            },
        };
        await _store.StartAsync();
        await _store.PutAsync("photo", TestBucket.Bytes(200_000, 1));
        await _store.PutAsync("draft", TestBucket.Bytes(20_000, 2));
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        await _provider.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(14, false)]
    [InlineData(14, true)]
    public async Task Reused_files_are_locked_for_at_least_half_of_the_period(int? daysLeft, bool isEncrypted)
    {
        await CreateBucketAsync(denied: "s3:DeleteBucket");
        await (daysLeft is { } days ? RetainAsync(days) : Task.CompletedTask);
        if (isEncrypted)
        {
            _store.CommandVariables["BLEEPSTORE__BACKUP__PASSWORD"] = "password";
        }

        await _store.RunSuccessfullyAsync("backup", Target, "--with-root-key");
        await RetainAsync(days: 30);

        await _store.RunSuccessfullyAsync("backup", Target, "--keep", "1");

        var files = (await _provider.Client.ListObjectsAsync(Bucket, Token)).S3Objects;
        files.ShouldContain(file => file.Key.Contains("/packs/", StringComparison.Ordinal));
        foreach (var file in files.Where(file => file.Key.Split('/')[1] is not ("catalog" or "usage")))
        {
            var head = await _provider.Client.GetObjectMetadataAsync(Bucket, file.Key, Token);
            head.ObjectLockRetainUntilDate.ShouldNotBeNull(file.Key)
                .ShouldBeGreaterThan(file.LastModified!.Value.AddDays(16), file.Key);
        }
    }

    [Theory]
    [InlineData("s3:GetBucketObjectLockConfiguration")]
    [InlineData("s3:GetObjectRetention")]
    [InlineData("s3:PutObjectRetention")]
    public async Task A_missing_permission_is_named_after_the_backup_has_finished(string permission)
    {
        await CreateBucketAsync(denied: permission);
        await _store.RunAsync("backup", Target);
        await RetainAsync(days: 30);

        var (exitCode, output) = await _store.RunAsync("backup", Target);

        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.ShouldContain(permission);
        (await _store.RunSuccessfullyAsync("backup", "list", Target)).Trim().Split('\n').Length.ShouldBe(2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_prune_removes_all_unused_data_unless_the_target_is_locked(bool isLocked)
    {
        await CreateBucketAsync(denied: "s3:GetObjectRetention", hasObjectLock: isLocked);
        await (isLocked ? RetainAsync(days: 30) : Task.CompletedTask);
        await _store.RunAsync("backup", Target);
        await _store.DeleteAsync("draft");
        await _store.RunAsync("backup", Target, "--keep", "1");
        (await MeasurePacksAsync()).ShouldBeGreaterThan(220_000);

        var output = await _store.RunSuccessfullyAsync("backup", "prune", Target, "--keep", "1");

        (await MeasurePacksAsync() > 220_000).ShouldBe(isLocked);
        output.Contains("default retention", StringComparison.Ordinal).ShouldBe(isLocked);
        await _store.RunSuccessfullyAsync("backup", "verify", Target);
    }

    [Fact]
    public async Task An_unversioned_bucket_needs_no_permission_for_locks()
    {
        await CreateBucketAsync(denied: "s3:GetBucketObjectLockConfiguration", hasObjectLock: false);

        await _store.RunSuccessfullyAsync("backup", Target);
    }

    private async Task<long> MeasurePacksAsync() =>
        (await _provider.Client.ListObjectsAsync(Bucket, "store/packs/", Token)).S3Objects.Sum(file => file.Size ?? 0);

    private async Task CreateBucketAsync(string denied, bool hasObjectLock = true)
    {
        var request = new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = hasObjectLock };
        await _provider.Client.PutBucketAsync(request, Token);
        var policy = $$"""
            {"Version": "2012-10-17", "Statement": [
              {"Effect": "Deny", "Principal": "*", "Action": "{{denied}}", "Resource": ["arn:aws:s3:::backups", "arn:aws:s3:::backups/*"]}
            ]}
            """;
        await _provider.Client.PutBucketPolicyAsync(Bucket, policy, Token);
    }

    private async Task RetainAsync(int days)
    {
        var request = new PutObjectLockConfigurationRequest
        {
            BucketName = Bucket,
            ObjectLockConfiguration = new()
            {
                ObjectLockEnabled = ObjectLockEnabled.Enabled,
                Rule = new()
                {
                    DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = days },
                },
            },
        };
        await _provider.Client.PutObjectLockConfigurationAsync(request, Token);
    }
}
