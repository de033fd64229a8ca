using System.Globalization;
using System.Net;
using System.Text;
using Amazon.S3;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Tests.Transfer.Replication;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>Transitions together with the features that copy, compare or count versions.</summary>
[Part(Parts.Slow)]
public sealed class TierTransferTests
{
    private const string Files = TestDeployment.Bucket;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_move_changes_no_backup_quota_or_key()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutSamplesAsync("");
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");
        await site.Store.RunSuccessfullyAsync(
            "bucket",
            "quota",
            "set",
            Files,
            "--max-objects",
            "3",
            "--max-bytes",
            "1MiB"
        );
        var before = await DescribeUsageAsync();

        await site.Bucket.TransitionAsync("");
        await site.Store.RunMaintenanceAsync();

        (await site.Store.ListBlobsAsync()).ShouldBeEmpty();
        (await DescribeUsageAsync()).ShouldBe(before);
        await site.SetTierDownAsync(isDown: true);
        (await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--keep", "1", "--with-root-key")).ShouldContain(
            " 0 B read"
        );
        await site.Store.RunSuccessfullyAsync("key", "rotate", "--force");
        await site.SetTierDownAsync(isDown: false);
        await site.Store.StartAsync();
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        await using var copy = new TieredSite(hasTier: false, site);
        await copy.Store.RunSuccessfullyAsync("restore", site.Backups);
        await copy.Store.StartAsync();
        await copy.Bucket.ShouldBeIntactAsync("STANDARD");

