using BleepStore.Api.CommandLine;
using BleepStore.Api.RootKeys;
using BleepStore.Api.Startup;
using BleepStore.Api.Store.Snapshots;
using BleepStore.Maintenance.Background;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Maintenance.Background;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Api.Disks;

/// <summary>Metadata snapshots on the disks of a single node, and the recovery from them.</summary>
public sealed class MetadataSnapshotTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Slow]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task The_store_survives_the_loss_of_its_data_directory_and_two_disks(string engine)
    {
        await using var store = new PoolDeployment(disks: 6, "4+2") { Settings = { ["metadata.engine"] = engine } };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("inline", 100);
        await store.PutAsync("inline-encrypted", 100, isEncrypted: true);
        await store.PutAsync("packed", 20_000);
        await store.PutAsync("encrypted", 700_000, isEncrypted: true);
        await store.PutAsync("deleted-later", 700_000);
        await store.Server.Services.GetRequiredService<RootKeyRotation>().RotateAsync(force: false, Token);
        await store.Snapshots.UpdateAsync(Token);
        await store.PutAsync("written-later", 700_000);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "deleted-later", Token);
        await CollectAsync(store);
        await store.StopAsync(isClean: false);

        var copies = store.SnapshotDirectories;
        copies.Length.ShouldBe(3);
        if (!OperatingSystem.IsWindows())
        {
            File.GetUnixFileMode(Path.Join(copies[0], "root.key")).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        Directory.Delete(store.Data, recursive: true);
        Array.ForEach(copies[..2], copy => store.Unmount(DiskOf(copy)));
        (await Should.ThrowAsync<StartException>(store.StartAsync)).Message.ShouldContain("bleepstore disk restore-metadata");
        Directory.Exists(store.Data).ShouldBeFalse();
        (await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata")).ShouldContain(DiskTable.Time(SnapshotFolder.FindInfo(copies[2])!.Time));

        await store.StartAsync();
        await store.ShouldHaveAsync("inline", "inline-encrypted", "packed", "encrypted", "deleted-later");
        await store.RunAsync(ExitCodes.Success, "storage", "status");
        foreach (var copy in copies[..2])
        {
            await store.RunAsync(ExitCodes.Success, "disk", "replace", DiskOf(copy));
        }

        await store.Server.Services.GetRequiredService<BlobSweeper>().SweepAsync(Token);
        (await store.RunAsync(ExitCodes.Success, "orphans", "list")).ShouldMatch(@"(?s)""state"":""foreign"".*""orphans"":1,");
    }

    [Fact]
    [Slow]
    public async Task A_restore_uses_the_newest_intact_snapshot_and_overwrites_nothing()
    {
        await using var store = new PoolDeployment(disks: 3, "1+1");
        await store.StartAsync();
        await store.PutAsync("first", 100);
        await store.StopAsync(isClean: true);
        var older = store.CreateDirectory("older");
        TestDeployment.CopyDirectory(Path.GetDirectoryName(store.SnapshotDirectories[0])!, older);
        await store.StartAsync();
        await store.PutAsync("second", 100);
        (await store.RunAsync(ExitCodes.StoreUnavailable, "disk", "restore-metadata")).ShouldContain("already exists");
        await store.StopAsync(isClean: true);

        var newest = store.SnapshotDirectories;
        newest.Length.ShouldBe(2);
        TestDeployment.CopyDirectory(older, Path.GetDirectoryName(newest[0])!);
        await CorruptAsync(Path.Join(newest[0], "metadata.db"));
        Directory.Delete(store.Data, recursive: true);
        var key = Path.Join(store.CreateDirectory("data"), "root.key");
        await File.WriteAllTextAsync(key, new string('a', 64), Token);
        (await store.RunAsync(ExitCodes.StoreUnavailable, "disk", "restore-metadata")).ShouldContain("is not the root key");
        File.Delete(key);

        (await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata")).ShouldMatch($"(?s)Skipped the snapshot {newest[0]}.*{newest[1]}");
        Directory.Delete(store.Data, recursive: true);
        await CorruptAsync(Path.Join(newest[1], "root.key"));
        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata");
        await store.StartAsync();
        await store.ShouldHaveAsync("first");

        await store.StopAsync(isClean: true);
        Directory.Delete(store.Data, recursive: true);
        await Task.WhenAll(store.SnapshotDirectories.Select(copy => CorruptAsync(Path.Join(copy, "metadata.db"))));
        await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata");
        File.Exists(Path.Join(store.Data, "metadata.db")).ShouldBeFalse();
    }

    [Fact]
    public async Task Deleted_data_is_freed_after_the_next_snapshot_and_unchanged_metadata_is_not_copied_again()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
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
        store.Pool.Context.ReleaseCutoff.ShouldBeInRange(store.Snapshots.Latest!.CurrentAt.AddMinutes(-1), store.Snapshots.Latest.CurrentAt);
    }

    [Fact]
    public async Task A_pool_that_is_too_full_for_a_snapshot_frees_deleted_data_and_reports_it()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        await store.PutAsync("key", 300_000);
        await store.StopAsync(isClean: true);
        var copies = store.SnapshotDirectories;
        store.Settings["storage.min_free"] = "1000000TB";
        await store.StartAsync();

        await store.Snapshots.UpdateAsync(Token);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);

        (await CollectAsync(store)).ShouldBe(0);
        store.SnapshotDirectories.ShouldBe(copies);
        (await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldContain("the data of deleted objects is being removed");
        (await store.GetAsync("/health")).ShouldContain("The last metadata snapshot failed");
    }

    [Fact]
    [Slow]
    public async Task A_key_rotation_starts_a_snapshot_and_outdated_metadata_does_not_replace_it()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        await store.StopAsync(isClean: true);
        var outdated = store.CreateDirectory("outdated");
        TestDeployment.CopyDirectory(store.Data, outdated);
        await store.StartAsync();
        await TestTimeout.UntilAsync(() => store.Snapshots.Latest is not null);
        var keyId = store.Snapshots.Latest!.Info.RootKeyId;
        await store.Server.Services.GetRequiredService<RootKeyRotation>().RotateAsync(force: false, Token);
        await TestTimeout.UntilAsync(() => store.Snapshots.Latest.Info.RootKeyId != keyId);
        await store.StopAsync(isClean: true);
        var copies = store.SnapshotDirectories;

        Directory.Delete(store.Data, recursive: true);
        Directory.Move(outdated, store.Data);
        await store.StartAsync();
        await store.Snapshots.UpdateAsync(Token);

        store.Snapshots.Error.ShouldNotBeNull().ShouldContain("does not own");
        store.SnapshotDirectories.ShouldBe(copies);
    }

    [Fact]
    public void Copies_go_to_different_devices_and_avoid_the_device_of_the_metadata()
    {
        List<DiskReport> disks = [.. "mmaabc".Select((device, index) => Disk(index + 1, $"{device}"))];

        var chosen = new SnapshotDistributor("m", TimeProvider.System, NullLogger.Instance).Choose(disks, written: [], count: 3, previous: [disks[0].Id, disks[3].Id]);

        chosen.ShouldBe([disks[3], disks[4], disks[5]]);
    }

    [Fact]
    public async Task A_hung_disk_is_given_up_and_publishes_nothing_when_it_returns()
    {
        var time = new FakeTimeProvider();
        var (distributor, disk) = (new SnapshotDistributor("m", time, NullLogger.Instance), Disk(1, "a"));
        using var hang = new ManualResetEventSlim();
        var late = new TaskCompletionSource<Exception?>();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var token = Token;

        var hung = distributor.TryRunAsync(disk, Hang, token);
        await entered.Task;
        time.Advance(SnapshotDistributor.StallTimeout);

        (await hung).ShouldBeOfType<TimeoutException>();
        (await distributor.TryRunAsync(disk, _ => { }, token)).ShouldBeOfType<IOException>();
        (await distributor.TryRunAsync(Disk(2, "b"), _ => { }, token)).ShouldBeNull();
        hang.Set();
        (await late.Task).ShouldBeOfType<OperationCanceledException>();

        void Hang(Action onProgress)
        {
            entered.SetResult();
            hang.Wait(token);
            late.SetResult(Record.Exception(onProgress));
        }
    }

    private static DiskReport Disk(int number, string device) => new(new DiskId((uint)number), DiskState.Active, new DiskStatus("", $"/d{number}") { Device = device });

    private static string DiskOf(string snapshot) => Path.GetFullPath(Path.Join(snapshot, "..", ".."));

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
