using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Storage.FileSystem;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A damaged, unreadable or lost disk of a pool costs only what it held, and checks say what they could not read.</summary>
[Part(Parts.Slow)]
public sealed class DiskDamageTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_deep_check_finds_damaged_metadata_snapshots_and_a_running_server_replaces_them()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.Snapshots.UpdateAsync(Token);
        (string Name, Action<string> Damage)[] damages =
        [
            ("metadata.db", path => IntegrityFixture.FlipBit(path, 5000)),
            ("metadata.db", path => files.BadStretches.Add((path, 4096, 512))),
            ("root.key", File.Delete),
            (SnapshotFolder.InfoFile, path => IntegrityFixture.FlipBit(path, 0)),
            (SnapshotFolder.InfoFile, path => File.AppendAllText(path, " ")),
        ];
        foreach (var (name, damage) in damages)
        {
            var copy = store.SnapshotDirectories[0];
            damage(Path.Join(copy, name));

            (await store.RunAsync(ExitCodes.Success, "check", "--deep")).ShouldMatch(@"snapshot-damaged.*\(repaired\)");

            Directory.Exists(copy).ShouldBeFalse();
        }

        await store.StopAsync(isClean: true);
        await store.RunAsync(ExitCodes.Success, "check", "--deep");
        IntegrityFixture.FlipBit(Path.Join(store.SnapshotDirectories[1], "metadata.db"), 5000);
        (await store.RunAsync(ExitCodes.DamageFound, "check", "--deep")).ShouldContain(store.SnapshotDirectories[1]);
    }

    [Fact]
    public async Task A_disk_that_cannot_read_a_new_snapshot_back_leaves_it_to_the_others()
    {
        await using var store = new PoolDeployment(disks: 3, "1+1");
        var faulty = store.Disks.ToDictionary(
            disk => disk,
            _ => new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors()),
            StringComparer.Ordinal
        );
        IFileSystem physical = new PhysicalFileSystem();
        store.Configure = options =>
            options.ConfigureDisks = settings =>
                settings with
                {
                    FileSystemOf = path => faulty.GetValueOrDefault(path) ?? physical,
                };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        foreach (var (bad, files) in faulty)
        {
            files.IsUnreadable = path => path.Contains(SnapshotFolder.Name, StringComparison.Ordinal);
            await store.PutAsync("key", 100);

            await store.Snapshots.UpdateAsync(Token);

            store
                .Snapshots.Latest!.Copies.Disks.Select(disk => disk.Path)
                .ShouldBe(store.Disks.Where(disk => disk != bad), ignoreOrder: true);
            files.IsUnreadable = null;
        }
    }

    [Fact]
    public async Task A_scrub_that_skipped_a_disk_is_not_complete()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("key", 600_000);
        await store.StopAsync(isClean: true);
        store.Unmount(store.Disks[0]);
        await store.StartAsync();

        var output = await store.RunAsync(ExitCodes.Failure, "check", "--deep", "--online");

        output.ShouldContain(store.Disks[0]);
        output.ShouldContain("incomplete");
        store.Server.Services.GetRequiredService<IntegrityChecks>().LastScrubbed.ShouldBeNull();
    }

    [Fact]
    public async Task Lost_disks_are_replaced_after_the_metadata_was_restored_at_new_paths()
    {
        await using var store = new PoolDeployment(disks: 4, "2+2");
        await store.StartAsync();
        await store.PutAsync("key", 600_000);
        await store.StopAsync(isClean: true);
        Directory.Delete(store.Data, recursive: true);
        Array.ForEach(store.Disks[2..], store.Unmount);
        foreach (var (index, disk) in store.Disks.Index())
        {
            TestFiles.Move(disk, disk + "-new");
            store.Settings[$"storage.disks.{index}"] = disk + "-new";
        }

        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata", "--force");
        await store.StartAsync();
        await store.RunAsync(ExitCodes.Success, "storage", "claim", "--all");
        await store.RunAsync(ExitCodes.Success, "disk", "replace", store.Disks[2] + "-new");
        await store.RunAsync(ExitCodes.Success, "disk", "replace", store.Disks[3] + "-new", "--wait");

        await store.StopAsync(isClean: true);
        Array.ForEach(store.Disks[..2], disk => store.Unmount(disk + "-new"));
        await store.StartAsync();
        await store.ShouldHaveAsync("key");
    }
}
