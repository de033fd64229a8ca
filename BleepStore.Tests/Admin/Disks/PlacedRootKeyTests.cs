using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.RootKeys;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A root key that the operator has placed stays off the drives of a pool (ADR 118).</summary>
[Part(Parts.Slow)]
public sealed class PlacedRootKeyTests
{
    [Fact]
    public async Task Placing_the_key_removes_it_from_the_drives_which_still_restore_the_metadata()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        await store.PutAsync("first", 100);
        await store.StopAsync(isClean: true);
        var file = Path.Join(store.CreateDirectory("keys"), "root.key");
        File.Copy(Path.Join(store.Data, "root.key"), file);
        foreach (var disk in store.Disks)
        {
            var kept = Path.Join(KeptMetadata.PathOf(disk, "1"), SnapshotFolder.Name);
            Maintenance.Ownership.TestDeployment.CopyDirectory(Path.Join(disk, SnapshotFolder.Name), kept);
        }

        ListKeys(store).Length.ShouldBe(4);

        store.Settings["encryption.root_key_file"] = file;
        await store.StartAsync();
        await TestTimeout.UntilAsync(() => ListKeys(store).Length == 0, "the removal of the key");
        await store.RunAsync(ExitCodes.Success, "key", "rotate");
        await store.PutAsync("second", 100);
        await store.StopAsync(isClean: false);

        ListKeys(store).ShouldBeEmpty();
        var set = new SnapshotFolder(KeptMetadata.PathOf(store.Disks[0], "1")).List().ShouldHaveSingleItem();
        SnapshotFolder.FindInfo(set)!.Files.Keys.ShouldHaveSingleItem().ShouldNotStartWith(SnapshotFiles.KeyFile);
        var key = RootKeyFile.Read(file)!.Id;
        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata")).ShouldNotContain("no root key");
        await store.StartAsync();
        await store.ShouldHaveAsync("first", "second");
        RootKeyFile.Read(file)!.Id.ShouldBe(key);
    }

    private static string[] ListKeys(PoolDeployment store) =>
        [.. store.Disks.SelectMany(disk => Directory.GetFiles(disk, "*.key*", SearchOption.AllDirectories))];
}
