using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Transfer.Moves;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Full restores that continue after an interruption.</summary>
[Part(Parts.Slow)]
public sealed class ResumedRestoreTests
{
    private static readonly byte[] Body = SeededBytes.Create(300_000, seed: 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0, "STANDARD")]
    [InlineData(3, "STANDARD")]
    [InlineData(3, TieredBucket.Infrequent)]
    public async Task A_restore_keeps_recorded_blobs_and_replaces_the_others(int disks, string storageClass)
    {
        await using var original = await TieredSite.StartAsync();
        await original.Bucket.PutSamplesAsync("", storageClass);
        await original.Store.RunSuccessfullyAsync("backup", original.Backups, "--with-root-key");
        await using var copy = Create(original, disks, hasTier: storageClass != "STANDARD");
        var journal = await InterruptAsync(original, copy);

        // A crash loses the end of the journal.
        var text = await File.ReadAllTextAsync(journal, Token);
        await File.WriteAllTextAsync(journal, text[..^40], Token);
        (await copy.FailAsync("restore", original.Backups)).ShouldContain("Continuing the interrupted restore");
        Directory.Delete(KeyOf(copy));
        var output = await copy.Store.RunSuccessfullyAsync("restore", original.Backups);

        output.ShouldContain(", 0 B read: no damage found");
        File.Exists(journal).ShouldBeFalse();
        await copy.Store.StartAsync();
        await copy.Bucket.ShouldBeIntactAsync(storageClass);
        await copy.ShouldPassFsckAsync();
    }

    [Fact]
    public async Task A_recorded_blob_that_has_disappeared_is_restored_again()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 0);
        await InterruptAsync(original, copy);
        Directory.Delete(KeyOf(copy));
        File.Delete(
            Directory
                .GetFiles(copy.Store.Objects, "*", SearchOption.AllDirectories)
                .Single(file => BlobId.TryParse(Path.GetFileName(file), out _))
        );

        await copy.Store.RunSuccessfullyAsync("restore", original.Backups);

        await copy.Store.RunSuccessfullyAsync("check", "--deep", "--tiers");
    }

    [Fact]
    public async Task The_restore_of_another_snapshot_starts_over()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 0);
        await InterruptAndBackUpAgainAsync(original, copy);

        (await copy.Store.RunSuccessfullyAsync("restore", original.Backups)).ShouldNotContain("Continuing");

        await copy.Store.StartAsync();
        await copy.Store.ShouldHaveAsync("k", Body);
        await copy.Store.ShouldHaveAsync("later", [1]);
    }

    [Fact]
    public async Task A_pool_rejects_another_snapshot_and_still_continues_its_own()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 3);
        await InterruptAndBackUpAgainAsync(original, copy);

        var (exitCode, output) = await copy.Store.RunAsync("restore", original.Backups);

        exitCode.ShouldBe(ExitCodes.StoreUnavailable, output);
        output.ShouldContain("holds an earlier restore of snapshot");
        var first = MovingStore.ListSnapshots(original.Backups)[0];
        output = await copy.Store.RunSuccessfullyAsync("restore", original.Backups, "--snapshot", first);
        output.ShouldContain("Continuing");
        await copy.Store.StartAsync();
        await copy.Store.ShouldHaveAsync("k", Body);
    }

    [Fact]
    public async Task A_restore_that_starts_over_deletes_no_foreign_file()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 0);
        await InterruptAndBackUpAgainAsync(original, copy);

        // The second has the name of a directory of blobs.
        foreach (var name in new[] { "notes", "db" })
        {
            var file = Path.Join(Directory.CreateDirectory(Path.Join(copy.Store.Objects, name)).FullName, "mine.txt");
            await File.WriteAllTextAsync(file, "mine", Token);

            var (exitCode, output) = await copy.Store.RunAsync("restore", original.Backups);

            (await File.ReadAllTextAsync(file, Token)).ShouldBe("mine");
            exitCode.ShouldBe(ExitCodes.StoreUnavailable, output);
            output.ShouldContain("is not empty");
            Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
        }
    }

    [Fact]
    public async Task A_restore_that_starts_over_keeps_the_storage_of_another_store_with_the_same_boot_number()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 0);
        await InterruptAndBackUpAgainAsync(original, copy);
        var path = Path.Join(copy.Store.Objects, StorageRoot.IdentityFile);
        var identity = StoreIdentity.Parse(await File.ReadAllBytesAsync(path, Token), path);
        var other = identity with { StoreId = new string('a', StoreIdentity.StoreIdLength) };
        await File.WriteAllBytesAsync(path, other.ToBytes(), Token);

        var (exitCode, output) = await copy.Store.RunAsync("restore", original.Backups);

        (await File.ReadAllBytesAsync(path, Token)).ShouldBe(other.ToBytes());
        exitCode.ShouldBe(ExitCodes.StoreUnavailable, output);
        output.ShouldContain("is not empty");
    }

    [Fact]
    public async Task The_disk_of_another_restore_is_left_alone()
    {
        await using var original = await BackUpAsync();
        await using var copy = Create(original, disks: 3);
        await using var finished = Create(original, disks: 3);
        await InterruptAsync(original, copy);
        await finished.Store.RunSuccessfullyAsync("restore", original.Backups);
        Directory.Delete(copy.Join("disk0"), recursive: true);
        TestFiles.Move(finished.Join("disk0"), copy.Join("disk0"));

        (await copy.FailAsync("restore", original.Backups)).ShouldContain("holds an earlier restore of snapshot");
    }

    private static async Task<TieredSite> BackUpAsync()
    {
        var site = await TieredSite.StartAsync();
        await site.Store.PutAsync("k", Body);
        await site.Store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key");
        return site;
    }

    private static TieredSite Create(TieredSite original, int disks, bool hasTier = false)
    {
        var site = new TieredSite(hasTier, original);
        site.Use(
            Enumerable
                .Range(0, disks)
                .ToDictionary(
                    disk => $"storage.disks.{disk}",
                    disk => Directory.CreateDirectory(site.Join($"disk{disk}")).FullName
                )
        );
        return site;
    }

    private static string KeyOf(TieredSite site) => Path.Join(site.Store.Home, "root.key");

    private static async Task InterruptAndBackUpAgainAsync(TieredSite original, TieredSite copy)
    {
        await InterruptAsync(original, copy);
        Directory.Delete(KeyOf(copy));
        await original.Store.PutAsync("later", [1]);
        await original.Store.RunSuccessfullyAsync("backup", original.Backups, "--with-root-key");
    }

    // The restore writes the root key after the data, and fails if a directory is in the way.
    private static async Task<string> InterruptAsync(TieredSite original, TieredSite copy)
    {
        Directory.CreateDirectory(KeyOf(copy));
        var output = await copy.FailAsync("restore", original.Backups);
        var journal = copy.Store.Database + ".restore-progress";
        File.Exists(journal).ShouldBeTrue(output);
        return journal;
    }
}
