using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Maintenance.Background;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>Metadata snapshots on the disks of a single node, and the recovery from them.</summary>
[LongRun]
public sealed class MetadataSnapshotTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Without_the_log_a_restore_returns_to_the_snapshot_and_keeps_later_data()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1")
        {
            Settings = { ["storage.metadata_log"] = "false" },
        };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("deleted-later", 700_000);
        await store.Snapshots.UpdateAsync(Token);
        await store.PutAsync("written-later", 700_000);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "deleted-later", Token);
        await CollectAsync(store);
        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain(
            "except for about the last 5 minutes of changes"
        );
        await store.StopAsync(isClean: false);

        store.LogFiles.ShouldBeEmpty();
        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata")).ShouldContain("later changes are lost");

        await store.StartAsync();
        await store.ShouldHaveAsync("deleted-later");
        (await store.RunAsync(ExitCodes.Success, "storage", "status")).ShouldNotContain("kept_metadata");
        await store.Server.Services.GetRequiredService<BlobSweeper>().SweepAsync(Token);
        (await store.RunAsync(ExitCodes.Success, "orphans", "list")).ShouldMatch(
            @"(?s)""state"":""foreign"".*""orphans"":1,"
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_restore_uses_the_newest_intact_snapshot_and_overwrites_nothing()
    {
        await using var store = new PoolDeployment(disks: 3, "1+1");
        await store.StartAsync();
        await store.PutAsync("first", 100);
        await store.PauseSnapshotsAsync();
        await store.Snapshots.UpdateAsync(Token);
        var older = store.CreateDirectory("older");
        TestDeployment.CopyDirectory(Path.GetDirectoryName(store.SnapshotDirectories[0])!, older);
        await store.PutAsync("second", 100);
        await store.Snapshots.UpdateAsync(Token);
        (await store.RunAsync(ExitCodes.StoreUnavailable, "disk", "restore-metadata")).ShouldContain("already exists");
        await store.StopAsync(isClean: false);

        var newest = store.SnapshotDirectories;
        newest.Length.ShouldBe(2);
        TestDeployment.CopyDirectory(older, Path.GetDirectoryName(newest[0])!);
        await CorruptAsync(Path.Join(newest[0], "metadata.db"));
        Directory.Delete(store.Data, recursive: true);
        var key = Path.Join(store.CreateDirectory("data"), "root.key");
        await File.WriteAllTextAsync(key, new string('a', 64), Token);
        (await store.RunAsync(ExitCodes.StoreUnavailable, "disk", "restore-metadata")).ShouldContain(
            "is not the root key"
        );
        File.Delete(key);

        await CorruptAsync(Path.Join(newest[1], "root.key"));
        (await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata")).ShouldMatch(
            $"(?s)Skipped the snapshot {newest[0]}.*missing or corrupt.*--force"
        );
        File.Exists(Path.Join(store.Data, "metadata.db")).ShouldBeFalse();
        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata", "--force");
        await store.StartAsync();
        await store.ShouldHaveAsync("first");
        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain(KeptMetadata.Folder);

        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);
        await Task.WhenAll(store.SnapshotDirectories.Select(copy => CorruptAsync(Path.Join(copy, "metadata.db"))));
        await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata", "--force");
        File.Exists(Path.Join(store.Data, "metadata.db")).ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Without_the_log_deleted_data_is_freed_after_the_next_snapshot_and_unchanged_metadata_is_not_copied_again()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1")
        {
            Settings = { ["storage.metadata_log"] = "false" },
        };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("key", 300_000);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);
        (await CollectAsync(store)).ShouldBe(1);

        await store.Snapshots.UpdateAsync(Token);
        (await CollectAsync(store)).ShouldBe(0);

        // Background work may commit a few more changes.
        await TestTimeout.UntilAsync(async () =>
        {
            var before = store.SnapshotDirectories;
            await store.Snapshots.UpdateAsync(Token);
            return store.SnapshotDirectories.SequenceEqual(before, StringComparer.Ordinal);
        });
        store.Pool.Context.ReleaseCutoff.ShouldBeInRange(
            store.Snapshots.CurrentAt.AddMinutes(-1),
            store.Snapshots.CurrentAt
        );
    }

    [Fact]
    public async Task Without_the_log_a_full_pool_invalidates_the_snapshot_before_it_frees_deleted_data()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1")
        {
            Settings = { ["storage.metadata_log"] = "false" },
        };
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("key", 300_000);
        await store.Snapshots.UpdateAsync(Token);
        files.FreeSpace = () => 0;

        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);
        await store.Snapshots.UpdateAsync(Token);

        (await CollectAsync(store)).ShouldBe(0);
        (await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldContain(
            "the data of deleted objects is being removed"
        );
        (await store.GetAsync("/health")).ShouldContain("The metadata snapshot or log is failing");
        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata")).ShouldContain("The pool was full");
    }

    [Fact]
    public async Task Without_the_log_a_snapshot_that_fails_for_another_reason_frees_no_deleted_data()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1")
        {
            Settings = { ["storage.metadata_log"] = "false" },
        };
        await StartWithSnapshotAsync(store);
        await File.WriteAllTextAsync(Path.Join(store.Data, "root.key"), new string('a', 64), Token);

        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);
        await store.Snapshots.UpdateAsync(Token);

        (await CollectAsync(store)).ShouldBe(1);
    }

    [Fact]
    public async Task Without_the_log_a_full_pool_frees_no_deleted_data_if_the_snapshot_cannot_be_invalidated()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1")
        {
            Settings = { ["storage.metadata_log"] = "false" },
        };
        var files = await StartWithSnapshotAsync(store);
        files.FreeSpace = () => 0;

        // The invalidation renames the snapshot's directory, and fails if a file is in the way.
        await File.WriteAllTextAsync(store.SnapshotDirectories[0] + ".incomplete", "", Token);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);
        await store.Snapshots.UpdateAsync(Token);

        (await CollectAsync(store)).ShouldBe(1);
    }

    [Fact]
    public async Task With_the_log_a_full_pool_keeps_its_snapshot_restorable()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        var files = await StartWithSnapshotAsync(store);
        await store.PutAsync("later", 100);
        files.FreeSpace = () => 0;

        await store.Snapshots.UpdateAsync(Token);

        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);
        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task With_the_log_a_day_of_light_writes_costs_the_same_in_a_larger_store_and_takes_no_snapshot()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        var opened = store.Server.Services.GetRequiredService<OpenedStore>();
        var (metadata, protection) = (opened.Metadata, opened.Protection!);
        var bucket = (await metadata.FindBucketAsync(PoolDeployment.Bucket, Token))!;
        var (small, count, costs) = (
            RunLength.Of(500, release: 20_000, "BLEEPSTORE_TEST_INDEX_OBJECTS"),
            0,
            new List<long>()
        );
        foreach (var size in new[] { small, 10 * small })
        {
            while (count < size)
            {
                await Task.WhenAll(Enumerable.Range(0, 250).Select(_ => PutAsync()));
            }

            await store.Snapshots.UpdateAsync(Token);
            var (clock, latest) = (new FakeTimeProvider(TimeProvider.System.GetUtcNow()), protection.Latest!);
            using var snapshots = ActivatorUtilities.CreateInstance<MetadataSnapshots>(
                store.Server.Services,
                protection,
                metadata,
                store.Pool,
                opened.Ownership,
                opened.RootKey,
                new JobRunner(clock)
            );
            for (var step = 0; step < 96; step++)
            {
                await PutAsync();
                clock.Advance(TimeSpan.FromMinutes(15));
                await snapshots.StepAsync(Token);
            }

            (protection.Latest, snapshots.CurrentAt).ShouldBe((latest, clock.GetUtcNow()));
            costs.Add(protection.Log!.Bytes);
            TestContext.Current.TestOutputHelper!.WriteLine(
                $"{size} objects: {costs[^1]} bytes of log per copy; a snapshot has {latest.Bytes} bytes"
            );
            clock.Advance(TimeSpan.FromDays(30));
            await snapshots.StepAsync(Token);
            protection.Latest.ShouldNotBe(latest);
        }

        costs[1].ShouldBeLessThan(costs[0] * 3 / 2);

        Task<WriteOutcome> PutAsync() =>
            metadata
                .ExecuteAsync(
                    new PutObject
                    {
                        Time = TimeProvider.System.GetUtcNow(),
                        Bucket = bucket.Name,
                        BucketId = bucket.BucketId,
                        Object = new ObjectRecord
                        {
                            Key = $"key-{count++:d7}",
                            Size = 0,
                            ETag = "etag",
                            Acl = bucket.Acl,
                        },
                    },
                    Token
                )
                .AsTask();
    }

    [Fact]
    public async Task A_root_key_is_not_used_until_a_snapshot_holds_it()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        var (key, rotation) = (
            store.Server.Services.GetRequiredService<RootKey>(),
            store.Server.Services.GetRequiredService<RootKeyRotation>()
        );
        var before = key.Id;
        files.FreeSpace = () => 0;

        (
            await Should.ThrowAsync<RootKeyException>(() => rotation.RotateAsync(force: false, Token))
        ).Message.ShouldContain("could not be saved");

        (key.Id, RootKeyFile.IsRotating(rotation.Path!)).ShouldBe((before, false));
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Leftover_snapshots_are_reported_and_a_restore_from_them_needs_force()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        await store.StopAsync(isClean: false);
        store.Settings["storage.metadata_snapshot_interval"] = "0";
        await store.StartAsync();

        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain("may contain the root key");

        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata")).ShouldContain(
            "The server made later changes"
        );
    }

    [Fact]
    public async Task A_hung_disk_is_given_up_and_publishes_nothing_when_it_returns()
    {
        var time = new FakeTimeProvider();
        var (calls, disk) = (new DiskCalls(time, NullLogger.Instance), Disk(1, "a"));
        using var hang = new ManualResetEventSlim();
        var late = new TaskCompletionSource<Exception?>();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var token = Token;

        var hung = calls.TryRunAsync(disk, Hang, token);
        await entered.Task;
        time.Advance(DiskCalls.StallTimeout);

        (await hung).ShouldBeOfType<TimeoutException>();
        (await calls.TryRunAsync(disk, _ => { }, token)).ShouldBeOfType<IOException>();
        (await calls.TryRunAsync(Disk(2, "b"), _ => { }, token)).ShouldBeNull();
        hang.Set();
        (await late.Task).ShouldBeOfType<OperationCanceledException>();

        void Hang(Action onProgress)
        {
            entered.SetResult();
            hang.Wait(token);
            late.SetResult(Record.Exception(onProgress));
        }
    }

    [Fact]
    public async Task A_shutdown_waits_until_a_canceled_snapshot_has_left_the_disk()
    {
        var calls = new DiskCalls(new FakeTimeProvider(), NullLogger.Instance);
        using var stopping = new CancellationTokenSource();
        using var step = new ManualResetEventSlim();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var left = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var token = Token;
        var call = calls.TryRunAsync(Disk(1, "a"), Write, stopping.Token);
        await entered.Task;
        await stopping.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => call);

        var drained = calls.DrainAsync();

        drained.IsCompleted.ShouldBeFalse();
        step.Set();
        await drained;
        left.Task.IsCompleted.ShouldBeTrue();

        void Write(Action onProgress)
        {
            entered.SetResult();
            step.Wait(token);
            left.SetResult();
            onProgress();
        }
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_shutdown_takes_the_due_snapshot_that_it_has_canceled()
    {
        using var stopping = new CancellationTokenSource();
        await using var store = new PoolDeployment(disks: 2, "1+1");
        var files = await StartWithSnapshotAsync(store);
        var keyPath = store.Server.Services.GetRequiredService<RootKeyRotation>().Path!;
        await File.WriteAllTextAsync(keyPath + RootKeySuffixes.Next, new string('a', 64), Token);

        // A snapshot measures the free space before it writes.
        files.FreeSpace = () =>
        {
            stopping.Cancel();
            return 1L << 30;
        };
        await Should.ThrowAsync<OperationCanceledException>(() => store.Snapshots.UpdateAsync(stopping.Token));
        files.FreeSpace = null;

        await store.Snapshots.FinishAsync(Token);

        store.Snapshots.Latest!.Info.Files.Keys.ShouldContain(SnapshotFiles.KeyFile + RootKeySuffixes.Next);
    }

    private static MetadataDisk Disk(int number, string device) =>
        new(
            new DiskId((uint)number),
            $"/d{number}",
            device,
            new PhysicalFileSystem(),
            new DiskHealth(new DiskErrorCounter())
        );

    private static async Task<FaultyFileSystem> StartWithSnapshotAsync(PoolDeployment store)
    {
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("key", 300_000);
        await store.Snapshots.UpdateAsync(Token);
        return files;
    }

    /// <summary>Runs garbage collection and returns the number of blobs that remain.</summary>
    private static async Task<int> CollectAsync(PoolDeployment store)
    {
        await GarbageFixture.RunAsync(store.Server.Services.GetRequiredService<GarbageCollector>());
        return await store.Pool.ListAsync(Token).CountAsync(Token);
    }

    private static async Task CorruptAsync(string path)
    {
        var content = await File.ReadAllBytesAsync(path, Token);
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(path, content, Token);
    }
}
