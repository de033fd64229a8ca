using BleepStore.Maintenance.Background;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Tests.Maintenance.Background;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A shard that a crash left outside its blob's locator is treated like any other orphan once the blob is deleted.</summary>
[Part(Parts.Slow)]
public sealed class SurplusShardTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_surplus_shard_of_a_blob_that_is_deleted_after_the_sweep_is_reported_and_quarantined()
    {
        await using var store = new PoolDeployment(disks: 4, "2+1")
        {
            Settings = { ["storage.orphan_quarantine"] = "1d", ["storage.metadata_snapshot_interval"] = "0" },
        };
        await store.StartAsync();
        await store.PutAsync("key", 600_000);
        var blob = (await store.Pool.Context.ListBlobsAsync(Token).ToListAsync(Token)).ShouldHaveSingleItem();
        var spare = store.Pool.Context.Layout.Disks.First(disk =>
            store.Pool.Context.Layout.PlacementOf(blob).Slots.All(slot => slot.Disk != disk.Id)
        );
        await using var content = new MemoryStream(new byte[300_000]);
        await spare.WriteAsync(
            Shard.IdOf(blob.Id, new ErasureCode(2, 1), 0),
            content,
            content.Length,
            isRepair: true,
            Token
        );

        // A pending blob makes the next start treat this one as a crash.
        store.Server.Services.GetRequiredService<PendingBlobs>().Add();
        await store.StopAsync(isClean: false);
        await store.StartAsync();
        await store.Server.Services.GetRequiredService<BlobSweeper>().SweepAsync(Token);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "key", Token);
        await GarbageFixture.RunAsync(store.Server.Services.GetRequiredService<GarbageCollector>());

        (await store.RunAsync(ExitCodes.Success, "orphans", "list")).ShouldMatch(
            $@"{blob.Id}.*""state"":""quarantined"""
        );
        await store.StopAsync(isClean: true);
        (await store.RunAsync(ExitCodes.Success, "check")).ShouldMatch($"blob-orphan.*{blob.Id}");

        store.Settings["storage.orphan_quarantine"] = "0";
        await store.StartAsync();
        await store.Server.Services.GetRequiredService<BlobSweeper>().SweepAsync(Token);
        (await store.Pool.ListAsync(Token).CountAsync(Token)).ShouldBe(0);
    }
}
