using System.Net;
using BleepStore.Maintenance.Tiering;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>Backups and restores of a store that has data in a tier.</summary>
[Part(Parts.Slow)]
public sealed class TierBackupTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_restore_fills_an_empty_tier_and_leaves_any_other_alone()
    {
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", "blobs"));
        var settings = TieredBucket.S3TierSettings(provider.Endpoint, provider.AccessKey, provider.SecretKey);
        await using var site = new TieredSite(hasTier: false);
        site.Use(settings);
        await site.Store.StartAsync();
        await site.Bucket.PutSamplesAsync("", TieredBucket.Infrequent);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");
        await site.Store.StopAsync();
        var before = await ListAsync();

        await using var elsewhere = new TieredSite(hasTier: false, site);
        elsewhere.Use(TieredBucket.S3TierSettings(provider.Endpoint, provider.AccessKey, provider.SecretKey, "other/"));
        await using var onDisk = new TieredSite(hasTier: true, site);
        foreach (var copy in (TieredSite[])[elsewhere, onDisk])
        {
            (await copy.Store.RunSuccessfullyAsync("restore", site.Backups)).ShouldNotContain("warning");
            await copy.Store.StartAsync();
            await copy.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
            (await copy.Store.ListBlobsAsync()).ShouldBeEmpty();
            await copy.ShouldPassFsckAsync();
            (await copy.Store.GetHealthAsync()).ShouldBe("ok");
        }

        await using var sameTier = new TieredSite(hasTier: false, site);
        sameTier.Use(settings);
        await using var withoutTier = new TieredSite(hasTier: false, site);
        foreach (var copy in (TieredSite[])[sameTier, withoutTier])
        {
            (await copy.Store.RunSuccessfullyAsync("restore", site.Backups)).ShouldContain(
                "of tier cold are restored to primary storage as STANDARD"
            );
            await copy.Store.StartAsync();
            await copy.Bucket.ShouldBeIntactAsync("STANDARD");
            await copy.Store.RunSuccessfullyAsync("check", "--online");
        }

        (
            await sameTier.Bucket.SendAsync(
                "PUT",
                "new",
                new byte[TieredBucket.Size],
                ("x-amz-storage-class", "GLACIER")
            )
        ).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
        (await ListAsync()).ShouldBe(before);

        // The original's blobs have the same IDs as the restored ones.
        ((TierOwnership)sameTier.Tier.Guard).Watch.Period = TimeSpan.Zero;
        await sameTier.Store.RunSuccessfullyAsync("storage", "claim", "--tier", "cold");
        (await sameTier.Store.RunSuccessfullyAsync("check", "--online", "--tiers")).ShouldContain(
            "no damage found, 4 orphaned blobs"
        );

        async Task<string[]> ListAsync() =>
            [
                .. (await provider.Client.ListObjectsAsync("blobs", "tier/", Token)).S3Objects.Select(found =>
                    $"{found.Key} {found.ETag}"
                ),
            ];
    }

    [Theory]
    [InlineData("GLACIER", false)]
    [InlineData("GLACIER", true)]
    [InlineData(TieredBucket.Infrequent, true)]
    public async Task Small_and_empty_objects_keep_their_class_only_together_with_their_tier(
        string storageClass,
        bool hasLargeObject
    )
    {
        await using var site = await TieredSite.StartAsync();
        foreach (var size in (int[])[0, 100, hasLargeObject ? TieredBucket.Size : 1])
        {
            (
                await site.Bucket.SendAsync("PUT", $"{size}", new byte[size], ("x-amz-storage-class", storageClass))
            ).Expect(HttpStatusCode.OK);
        }

        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");

        foreach (var hasTier in (bool[])[false, true])
        {
            await using var copy = new TieredSite(hasTier, site);
            await copy.Store.RunSuccessfullyAsync("restore", site.Backups);
            await copy.Store.StartAsync();
            (await copy.Bucket.ClassOfAsync("0")).ShouldBe(hasTier ? storageClass : "STANDARD");
            (await copy.Bucket.ClassOfAsync("100")).ShouldBe(hasTier ? storageClass : "STANDARD");
        }
    }

    [Fact]
    public async Task A_read_only_server_reads_archived_objects()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutSamplesAsync("", "GLACIER");
        (await site.Bucket.SendAsync("GET", "plain")).Expect(HttpStatusCode.Forbidden);
        await site.Store.StopAsync();

        site.Use(new() { ["server.read_only"] = "true" });
        await site.Store.StartAsync();

        await site.Bucket.ShouldBeIntactAsync("GLACIER");
    }

    [Fact]
    public async Task A_backup_during_an_outage_fails_but_protects_the_other_data()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("copied", TieredBucket.Infrequent);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");
        await site.SetTierDownAsync(isDown: true);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups);
        await site.SetTierDownAsync(isDown: false);
        await site.Bucket.PutAsync("waiting", TieredBucket.Infrequent);
        await site.Bucket.PutAsync("local");
        await site.SetTierDownAsync(isDown: true);

        var output = await site.FailAsync("backup", site.Backups, "--keep", "1");

        output.ShouldContain("1 objects and parts were not copied, because tier cold is unavailable");
        output.ShouldNotContain("blob-");
        await using var copy = new TieredSite(hasTier: false);
        (await copy.FailAsync("restore", site.Backups)).ShouldContain("blob-missing: files/waiting");
        await copy.Store.StartAsync();
        await copy.Store.ShouldHaveAsync("local", site.Bucket.Objects["local"]);
        await copy.Store.ShouldHaveAsync("copied", site.Bucket.Objects["copied"]);

        await site.SetTierDownAsync(isDown: false);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups);
        await site.Store.RunSuccessfullyAsync("backup", "verify", site.Backups);
    }

    [Fact]
    public async Task A_lost_tier_is_refilled_from_a_backup()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutSamplesAsync("");
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");
        await site.Bucket.TransitionAsync("");
        await site.Store.StopAsync();
        Directory.Delete(site.TierDirectory, recursive: true);
        await site.Store.StartAsync();
        (await site.FailAsync("restore", site.Backups, "--bucket", "files")).ShouldContain("Tier cold is unavailable");

        await site.Store.RunSuccessfullyAsync("storage", "claim", "--tier", "cold", "--force");
        await site.Store.RunSuccessfullyAsync("restore", site.Backups, "--bucket", "files");

        site.TierFiles.Length.ShouldBe(4);
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        await site.ShouldPassFsckAsync();
    }

    [Fact]
    public async Task A_bucket_restore_writes_to_the_tier_of_each_class_or_else_as_STANDARD()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutSamplesAsync("", "GLACIER");
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");

        await site.Store.RunSuccessfullyAsync("restore", site.Backups, "--bucket", "files", "--to-bucket", "again");

        site.TierFiles.Length.ShouldBe(8);
        (await site.Store.ListBlobsAsync()).ShouldBeEmpty();
        await site.ShouldPassFsckAsync();
        await using var other = new TieredSite(hasTier: false, site);
        await other.Store.StartAsync();
        await other.Store.RunSuccessfullyAsync("restore", site.Backups, "--bucket", "files");
        await other.Bucket.ShouldBeIntactAsync("STANDARD");
    }
}
