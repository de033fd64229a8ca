using System.Text;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Backups and prunes on targets that are corrupt, shared or in use.</summary>
public sealed class BackupSafetyTests : BackupTest
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Foreign_files_survive_backup_and_prune(bool isS3)
    {
        using var folder = new TemporaryDirectory();
        await using var other = await TestServer.StartAsync(options => options.Set("server.buckets.0", "backups"));
        await using var target = BackupTargets.Open(isS3 ? "s3://backups" : folder.Path, () =>
            new S3Access(other.Endpoint.ToString(), other.Region, other.AccessKey, other.SecretKey)
        );
        string[] foreign =
        [
            "metadata/2020-01-31/dump.sql",
            "metadata/2020-01-31.json",
            "notes/thesis.unfinished",
            "packs/a.unfinished",
            "packs/2020/00000001",
            "snapshots/2019.json",
            "snapshots/zfs.json",
            "locks/app.lock",
            "metadata/2020-01-01t00-00-00-000z/notes.txt",
            "nested/packs/2020-01-01t00-00-00-000z/00000001.unfinished",
        ];
        foreach (var name in foreign)
        {
            await target.WriteAsync(name, "mine"u8.ToArray(), Token);
        }

        for (var round = 0; round < 2; round++)
        {
            await PutAsync("a", seed: round);
            await BackUpAsync(new BackupSettings(Keep: 1), target: target);
        }

        (await new BackupRepository(target).ListSnapshotsAsync(Token)).ShouldHaveSingleItem();
        foreach (var name in foreign)
        {
            (await target.ReadAsync(name, 0, new byte[10], Token)).ShouldBe(4, name);
        }
    }

    [Fact]
    public async Task A_foreign_identity_file_is_not_replaced()
    {
        await Target.WriteAsync("backup.json", "{}"u8.ToArray(), Token);
        await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync());
        Target.Files.ShouldHaveSingleItem().Value.ShouldBe("{}"u8.ToArray());
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("truncate")]
    public async Task A_target_without_its_identity_file_still_belongs_to_its_store(string fault)
    {
        await BackUpAsync();
        await CorruptAsync("backup.json", fault);
        await using var other = await TestServer.StartAsync();
        await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync(server: other));
        await BackUpAsync();
        await VerifyAsync(snapshots: 2);
    }

    [Theory]
    [InlineData("packs", "delete")]
    [InlineData("packs", "truncate")]
    [InlineData("metadata", "delete")]
    [InlineData("metadata", "truncate")]
    [InlineData("metadata", "flip")]
    public async Task The_next_backup_replaces_lost_files_and_repairs_earlier_snapshots(string folder, string fault)
    {
        await PutAsync("a");
        await BackUpAsync();
        await CorruptAsync(FilesIn(folder).Single(), fault);
        (await ReadAllAsync(mayRepair: false)).GetTotals().Damaged.ShouldBePositive();
        (await BackUpAsync(findings: 1)).GetTotals().Repaired.ShouldBe(1);
        await VerifyAsync(snapshots: 2);
    }

    [Fact]
    public async Task A_corrupt_manifest_is_a_finding_and_does_not_block_later_backups()
    {
        await PutAsync("a");
        await BackUpAsync();
        await BackUpAsync();
        var file = FilesIn("snapshots")[^1];
        var edited = Encoding
            .UTF8.GetString(Target.Files[file])
            .Replace("\"objects\": 1", "\"objects\": 3", StringComparison.Ordinal);
        await Target.WriteAsync(file, Encoding.UTF8.GetBytes(edited), Token);
        await Target.DeleteAsync(BackupLayout.CopyOf(file), Token);
        (await ReadAllAsync(mayRepair: false)).Findings().ShouldHaveSingleItem().Detail.ShouldContain(file);
        await BackUpAsync(new BackupSettings(Keep: 1), findings: 1);
        await VerifyAsync(snapshots: 1);
    }

    [Theory]
    [InlineData("packs", "delete")]
    [InlineData("packs", "truncate")]
    [InlineData("packs", "flip")]
    [InlineData("metadata", "flip")]
    [InlineData("snapshots", "truncate")]
    public async Task Prune_deletes_nothing_if_the_snapshot_to_keep_is_corrupt(string folder, string fault)
    {
        await BackUpTwoVersionsAsync();
        await CorruptAsync(FilesIn(folder)[^1], fault);
        var files = Target.Files.Keys.ToArray();
        (await PruneAsync(keep: 1)).Corrupt.ShouldHaveSingleItem();
        files.ShouldBeSubsetOf(Target.Files.Keys);
    }

    [Fact]
    public async Task Incomplete_snapshots_do_not_count_toward_retention()
    {
        await PutAsync("a");
        await BackUpAsync();
        var good = Target.Files.Keys.ToArray();
        await PutAsync("a", seed: 2);
        await LoseBlobAsync("a");
        await BackUpAsync(new BackupSettings(Keep: 1), findings: 1);
        await BackUpAsync(new BackupSettings(Keep: 1), findings: 1);
        good.ShouldBeSubsetOf(Target.Files.Keys);

        await PutAsync("a", seed: 3);
        await BackUpAsync(new BackupSettings(Keep: 1));
        await VerifyAsync(snapshots: 1);
    }

    [Fact]
    public async Task Prune_keeps_the_intact_copy_of_repaired_data()
    {
        await PutAsync("a");
        await BackUpAsync();
        await CorruptAsync(FilesIn("packs").Single(), "flip");
        await ReadAllAsync(mayRepair: true);
        await BackUpAsync(new BackupSettings(Keep: 1), findings: 1);
        await VerifyAsync(snapshots: 1);
        FilesIn("packs").ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_dry_run_predicts_the_prune_without_writing()
    {
        await BackUpTwoVersionsAsync();
        var size = Target.Files.Values.Sum(file => file.Length);
        Target.FailAfter(0);
        var predicted = await PruneAsync(keep: 1, isDryRun: true);
        Target.FailAfter(int.MaxValue);
        (await PruneAsync(keep: 1)).Removed.ShouldHaveSingleItem().ShouldBe(predicted.Removed.Single());
        predicted.FreedBytes.ShouldBe(size - Target.Files.Values.Sum(file => file.Length));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task An_interrupted_prune_leaves_every_listed_snapshot_intact(int writes)
    {
        await PutAsync("survives compaction", 5_000);
        await BackUpTwoVersionsAsync();
        Target.FailAfter(writes);
        await Should.ThrowAsync<BackupTargetException>(() => PruneAsync(keep: 1));
        Target.FailAfter(int.MaxValue);
        (await ReadAllAsync(mayRepair: false)).Findings().ShouldBeEmpty();
        await PruneAsync(keep: 1);
        await VerifyAsync(snapshots: 1);
    }

    [Fact]
    public async Task A_clone_prunes_only_its_own_snapshots()
    {
        await PutAsync("a");
        await BackUpAsync(location: "production");
        var production = Target.Files.Keys.Except(FilesIn("catalog")).ToArray();
        await PutAsync("a", seed: 2);
        await BackUpAsync(new BackupSettings(Keep: 1), location: "staging");
        await BackUpAsync(new BackupSettings(Keep: 1), location: "staging");
        (await PruneAsync(keep: 1)).TimelineCount.ShouldBe(2);
        production.ShouldBeSubsetOf(Target.Files.Keys);
        await BackUpAsync(new BackupSettings(Keep: 1), location: "production");
        await VerifyAsync(snapshots: 2);
        await PruneAsync(keep: 1, mergeTimelines: true);
        await VerifyAsync(snapshots: 1);
    }

    [Fact]
    public async Task A_store_that_is_behind_its_latest_snapshot_does_not_prune_it()
    {
        await BackUpAsync();
        var manifest = await Repository.ReadManifestsAsync(Token).SingleAsync(Token);
        await Repository.WriteManifestAsync(
            manifest with
            {
                Source = manifest.Source! with { Sequence = 1_000_000 },
            },
            Token
        );
        await BackUpAsync(new BackupSettings(Keep: 1));
        await VerifyAsync(snapshots: 2);
    }

    [Fact]
    public async Task Retention_reports_an_older_snapshot_that_is_corrupt()
    {
        await BackUpTwoVersionsAsync();
        await CorruptAsync(FilesIn("packs")[0], "delete");
        var run = await BackUpAsync(new BackupSettings(Keep: 3), findings: 1);
        run.Findings()
            .Single(finding => finding.IsCorruption)
            .Detail.ShouldContain((await Repository.ListSnapshotsAsync(Token))[0]);
    }

    [Fact]
    public async Task A_backup_waits_for_acknowledged_writes()
    {
        using var writes = ActivatorUtilities.CreateInstance<WriteQueue>(
            Server.Services,
            new WriteQueueSettings(WriteMode.Async)
        );
        var (bucket, now) = ((await Store.FindBucketAsync(Bucket, Token))!, TimeProvider.System.GetUtcNow());
        var write = new PutObject
        {
            Time = now,
            Bucket = Bucket,
            BucketId = bucket.BucketId,
            Object = new()
            {
                Key = "a",
                ETag = new string('0', 32),
                Acl = bucket.Acl,
            },
        };
        await writes.CommitAsync(write, WrittenContent.Empty, canDefer: true, Token);

        var runner = new BackupRunner(Store, Blobs, new ReaderRegistry(), rootKey: null, TimeProvider.System)
        {
            Writes = writes,
        };
        var backup = runner.RunAsync(Target, new BackupSettings(), new CheckRun("backup", now), Token);
        await writes.StartAsync(Token);
        (await backup).Objects.ShouldBe(1);
        await writes.StopAsync(Token);
    }

    [Fact]
    public async Task A_running_backup_excludes_other_backups_and_prunes()
    {
        await BackUpAsync();
        await PutAsync("a");
        var errors = new List<BackupTargetException>();
        Target.Writing = async name =>
        {
            if (name.StartsWith("packs/", StringComparison.Ordinal))
            {
                errors.Add(await Should.ThrowAsync<BackupTargetException>(() => PruneAsync(keep: 1)));
                errors.Add(await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync()));
            }
        };
        await BackUpAsync();
        errors.Count(error => error.Message.Contains("is running", StringComparison.Ordinal)).ShouldBe(2);
        FilesIn("locks").ShouldBeEmpty();
    }

    [Fact]
    public async Task The_lock_of_a_crashed_host_expires()
    {
        var time = new FakeTimeProvider();
        await Target.WriteAsync(
            $"locks/{BackupLayout.NewRun(time.GetUtcNow())}.0123456789abcdef.1.0123456789abcdef",
            default,
            Token
        );
        await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync(time: time));
        time.Advance(TimeSpan.FromMinutes(11));
        await BackUpAsync(time: time);
        FilesIn("locks").ShouldBeEmpty();
    }

    [Fact]
    public async Task A_lock_that_cannot_be_renewed_is_reported_as_a_failing_job()
    {
        var time = new FakeTimeProvider();
        var jobs = new JobRunner(time);
        await using (var held = new BackupLock(Repository, time, jobs))
        {
            await held.AcquireAsync(Token);
            Target.Writing = _ => throw new BackupTargetException("The target is full.");
            await Should.ThrowAsync<BackupTargetException>(jobs.RunJobAsync("backup_lock_renewal"));
            time.Advance(JobState.FailingTime);
            await Should.ThrowAsync<BackupTargetException>(jobs.RunJobAsync("backup_lock_renewal"));
            jobs.List().Single().Health.ShouldBe(JobHealth.Failing);
            jobs.List()[0].LastError.ShouldNotBeNull().ShouldContain("The target is full.");
            Target.Writing = _ => Task.CompletedTask;
            await jobs.RunJobAsync("backup_lock_renewal");
            jobs.List().Single().Health.ShouldBe(JobHealth.Ok);
        }

        jobs.List().ShouldBeEmpty();
    }

    [Theory]
    [InlineData("locks")]
    [InlineData("packs")]
    public async Task A_backup_does_not_commit_if_a_file_disappears_while_it_runs(string folder)
    {
        await PutAsync("a");
        await BackUpAsync();
        await PutAsync("b");
        Target.Writing = name =>
            name.StartsWith("packs/", StringComparison.Ordinal)
                ? CorruptAsync(FilesIn(folder)[0], "delete")
                : Task.CompletedTask;
        await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync());
        FilesIn("snapshots").ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_repeated_blob_id_does_not_reuse_another_objects_data()
    {
        await PutAsync("a");
        await BackUpAsync();

        // Earlier releases assigned the same ID again after the data directory was rolled back.
        var record = await GetRecordAsync("a");
        var bucketId = (await Store.FindBucketAsync(Bucket, Token))!.BucketId;
        await LoseBlobAsync("a");
        using var content = new MemoryStream(TestBucket.Bytes(20_000, seed: 2));
        await Blobs.WriteAsync(
            new BlobAddress(Bucket, "a", new BlobId(record.Segments[0].BlobId)),
            content,
            content.Length,
            Token
        );
        await Store.ExecuteAsync(
            new ReplaceRecord(bucketId, record with { ETag = new string('0', 32) }) { Time = record.LastModified },
            Token
        );

        (await BackUpAsync()).GetTotals().BytesRead.ShouldBe(20_000);
        await VerifyAsync(snapshots: 2);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    public async Task Format_1_data_is_checked_against_the_ETag_and_never_reused(int seed, int findings)
    {
        await PutAsync("a");
        await BackUpAsync();
        var pack = new BackupPack();
        TestBucket.Bytes(20_000, seed).CopyTo(pack.GetMemory(20_000));
        pack.Add((await GetRecordAsync("a")).Segments[0].BlobId, offset: 0, 20_000);
        await Target.WriteAsync(FilesIn("packs").Single(), pack.Finish(), Token);
        await Repository.WriteManifestAsync(
            await Repository.ReadManifestsAsync(Token).SingleAsync(Token) with
            {
                Format = 1,
                Source = null,
            },
            Token
        );

        (await ReadAllAsync(mayRepair: false)).Findings().Length.ShouldBe(findings);
        (await BackUpAsync(new BackupSettings(Keep: 1))).GetTotals().BytesRead.ShouldBe(20_000);
        await VerifyAsync(snapshots: 1);
    }

    private async Task BackUpTwoVersionsAsync()
    {
        await PutAsync("a");
        await BackUpAsync();
        await PutAsync("a", seed: 2);
        await BackUpAsync();
    }

    private async Task CorruptAsync(string file, string fault)
    {
        await Target.DeleteAsync(BackupLayout.CopyOf(file), Token);
        var content = Target.Files[file];
        if (fault == "flip")
        {
            content[content.Length / 2] ^= 0xff;
            return;
        }

        await (
            fault == "delete"
                ? Target.DeleteAsync(file, Token)
                : Target.WriteAsync(file, content.AsMemory(0, content.Length / 2), Token)
        );
    }

    private sealed record ReplaceRecord(long BucketId, BleepStore.Metadata.Records.ObjectRecord Record)
        : MetadataCommand<bool>
    {
        public override bool Apply(IMetadataTransaction transaction)
        {
            transaction.PutObject(BucketId, Record);
            return true;
        }
    }
}
