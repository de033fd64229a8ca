using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Transfer.Backups;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>A conversion passes a store's snapshots on, unless the store is an unclaimed copy.</summary>
[Part(Parts.Slow)]
public sealed class ConversionOriginTests : RestoreScenario
{
    [Fact]
    public async Task Only_the_original_or_a_claimed_copy_passes_its_snapshots_on()
    {
        await Original.StartAsync();
        var snapshot = await BackUpAsync(Original);
        var copy = await CopyAsync(Original, "copy");

        (await FindAsync(Original)).ShouldNotBeNull().Snapshots.ShouldBe([snapshot]);
        (await FindAsync(Original, actualHome: "elsewhere")).ShouldBeNull();
        await copy.StartAsync();
        (await FindAsync(copy)).ShouldBeNull();

        await copy.StartAsync();
        await copy.RunSuccessfullyAsync("storage", "claim", "--all");
        (await FindAsync(copy)).ShouldNotBeNull().Snapshots.ShouldBe([snapshot]);
    }

    private static async Task<CopyOrigin?> FindAsync(TestDeployment store, string? actualHome = null)
    {
        await store.StopAsync();
        await using var metadata = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = store.Home, IsReadOnly = true }
        );
        var home = actualHome ?? await CloneGuard.FindRecordedHomeAsync(metadata, Token);
        return await ConversionOrigin.FindAsync(metadata, new ReplicationHome(home!), store.Database, Token);
    }
}
