using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups.Buckets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A bucket restore gives plain objects the destination's default encryption.</summary>
public sealed class RestoredEncryptionTests : BackupTest
{
    [Theory]
    [InlineData("AES256", EncryptionMode.SseS3)]
    [InlineData("aws:kms", EncryptionMode.SseKms)]
    internal async Task Plain_objects_of_every_layout_are_encrypted_and_can_be_repaired(
        string algorithm,
        EncryptionMode mode
    )
    {
        await PutAsync("empty", length: 0);
        await PutAsync("inline", length: 100);
        await PutAsync("blob");
        await ImportFixture.PutPartsAsync(Server.Client, new() { BucketName = Bucket, Key = "parts" });
        await BackUpAsync();
        var originals = new Dictionary<string, (string, string)>(StringComparer.Ordinal);
        foreach (var key in await ImportFixture.ListAsync(Server.Client, Bucket))
        {
            originals[key] = await ReadAsync(key);
            await Server.Client.DeleteObjectAsync(Bucket, key, Token);
        }

        await EncryptBucketAsync(algorithm);

        (await RestoreAsync()).Restored.ShouldBe(4);
        await LoseBlobAsync("blob");
        (await RestoreAsync()).Restored.ShouldBe(1);

        foreach (var (key, original) in originals)
        {
            var record = await GetRecordAsync(key);
            record.Encryption.ShouldNotBeNull().Mode.ShouldBe(mode);
            record.Segments.ShouldAllBe(segment => !segment.KeySalt.IsEmpty);
            (await ReadAsync(key)).ShouldBe(original);
        }

        var checks = Server.Services.GetRequiredService<IntegrityChecks>();
        var scrub = checks.TryStartScrub(bytesPerSecond: 0, withChecksums: true, fromStart: true)!;
        await checks.Scrub.Completion;
        scrub.Findings().ShouldBeEmpty();
    }

    private async Task<(string ETag, string Body)> ReadAsync(string key) =>
        ((await GetRecordAsync(key)).ETag, await ImportFixture.ReadAsync(Server.Client, Bucket, key));

    private Task<PutBucketEncryptionResponse> EncryptBucketAsync(string algorithm)
    {
        var rule = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new()
            {
                ServerSideEncryptionAlgorithm = new ServerSideEncryptionMethod(algorithm),
            },
        };
        return Server.Client.PutBucketEncryptionAsync(
            new()
            {
                BucketName = Bucket,
                ServerSideEncryptionConfiguration = new() { ServerSideEncryptionRules = [rule] },
            },
            Token
        );
    }

    private async Task<BucketRestoreResult> RestoreAsync()
    {
        var report = new BucketRestoreReport(Target.Name, isDryRun: false);
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        await Server
            .Services.GetRequiredService<BucketRestore>()
            .RunAsync(Target, new BucketRestoreSettings(Bucket), report, run, Token);
        run.Findings().ShouldBeEmpty();
        return report.ToResult();
    }
}