        async Task<string> DescribeUsageAsync() =>
            await site.Store.RunSuccessfullyAsync("bucket", "quota", "show", Files)
            + await site.Store.RunSuccessfullyAsync("bucket", "space", Files);
    }

    [Fact]
    public async Task Replication_reads_archives_sends_no_move_and_fills_the_tier_that_a_rule_names()
    {
        await using var site = await TieredSite.StartAsync();
        using var copy = new TieredBucket(() => site.Store.Server.Endpoint, "copy") { Objects = site.Bucket.Objects };
        await copy.Client.CreateBucketAsync(Token);
        await PromiseSource.SetVersioningAsync(copy.Client, "Enabled");
        await PromiseSource.SetVersioningAsync(site.Bucket.Client, "Enabled");
        await PutRuleAsync("");
        await site.Bucket.PutSamplesAsync("archived/", "GLACIER");
        await site.Bucket.PutAsync("moved");
        await site.Store.RunSuccessfullyAsync("replication", "status", Files, "--wait");
        await site.Store.RunSuccessfullyAsync("replication", "pause", Files);

        await site.Bucket.TransitionAsync("moved", "GLACIER");

        (await site.Bucket.SendAsync("HEAD", "moved")).Headers["x-amz-replication-status"].ShouldBe("COMPLETED");
        await site.Bucket.PutAsync("waiting", "GLACIER");
        await site.SetTierDownAsync(isDown: true);
        await site.Store.RunSuccessfullyAsync("replication", "resume", Files);
        await TestTimeout.UntilAsync(async () =>
            (await site.Store.RunAsync("replication", "status", Files)).Output.Contains(
                "Tier cold is unavailable",
                StringComparison.Ordinal
            )
        );
        (await site.Bucket.SendAsync("HEAD", "waiting")).Headers["x-amz-replication-status"].ShouldBe("PENDING");
        await site.SetTierDownAsync(isDown: false);
        await site.Store.RunSuccessfullyAsync("replication", "resume", Files, "--wait");
        await site.Store.RunSuccessfullyAsync("replication", "verify", Files, "--read-data");
        await site.Store.RunSuccessfullyAsync("replication", "resync", Files);
        await copy.ShouldBeIntactAsync("STANDARD");
        (await copy.Client.ListVersionsAsync("", 100, Token)).Count.ShouldBe(5);

        var tiered = site.TierFiles.Length;
        await PutRuleAsync("<StorageClass>GLACIER</StorageClass>");
        await site.Bucket.PutSamplesAsync("new/");
        await site.Store.RunSuccessfullyAsync("replication", "status", Files, "--wait");
        site.TierFiles.Length.ShouldBe(tiered + 4);
        (await copy.ClassOfAsync("new/parts")).ShouldBe("GLACIER");
        await site.Store.RunSuccessfullyAsync("replication", "verify", Files, "--read-data");
        await site.ShouldPassFsckAsync();

        Task PutRuleAsync(string destination) =>
            new SiteBucket(site.Bucket.Client).PutDocumentAsync(
                "?replication",
                ReplicationSource.Document(
                    ReplicationSource.Rule().Replace("</Bucket>", "</Bucket>" + destination, StringComparison.Ordinal)
                )
            );
    }

    [Fact]
    public async Task A_rewind_writes_to_the_tier_and_takes_no_transition_for_a_change()
    {
        await using var site = await TieredSite.StartAsync();
        await PromiseSource.SetVersioningAsync(site.Bucket.Client, "Enabled");
        await site.Bucket.PutSamplesAsync("tiered/", TieredBucket.Infrequent);
        await site.Bucket.PutAsync("local");
        var time = TimeProvider.System.GetUtcNow().ToString("O", CultureInfo.InvariantCulture);
        foreach (var key in site.Bucket.Objects.Keys)
        {
            (await site.Bucket.SendAsync("DELETE", key)).Expect(HttpStatusCode.NoContent);
        }

        await site.Store.RunAsync("bucket", "rewind", Files, "--to", time, "--yes");

        site.TierFiles.Length.ShouldBe(8);
        await site.Bucket.TransitionAsync("local");
        await site.Store.RunAsync("bucket", "rewind", Files, "--to", time, "--yes");
        (await site.Bucket.Client.ListVersionsAsync("", 100, Token)).Count.ShouldBe(12);
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        await site.ShouldPassFsckAsync();
    }

    [Theory]
    [InlineData(true, "COLD")]
    [InlineData(false, TieredBucket.Infrequent)]
    public async Task An_import_uses_the_tier_that_is_named_like_a_MinIO_class(bool isMinioMode, string expected)
    {
        await using var source = new TieredSite();
        await using var target = new TieredSite(hasTier: true, source);
        source.Store.Settings["server.compatibility"] = "minio";
        target.Use(isMinioMode ? new() { ["server.compatibility"] = "minio" } : []);
        await source.Store.StartAsync();
        await target.Store.StartAsync();
        await source.Bucket.PutSamplesAsync("", "COLD");
        await source.Bucket.PutTransitionAsync("none/", "COLD");
        var environment = ImportFixture.CreateEnvironment(
            source.Store.Server.AccessKey,
            source.Store.Server.SecretKey,
            target.Store.Server
        );

        foreach (
            var options in (string[][])
                [
                    [],
                    [],
                    ["--verify"],
                ]
        )
        {
            await ImportFixture.RunAsync(
                0,
                environment,
                source.Store.Server.Endpoint,
                target.Store.Server.Endpoint,
                ["s3://" + Files, "--to", Files, .. options]
            );
            target.TierFiles.Length.ShouldBe(4);
        }

        await target.Bucket.ShouldBeIntactAsync(expected);
        Encoding
            .UTF8.GetString((await target.Bucket.Client.SendAsync("GET", $"/{Files}?lifecycle", [], Token)).Body)
            .ShouldContain($">{expected}<");
    }

    [Theory]
    [InlineData(true, 0, "GLACIER")]
    [InlineData(false, 1, "STANDARD")]
    public async Task An_import_keeps_an_archive_class_if_a_tier_serves_it(bool hasTier, int exitCode, string expected)
    {
        await using var source = await TieredSite.StartAsync();
        await using var target = new TieredSite(hasTier, source);
        await target.Store.StartAsync();
        await source.Bucket.PutAsync("key", "GLACIER");
        var restore = new Amazon.S3.Model.RestoreObjectRequest
        {
            BucketName = Files,
            Key = "key",
            Days = 100_000,
        };
        var from = source.Store.Server;
        await from.Client.RestoreObjectAsync(restore, Token);
        var to = target.Store.Server;
        var environment = ImportFixture.CreateEnvironment(from.AccessKey, from.SecretKey, to);

        foreach (var copied in (string[])["1 version", "0 versions copied"])
        {
            var output = await ImportFixture.RunAsync(
                exitCode,
                environment,
                from.Endpoint,
                to.Endpoint,
                "s3://" + Files,
                "--to",
                Files
            );
            output.ShouldContain(copied);
        }

        (await target.Bucket.ClassOfAsync("key")).ShouldBe(expected);
        if (hasTier)
        {
            target.TierFiles.ShouldHaveSingleItem();
        }
    }

    [Fact]
    public async Task An_import_keeps_the_transitions_that_a_tier_serves_and_copies_nothing_again_after_a_move()
    {
        await using var source = await TieredSite.StartAsync();
        await using var target = new TieredSite(hasTier: true, source);
        await target.Store.StartAsync();
        await source.Bucket.PutSamplesAsync("tiered/", TieredBucket.Infrequent);
        await source.Bucket.PutAsync("moves-there");
        await source.Bucket.PutAsync("moves-here");
        await ImportAsync(target, exitCode: 0);
        target.TierFiles.Length.ShouldBe(4);
        await source.Bucket.TransitionAsync("moves-there");
        await target.Bucket.TransitionAsync("moves-here");
        await source.Bucket.PutTransitionAsync("none/");

        await ImportAsync(target, exitCode: 0);
        await ImportAsync(target, exitCode: 0, "--verify");

        target.TierFiles.Length.ShouldBe(5);
        (await target.Bucket.ClassOfAsync("moves-there")).ShouldBe("STANDARD");
        await target.Bucket.ShouldBeIntactAsync();
        Encoding
            .UTF8.GetString((await target.Bucket.Client.SendAsync("GET", $"/{Files}?lifecycle", [], Token)).Body)
            .ShouldContain(S3StorageClass.StandardInfrequentAccess);
        await using var plain = await TieredSite.StartAsync(hasTier: false);
        (await ImportAsync(plain, exitCode: 1)).ShouldContain("needs a tier for the class STANDARD_IA");

        Task<string> ImportAsync(TieredSite to, int exitCode, params string[] options) =>
            ImportFixture.RunAsync(
                exitCode,
                ImportFixture.CreateEnvironment(
                    source.Store.Server.AccessKey,
                    source.Store.Server.SecretKey,
                    to.Store.Server
                ),
                source.Store.Server.Endpoint,
                to.Store.Server.Endpoint,
                ["s3://" + Files, "--to", Files, .. options]
            );
    }
}
