using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Retention that overlaps a restore or verification (ADR 18).</summary>
public sealed class ReaderHoldTests : BackupTest
{
    private static readonly BackupSettings KeepOne = new(Keep: 1);

    private string[] Holds => [.. Target.Files.Keys.Where(BackupLayout.IsHold)];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reader_delays_pruning_but_not_the_backup(bool isRestore)
    {
        var oldest = await BackUpAndDeleteAsync();
        CheckRun? backup = null;
        OnFirstRead("packs/", async () =>
        {
            backup = await BackUpAsync(KeepOne);
            FilesIn("locks").ShouldBeEmpty();
            (await Should.ThrowAsync<BackupTargetException>(() => PruneAsync(keep: 1))).IsHeldByReader.ShouldBeTrue();
        });

        var run = await (isRestore ? RestoreAsync(oldest, NewRun()) : ReadAllAsync(mayRepair: false));

        run.Findings().ShouldBeEmpty();
        run.GetTotals().BytesRead.ShouldBeGreaterThan(0);
        backup.ShouldNotBeNull().Limitation.ShouldNotBeNull().ShouldContain("skipped pruning");
        Holds.ShouldBeEmpty();
        await VerifyAsync(snapshots: 2);
        await BackUpAsync(KeepOne);
        await VerifyAsync(snapshots: 1);
    }

    [Fact]
    public async Task A_reader_that_arrives_during_a_prune_stops_it()
    {
        var needed = await BackUpAndDeleteAsync();
        await BackUpAndDeleteAsync(seed: 2);
        await BackUpAsync();
        var packs = FilesIn("packs");
        await using var hold = new ReaderHold(Target, TimeProvider.System);
        Target.Writing = name =>
            name.EndsWith(BackupLayout.PendingSuffix, StringComparison.Ordinal) && Holds.Length == 0
                ? hold.AcquireAsync(Token)
                : Task.CompletedTask;

        (await Should.ThrowAsync<BackupTargetException>(() => PruneAsync(keep: 1))).IsHeldByReader.ShouldBeTrue();

        (await Repository.ListSnapshotsAsync(Token))[0].ShouldBe(needed);
        FilesIn("packs").ShouldBe(packs);
        await VerifyAsync(snapshots: 3);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(11, false)]
    [InlineData(-120, true)]
    [InlineData(-525_600, false)]
    public async Task The_hold_of_another_host_expires(int ageInMinutes, bool isLive)
    {
        await BackUpAndDeleteAsync();
        var time = BackupLayout.NewRun(TimeProvider.System.GetUtcNow().AddMinutes(-ageInMinutes));
        await Target.WriteAsync($"snapshots/{time}.0123456789abcdef.1.0123456789abcdef.reader", default, Token);

        await BackUpAsync(KeepOne);

        Holds.Length.ShouldBe(isLive ? 1 : 0);
        await VerifyAsync(snapshots: isLive ? 2 : 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_hold_of_a_container_with_this_host_name_lasts(bool hasThisProcessId)
    {
        await BackUpAndDeleteAsync();
        var fields = LeaseFiles.NewLock(TimeProvider.System.GetUtcNow()).Split('/', '.');
        var process = hasThisProcessId ? fields[3] : "999999999";
        await Target.WriteAsync($"snapshots/{fields[1]}.{fields[2]}.{process}.{fields[4]}.reader", default, Token);

        await BackUpAsync(KeepOne);

        Holds.ShouldHaveSingleItem();
        await VerifyAsync(snapshots: 2);
    }

    [Fact]
    public void A_hold_never_looks_like_an_abandoned_lock() =>
        LeaseFiles.IsAbandonedLock(LeaseFiles.NewHold(DateTimeOffset.UnixEpoch)).ShouldBeFalse();

    [Fact]
    public async Task A_hold_is_renewed_and_keeps_few_files()
    {
        await BackUpAsync();
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        var end = clock.GetUtcNow() + LeaseFiles.Lifetime;
        await using var hold = new ReaderHold(Target, clock);
        await hold.AcquireAsync(Token);
        string[] files = [];

        await TestTimeout.UntilAsync(
            async () =>
            {
                clock.Advance(LeaseFiles.RenewInterval * 5);
                files = await Target
                    .ListAsync("snapshots", Token)
                    .Select(file => file.Name)
                    .Where(BackupLayout.IsHold)
                    .ToArrayAsync(Token);
                return files.All(file => BackupLayout.TimeOf(BackupLayout.RunOf(file)) > end);
            },
            "the first files of the hold to be replaced"
        );

        files.Length.ShouldBeInRange(2, 3);
    }

    [Fact]
    public async Task A_reader_creates_nothing_in_a_target_without_snapshots()
    {
        await using var hold = new ReaderHold(Target, TimeProvider.System);

        await hold.AcquireAsync(Token);

        Target.Files.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("snapshots/", true)]
    [InlineData("metadata/", true)]
    [InlineData("packs/", true)]
    [InlineData("snapshots/", false)]
    [InlineData("metadata/", false)]
    [InlineData("packs/", false)]
    public async Task A_reader_without_write_access_reports_a_pruned_snapshot_as_pruned(string folder, bool isRestore)
    {
        var oldest = await BackUpAndDeleteAsync();
        Target.Writing = name =>
            BackupLayout.IsHold(name) ? throw new BackupTargetException("Read-only file system.") : Task.CompletedTask;
        OnFirstRead(folder, () => BackUpAsync(KeepOne));
        var run = NewRun();

        var error = await Should.ThrowAsync<BackupTargetException>(() =>
            isRestore
                ? RestoreAsync(oldest, run)
                : new BackupVerification(Repository).RunAsync(mustRemember: false, run, Token)
        );

        error.Message.ShouldStartWith($"Snapshot {oldest} was pruned");
        run.Findings().ShouldBeEmpty();
        await VerifyAsync(snapshots: 1);
    }

    private static CheckRun NewRun() => new("restore", TimeProvider.System.GetUtcNow());

    private void OnFirstRead(string folder, Func<Task> action) =>
        Target.Reading = (name, _) =>
        {
            if (!name.StartsWith(folder, StringComparison.Ordinal))
            {
                return Task.CompletedTask;
            }

            Target.Reading = null;
            return action();
        };

    private async Task<string> BackUpAndDeleteAsync(int seed = 1)
    {
        await PutAsync("a", seed: seed);
        await BackUpAsync();
        await Server.Client.DeleteObjectAsync(Bucket, "a", Token);
        return (await Repository.ListSnapshotsAsync(Token))[^1];
    }

    private async Task<CheckRun> RestoreAsync(string snapshot, CheckRun run)
    {
        var report = new BucketRestoreReport(Target.Name, isDryRun: false);
        var settings = new BucketRestoreSettings(Bucket, Snapshot: snapshot);
        await Server.Services.GetRequiredService<BucketRestore>().RunAsync(Target, settings, report, run, Token);
        return run;
    }
}
