using BleepStore.Admin.Disks;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>The search after a start lists all disks at once, needs only names, and shows its progress.</summary>
public sealed class ShardSearchTests : PoolTest
{
    [Fact]
    public async Task All_disks_are_listed_at_once()
    {
        await StartAsync("......");
        Disks.ForEach(disk => disk.Hang());

        var checking = Pool.Inventory.CheckAsync(Cancellation);

        await TestTimeout.UntilAsync(() => Disks.TrueForAll(disk => disk.Hung == 1));
        Disks.ForEach(disk => disk.Resume());
        await checking;
        Pool.Inventory.IsPending.ShouldBeFalse();
    }

    [Fact]
    public async Task Disks_whose_listings_do_not_fit_in_memory_together_are_listed_in_turn()
    {
        await StartAsync("...", "1+2");
        await FillAsync(4, large: Small);
        await Pool.Inventory.RecheckAsync(Cancellation);
        Pool.Inventory.MaxListingBytes = 1;
        Disks[2].Remove(Disks[2].Shards.First());
        Disks.ForEach(disk => disk.Hang());

        var searching = Pool.Inventory.RecheckAsync(Cancellation);

        await TestTimeout.UntilAsync(() => Disks.Exists(disk => disk.Hung == 1));
        Disks.Sum(disk => disk.Hung).ShouldBe(1);
        Disks.ForEach(disk => disk.Resume());
        await searching;
        Pool.Status.UnderReplicated.Blobs.ShouldBe(1);
    }

    [Theory]
    [InlineData("intact", true, 0)]
    [InlineData("deleted", true, 1)]
    [InlineData("deleted", false, 1)]
    [InlineData("another index", true, 1)]
    [InlineData("another code", true, 1)]
    public async Task Names_alone_reveal_an_absent_or_outdated_shard(string state, bool isIndexed, int damaged)
    {
        await StartWithoutLengthsAsync();
        await (isIndexed ? IndexAsync() : Task.CompletedTask);
        var blob = await CurrentAsync("k2");
        var (disk, shard) = await ShardAsync("k2", 1);
        var bytes = disk.BytesOf(shard);
        disk.Remove(shard);
        BlobId? name = state switch
        {
            "intact" => shard,
            "another index" => Shard.IdOf(blob.Id, (await PlacementAsync("k2")).Code, 2),
            "another code" => blob.Id,
            _ => null,
        };
        if (name is { } stored)
        {
            disk.Store(stored, bytes);
        }

        await Pool.Inventory.CheckAsync(Cancellation);

        Pool.Status.UnderReplicated.Blobs.ShouldBe(damaged);
        Disks.Sum(other => other.Opens).ShouldBe(damaged, "only a shard that seems absent is opened");
    }

    [Fact]
    public async Task The_next_periodic_search_finds_a_truncated_shard()
    {
        await StartWithoutLengthsAsync();
        await IndexAsync();
        var (disk, shard) = await ShardAsync("k2", 1);
        disk.Store(shard, disk.BytesOf(shard)[..4096]);
        await Pool.Inventory.CheckAsync(Cancellation);
        Pool.Status.UnderReplicated.Blobs.ShouldBe(0);

        Clock.Advance(TimeSpan.FromMinutes(1));
        await Pool.Inventory.RunPassAsync(Cancellation);

        (await Pool.RefreshStatusAsync(Cancellation)).UnderReplicated.Blobs.ShouldBe(1);
    }

    [Fact]
    public async Task The_status_shows_the_progress_and_a_search_that_hangs_stops_advancing()
    {
        await StartWithoutLengthsAsync();
        Disks[0].Status = Disks[0].Status with { IsUnchecked = true };
        Disks[0].Hang();

        var checking = Pool.Inventory.CheckAsync(Cancellation);

        await TestTimeout.UntilAsync(() => Pool.Inventory.Progress is { Listed: 8, IsAdvancing: true });
        Pool.Status.CheckPercent.ShouldBe(50);
        Pool.Status.Problems.ShouldContain(PoolStatus.Unconfirmed);
        await TestTimeout.StepUntilAsync(() =>
        {
            Clock.Advance(TimeSpan.FromMinutes(10));
            return Pool.Inventory.Progress is { IsAdvancing: false };
        });
        Disks[0].Resume();
        await checking;
        Pool.Inventory.Progress.ShouldBeNull();
    }

    [Fact]
    public async Task A_search_silences_the_alerts_only_while_it_is_the_only_problem()
    {
        await StartWithoutLengthsAsync();
        await SettleAsync();
        Disks[0].Status = Disks[0].Status with { IsUnchecked = true };
        Disks[0].Hang();
        DisksCondition.IsOnlySearching(Pool, local: null).ShouldBeFalse();

        var checking = Pool.Inventory.CheckAsync(Cancellation);

        await TestTimeout.UntilAsync(() => Pool.Inventory.Progress is { Listed: 8 });
        DisksCondition.IsOnlySearching(Pool, local: null).ShouldBeTrue();
        RedundancyText.OfPool(Pool.Status, isCluster: false).ShouldContain("missing shards is about 50% done");
        SetOnline(Disks[0], isOnline: false);
        DisksCondition.IsOnlySearching(Pool, local: null).ShouldBeFalse();
        SetOnline(Disks[0], isOnline: true);
        Disks[0].Resume();
        await checking;
    }

    [Fact]
    public async Task A_real_disk_lists_the_same_shards_with_and_without_the_lengths_of_its_files()
    {
        await using var rig = new LocalDiskRig();
        await rig.StartAsync("d");
        var file = new BlobId(node: 0, boot: 1, sequence: 1);
        var packed = new BlobId(node: 0, boot: 1, sequence: 2);
        await rig["d"].WriteAsync(file, new TestSource(Large), Large, isRepair: false, Cancellation);
        var locator = await rig["d"].WriteAsync(packed, new TestSource(Small), Small, isRepair: false, Cancellation);

        var names = await rig["d"].ListNamesAsync(Cancellation).ToListAsync(Cancellation);
        var shards = await rig["d"].ListAsync(Cancellation).ToListAsync(Cancellation);

        names.ShouldBe([new Shard(file, "", Shard.UnknownLength), new Shard(packed, locator, Small)]);
        shards.ShouldBe([new Shard(file, "", Large), new Shard(packed, locator, Small)]);
    }

    private async Task StartWithoutLengthsAsync()
    {
        await StartAsync("...", "2+1");
        await FillAsync(4, small: Large);
        Disks.ForEach(disk => disk.OmitsLengths = true);
    }
}
