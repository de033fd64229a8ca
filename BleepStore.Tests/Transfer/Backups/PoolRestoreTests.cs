using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Restores after a pool has lost drives, or its host.</summary>
[Part(Parts.Slow)]
public sealed class PoolRestoreTests : RestoreScenario
{
    private string[] Disks => [.. Enumerable.Range(0, 6).Select(number => PathOf($"disk{number}"))];

    [Theory]
    [InlineData("replace")]
    [InlineData("fail")]
    public async Task A_bucket_restore_repairs_objects_on_lost_disks_but_not_on_offline_ones(string verb)
    {
        await BackUpPoolAsync();
        foreach (var disk in Disks[..3])
        {
            Directory.Delete(disk, recursive: true);
            Directory.CreateDirectory(disk);
        }

        await Original.StartAsync();
        string[] restore = ["restore", Target, "--bucket", Bucket];
        foreach (var disk in Disks[..3])
        {
            // Until the third disk is given up, the object is readable once the others return.
            (await ExpectAsync(Original, ExitCodes.Failure, restore)).ShouldContain("offline");
            await Original.RunSuccessfullyAsync("disk", verb, disk);
        }

        (await Original.RunSuccessfullyAsync(restore)).ShouldContain("Restored 1 version (");

        await Original.ShouldHaveAsync("secret", Body);
        (await Original.RunSuccessfullyAsync(restore)).ShouldContain("1 unchanged");
    }

    [Fact]
    public async Task A_full_restore_names_the_surviving_disks_before_it_offers_to_give_up_data()
    {
        await BackUpPoolAsync();
        var host = AddHost("new");

        var output = await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target);

        output.ShouldMatch("metadata and root key.*disk restore-metadata");
        output.ShouldNotContain("--without-root-key");
        UseDisks(host, [.. Disks.Select(disk => disk + "-new")]);
        (await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target)).ShouldMatch(
            "disk restore-metadata.*--without-root-key"
        );
    }

    private static void UseDisks(TestDeployment store, string[] disks)
    {
        foreach (var (index, disk) in disks.Index())
        {
            store.Settings[$"storage.disks.{index}"] = Directory.CreateDirectory(disk).FullName;
        }
    }

    private async Task BackUpPoolAsync()
    {
        UseDisks(Original, Disks);
        Original.Settings["storage.min_free"] = "0";
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        await BackUpWithoutKeyAsync(Original);
        await TestTimeout.UntilAsync(
            () => Disks.Any(disk => Directory.Exists(Path.Join(disk, "metadata-snapshots"))),
            "a metadata snapshot"
        );
        await Original.StopAsync();
    }
}
