using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>The shard index of a real server.</summary>
[Part(Parts.Slow)]
public sealed class ShardIndexServerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_server_indexes_the_blobs_of_earlier_boots_and_fsck_repairs_a_missing_entry()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 700_000);
        await store.PutAsync("packed", 10_000);
        await store.StopAsync(isClean: true);
        await store.StartAsync();
        var (index, blobs) = (
            store.Pool.Context.Catalog.Index,
            await store.Pool.Context.ListBlobsAsync(Token).ToListAsync(Token)
        );
        await TestTimeout.UntilAsync(async () =>
            (await index.ReadCoverageAsync(Token)).Contains(blobs[^1].Id)
            && (await index.ListLooseAsync(null, 1, Token)).IsEmpty
        );

        // The entries of files and of packed shards match what the disks list.
        foreach (var disk in store.Pool.Context.Layout.Disks)
        {
            await foreach (var shard in disk.ListAsync(Token))
            {
                (await index.ReadPageAsync(disk.Id, IndexPage.NumberOf(shard.Blob), Token))
                    .Contains(shard)
                    .ShouldBeTrue();
            }
        }

        await TestTimeout.UntilAsync(() =>
            !store.Pool.Inventory.IsPending && store.Pool.Inventory.SearchedAt is not null
        );
        var (holder, large) = IndexPage.ShardsOf(blobs[0]).First();
        var page = await index.ReadPageAsync(holder, IndexPage.NumberOf(large.Blob), Token);
        (
            await index.TryWritePageAsync(page with { Entries = page.Entries.Remove(IndexPage.EntryOf(large)) }, Token)
        ).ShouldBeTrue();
        await store.StopAsync(isClean: true);

        (await store.RunAsync(ExitCodes.DamageFound, "check")).ShouldMatch("(?s)index-missing.*large");
        (await store.RunAsync(ExitCodes.Success, "check", "--repair")).ShouldContain("index-missing");
        (await store.RunAsync(ExitCodes.Success, "check")).ShouldNotContain("index-missing");
    }
}
