using System.Net;
using BleepStore.Maintenance.Integrity;
using BleepStore.Storage;
using BleepStore.Tests.Maintenance.Integrity;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>The checks of a store that has data in a tier.</summary>
[Part(Parts.Slow)]
public sealed class TierCheckTests
{
    private static readonly string[][] Checks =
    [
        ["check"],
        ["check", "--deep", "--checksums"],
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Checks_read_a_tier_only_on_request_and_then_find_its_faults()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("local");
        await site.Bucket.PutAsync("lost", TieredBucket.Infrequent);
        await site.Bucket.PutAsync("corrupt", "GLACIER", isEncrypted: true);
        await site.ShouldPassFsckAsync();
        await site.Store.StopAsync();
        var (files, orphan) = (site.TierFiles, new BlobId(0, 1, 7).ToString());
        File.Move(
            files[0],
            Path.Join(Directory.CreateDirectory(Path.Join(site.TierDirectory, orphan[^2..])).FullName, orphan)
        );
        IntegrityFixture.FlipBit(files[1], 100_000);

        foreach (var check in Checks)
        {
            var (exitCode, output) = await site.Store.RunAsync(check);
            exitCode.ShouldBe(ExitCodes.Failure, output);
            output.ShouldContain("2 objects and parts in tier cold were not read (add --tiers");
        }

        foreach (
            var output in (string[])
                [
                    await site.FailAsync("check", "--deep", "--checksums", "--tiers"),
                    await site.FailAsync("check", "--tiers", "--deep", "--repair"),
                ]
        )
        {
            output.ShouldContain("blob-missing: files/lost");
            output.ShouldContain("blob-damaged: files/corrupt");
            output.ShouldNotContain("not read");
        }

        (await site.FailAsync("check", "--tiers")).ShouldMatch($"blob-orphan: .*{orphan}.* in tier cold");
        site.TierFiles.Length.ShouldBe(2);
    }

    [Fact]
    public async Task An_unavailable_tier_fails_a_check_that_needs_it_but_is_no_damage()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("a", TieredBucket.Infrequent);
        await site.Bucket.PutAsync("b", TieredBucket.Infrequent);
        await site.SetTierDownAsync(isDown: true);

        foreach (var check in Checks)
        {
            (await site.FailAsync([.. check, "--online"])).ShouldNotContain("was not verified");
            var (exitCode, output) = await site.Store.RunAsync([.. check, "--online", "--tiers"]);
            exitCode.ShouldBe(ExitCodes.Failure, output);
            output.ShouldContain("The data in tier cold was not verified");
            output.ShouldContain("2 objects and parts in tier cold were not read");
            output.TrimEnd().ShouldEndWith("incomplete");
        }

        var checks = site.Store.Server.Services.GetRequiredService<IntegrityChecks>();
        var scheduled = checks.TryStartScrub(
            bytesPerSecond: 0,
            withChecksums: false,
            fromStart: true,
            readsTiers: true,
            isScheduled: true
        )!;
        await checks.Scrub.Completion;
        scheduled.State.ShouldBe(CheckState.Done);
        scheduled.Limitation.ShouldNotBeNull().ShouldContain("was not verified");
        checks.FindProblem().ShouldBeNull();

        await site.Store.StopAsync();
        (await site.Store.RunAsync("check", "--tiers")).ExitCode.ShouldBe(ExitCodes.Failure);
        (await site.Store.RunAsync("check", "--deep", "--checksums", "--tiers")).ExitCode.ShouldBe(ExitCodes.Failure);
    }

    [Fact]
    public async Task Damage_elsewhere_decides_the_exit_code_while_a_tier_is_unavailable()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("a", TieredBucket.Infrequent);
        await site.Bucket.PutPartsAsync("local");
        var blob = (
            await site.Store.Server.Services.GetRequiredService<IObjectStorage>().ListAsync(Token).ToListAsync(Token)
        )[0];
        await site.Store.Server.Services.GetRequiredService<IObjectStorage>().DeleteAsync(blob, Token);
        await site.SetTierDownAsync(isDown: true);

        (await site.Store.RunAsync("check", "--deep", "--online", "--tiers")).ExitCode.ShouldBe(ExitCodes.DamageFound);
    }

    [Fact]
    public async Task One_unreadable_blob_is_no_outage_of_its_tier()
    {
        TestLinks.RequireSymbolicLinks();
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("bad", TieredBucket.Infrequent);
        await site.Bucket.PutAsync("good", TieredBucket.Infrequent);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups);
        var file = site.TierFiles[0];
        File.Delete(file);

        // A link to itself fails with an I/O error, even for root.
        File.CreateSymbolicLink(file, file);

        foreach (
            var output in (string[])
                [
                    await site.FailAsync("check", "--deep", "--online", "--tiers"),
                    await site.FailAsync("backup", site.Join("second")),
                ]
        )
        {
            output.ShouldContain("blob-unreadable: files/bad");
            output.ShouldContain("incomplete");
            output.ShouldNotContain("files/good");
            output.ShouldNotContain("data in tier");
        }

        await site.Store.RunSuccessfullyAsync("restore", site.Backups, "--bucket", "files");
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
    }

    [Fact]
    public async Task A_scrub_that_skips_the_tier_does_not_clear_damage_found_there()
    {
        await using var site = await TieredSite.StartAsync();
        await site.Bucket.PutAsync("lost", TieredBucket.Infrequent);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups);
        File.Delete(site.TierFiles.ShouldHaveSingleItem());
        (await site.Bucket.SendAsync("GET", "lost")).Status.ShouldBe(HttpStatusCode.InternalServerError);
        (await site.FailAsync("check", "--deep", "--online")).ShouldContain("blob-missing: files/lost");
        await site.Store.StopAsync();
        await site.Store.StartAsync();
        var checks = site.Store.Server.Services.GetRequiredService<IntegrityChecks>();

        (await site.FailAsync("check", "--deep", "--online")).ShouldContain("blob-missing: files/lost");
        checks.FindProblem().ShouldNotBeNull();

        await site.Store.RunSuccessfullyAsync("restore", site.Backups, "--bucket", "files");
        (await site.FailAsync("check", "--deep", "--online")).ShouldNotContain("blob-missing");
        checks.FindProblem().ShouldBeNull();
        site.TierFiles.ShouldHaveSingleItem();
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
    }
}
