using BleepStore.Storage;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>The status never claims more redundancy than the shards provide.</summary>
public sealed class PoolStatusTests : PoolTest
{
    [Fact]
    public async Task A_shard_that_disappears_from_a_running_pool_is_found_by_the_periodic_search()
    {
        await StartAsync("......");
        await FillAsync(4);
        await SettleAsync();
        (await Pool.Inventory.RunPassAsync(Cancellation)).ShouldBeTrue();
        var (disk, shard) = await ShardAsync("k2", 5);
        disk.Remove(shard);
        (await Pool.Inventory.RunPassAsync(Cancellation)).ShouldBeFalse();

        Clock.Advance(TimeSpan.FromMinutes(1));
        await Pool.Inventory.RunPassAsync(Cancellation);

        var status = await Pool.RefreshStatusAsync(Cancellation);
        (status.UnderReplicated.Blobs, status.CurrentTolerance.Disks).ShouldBe((1, 1));
        Disks.Sum(other => other.BytesRead).ShouldBe(0);
        (await SettleAsync()).CurrentTolerance.Disks.ShouldBe(2);
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_disk_stays_unchecked_if_its_search_fails()
    {
        await StartAsync("...");
        await FillAsync(2);
        Disks[1].Status = Disks[1].Status with { IsUnchecked = true };
        Disks[1].FailAt = 0;

        await Should.ThrowAsync<IOException>(() => Pool.Inventory.CheckAsync(Cancellation));

        (await SettleAsync()).Problems.ShouldBe([PoolStatus.Unconfirmed]);
        (Pool.Inventory.IsPending, Pool.Inventory.SearchedAt).ShouldBe((true, null));
    }

    [Fact]
    public async Task The_count_of_an_outage_is_discarded_when_more_disks_go_offline()
    {
        await StartAsync("......");
        await PutAsync("large");
        SetOnline(Disks[0], isOnline: false);
        await SettleAsync();
        Clock.Advance(TimeSpan.FromMinutes(1));
        await Pool.Census.CountOfflineAsync(Cancellation);
        (Pool.Status.IsSurveying, Pool.Status.CurrentTolerance.Disks).ShouldBe((false, 1));

        SetOnline(Disks[1], isOnline: false);
        SetOnline(Disks[2], isOnline: false);

        (Pool.Status.IsSurveying, Pool.Status.CurrentTolerance.Disks).ShouldBe((true, 0));
        await Pool.Census.CountOfflineAsync(Cancellation);
        (Pool.Status.IsSurveying, Pool.Status.Unreadable.Blobs).ShouldBe((false, 1));
    }

    [Fact]
    public async Task A_pool_with_a_remainder_of_free_space_is_full_but_stays_ready()
    {
        await StartAsync("..");
        Disks.ForEach(disk => disk.Status = disk.Status with { AvailableBytes = Large - 1 });

        await Should.ThrowAsync<StorageFullException>(() => WriteAsync(Large));

        (await SettleAsync()).Problems.ShouldBe(["Disk 00000001 (/mnt/d1) is full.", "Disk 00000002 (/mnt/d2) is full."]);
        await Pool.CheckHealthAsync(Cancellation);
    }

    [Fact]
    public async Task A_read_only_disk_is_not_mistaken_for_a_full_one()
    {
        await StartAsync("..");
        await PutAsync("large");
        Disks[0].Status = Disks[0].Status with { WriteProblem = "It was remounted.", AvailableBytes = 0 };

        await Should.ThrowAsync<StorageUnavailableException>(() => WriteAsync(Large));

        (await SettleAsync()).Problems.ShouldBe(["Disk 00000001 (/mnt/d1) is read-only: It was remounted."]);
        SetOnline(Disks[1], isOnline: false);
        await ShouldReadAllAsync();
    }
}
