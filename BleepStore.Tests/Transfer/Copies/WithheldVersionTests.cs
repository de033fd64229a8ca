using BleepStore.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Backups;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>An import or a restore skips the versions that would become public or get another key, and copies the others.</summary>
public sealed class WithheldVersionTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Source => fixture.Source;

    private TestServer Target => fixture.Target;

    [Fact]
    public async Task An_import_skips_a_key_that_would_become_public_and_deletes_nothing_for_it()
    {
        await CreateBucketAsync(Source, "skips");
        var first = await ImportFixture.PutAsync(Source.Client, "skips", "public/key", "first");
        await fixture.RunAsync(0, "skips");
        await ImportFixture.PublishAsync(Target.Client, "skips");
        await Source.Client.DeleteObjectAsync("skips", "public/key", first, Token);
        await FillHistoryAsync("skips");

        foreach (var options in new[] { "--dry-run", "--delete" })
        {
            var output = await fixture.RunAsync(1, "skips", options);
            output.ShouldMatch("not copied: skips/public/key.*were private.*--accept-differences skips");
            output.ShouldMatch("not copied: skips/public/key.*in place of a newer version");
        }

        (await ImportFixture.ReadAsync(Target.Client, "skips", "public/key")).ShouldBe("first");
        (await ImportFixture.ReadAsync(Target.Client, "skips", "other")).ShouldBe("text");
        await fixture.RunAsync(0, "skips", "--accept-differences", "skips");
        (await ImportFixture.ReadAsync(Target.Client, "skips", "public/key")).ShouldBe("newest");
    }

    [Fact]
    public async Task An_import_applies_no_tag_that_publishes_a_copy()
    {
        await CreateBucketAsync(Source, "tags");
        await SendAsync(Source, "PUT", "/tags/key", "secret");
        await fixture.RunAsync(0, "tags");
        const string Policy = """
            {"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::tags/*",
            "Condition":{"StringEquals":{"s3:ExistingObjectTag/a":"b"}}}}
            """;
        await SendAsync(Target, "PUT", "/tags?policy", Policy);
        await SendAsync(
            Source,
            "PUT",
            "/tags/key?tagging",
            "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
        );

        await fixture.RunAsync(1, "tags");

        (await Target.CreateHttpClient().GetAsync("tags/key", Token)).IsSuccessStatusCode.ShouldBeFalse();
    }

    [Fact]
    public async Task An_import_skips_a_version_whose_KMS_key_is_missing()
    {
        await CreateBucketAsync(Source, "keys");
        await SendAsync(Source, "PUT", "/keys/plain", "text");
        await SendAsync(Source, "PUT", "/keys/kms", "secret", ("x-amz-server-side-encryption", "aws:kms"));

        (await fixture.RunAsync(1, "keys", "--dry-run")).ShouldContain("not copied: keys/kms");
        (await fixture.RunAsync(1, "keys")).ShouldContain("not copied: keys/kms");

        (await ImportFixture.ListAsync(Target.Client, "keys")).ShouldBe(["plain"]);
        await fixture.RunAsync(0, "keys", "--accept-differences", "keys");
        (await Target.Client.GetObjectMetadataAsync("keys", "kms", Token)).ServerSideEncryptionMethod.Value.ShouldBe(
            "aws:kms"
        );
    }

    [Fact]
    public async Task A_restore_skips_a_key_that_would_become_public()
    {
        await CreateBucketAsync(Source, "restores");
        await FillHistoryAsync("restores");
        await CreateBucketAsync(Source, "restores-site");
        await ImportFixture.PublishAsync(Source.Client, "restores-site");
        await using var backup = new InterruptedTarget();
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        await Source.Services.GetRequiredService<BackupRunner>().RunAsync(backup, new BackupSettings(), run, Token);
        var report = new BucketRestoreReport(backup.Name, isDryRun: false);
        var settings = new BucketRestoreSettings("restores", ToBucket: "restores-site");

        var failure = await Should.ThrowAsync<BackupTargetException>(() =>
            Source.Services.GetRequiredService<BucketRestore>().RunAsync(backup, settings, report, run, Token)
        );

        failure.Message.ShouldMatch("skips 2 versions.*--accept-differences");
        report.ToResult().Notes.ShouldContain(note => note.EndsWith("such as: public/key", StringComparison.Ordinal));
        (await Source.Client.ListVersionsAsync("restores-site", Token))
            .Versions.ShouldHaveSingleItem()
            .Key.ShouldBe("other");
    }

    [Fact]
    public async Task A_restore_into_the_original_bucket_obeys_its_current_policy()
    {
        await SendAsync(Source, "PUT", "/original");
        await SendAsync(Source, "PUT", "/original/public/key", "text");

        await RestoreAsync(Source, Source, new BucketRestoreSettings("original"), async () =>
        {
            await SendAsync(Source, "DELETE", "/original/public/key");
            await ImportFixture.PublishAsync(Source.Client, "original");
        });

        (await Source.CreateHttpClient().GetStringAsync("original/public/key", Token)).ShouldBe("text");
    }

    private async Task FillHistoryAsync(string bucket)
    {
        await SendAsync(Source, "PUT", $"/{bucket}/other", "text");
        await SendAsync(Source, "PUT", $"/{bucket}/public/key", "older");
        await SendAsync(Source, "PUT", $"/{bucket}/public/key", "newest");
    }
}
