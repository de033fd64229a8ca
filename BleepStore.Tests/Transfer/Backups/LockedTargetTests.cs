using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The backup guide's procedure for a target with Object Lock.</summary>
[Part(Parts.Slow)]
public sealed class LockedTargetTests
{
    private const string Bucket = "backups";
    private const string Target = "s3://backups/store";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_rewind_recovers_a_target_whose_files_were_overwritten_and_deleted()
    {
        using var directory = new TemporaryDirectory();
        await using var provider = await TestServer.StartAsync();
        var client = provider.Client;
        await CreateLockedBucketAsync(client);
        await using var store = Deploy("store");
        await using var restored = Deploy("restored");
        var body = TestBucket.Bytes(20_000, 1);
        await store.StartAsync();
        await store.RunSuccessfullyAsync("backup", Target);
        await store.PutAsync("photo", body);
        await store.RunSuccessfullyAsync("backup", Target, "--with-root-key", "--keep", "1");
        var before = TimeProvider.System.GetUtcNow();
        foreach (var file in (await client.ListObjectsAsync(Bucket, Token)).S3Objects)
        {
            await client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = Bucket,
                    Key = file.Key,
                    ContentBody = "lost",
                },
                Token
            );
            await client.DeleteObjectAsync(Bucket, file.Key, Token);
        }

        (await restored.RunAsync("restore", Target)).ExitCode.ShouldBe(ExitCodes.Failure);

        var (exitCode, output) = await provider.RunCommandAsync(
            "bucket",
            "rewind",
            "backups/store/",
            "--to",
            $"{before:O}",
            "--yes"
        );

        exitCode.ShouldBe(ExitCodes.Success, output);
        await restored.RunSuccessfullyAsync("restore", Target);
        await restored.StartAsync();
        await restored.ShouldHaveAsync("photo", body);

        TestDeployment Deploy(string name) =>
            new(directory.Join(name))
            {
                CommandVariables =
                {
                    ["AWS_ENDPOINT_URL_S3"] = provider.Endpoint.ToString(),
                    ["AWS_REGION"] = "us-east-1",
                    ["AWS_ACCESS_KEY_ID"] = provider.AccessKey,
                    ["AWS_SECRET_ACCESS_KEY"] = provider.SecretKey,
                },
            };
    }

    private static async Task CreateLockedBucketAsync(AmazonS3Client client)
    {
        await client.PutBucketAsync(
            new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = true },
            Token
        );
        var request = new PutObjectLockConfigurationRequest
        {
            BucketName = Bucket,
            ObjectLockConfiguration = new()
            {
                ObjectLockEnabled = ObjectLockEnabled.Enabled,
                Rule = new()
                {
                    DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = 30 },
                },
            },
        };
        await client.PutObjectLockConfigurationAsync(request, Token);
    }
}
