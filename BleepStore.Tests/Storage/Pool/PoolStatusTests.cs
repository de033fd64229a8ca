using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>The status never claims more redundancy than the shards provide.</summary>
public sealed class PoolStatusTests : PoolTest
{
    [Fact]
    public async Task An_empty_map_is_reported_without_a_guess_about_the_disks()
    {
        AddNode("");

        await StartAsync("");

        Pool.Status.Problems.ShouldContain("The metadata records no disk of this server.");
    }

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
    public async Task A_requested_search_finds_a_lost_shard_even_if_it_is_slow()
    {
        await StartAsync("...");
        await PutAsync("large");
        await SettleAsync();
        await Pool.Inventory.CheckAsync(Cancellation);
        await RunSlowlyAsync(Pool.Inventory.RecheckIfQuickAsync, isAbandoned: true);
        var (disk, shard) = await ShardAsync("large", 1);
        disk.Remove(shard);

        await RunSlowlyAsync(Pool.Inventory.RecheckAsync, isAbandoned: false);

        Pool.Status.UnderReplicated.Blobs.ShouldBe(1);

        async Task RunSlowlyAsync(Func<CancellationToken, Task> search, bool isAbandoned)
        {
            Disks[0].Hang();
            var searching = search(Cancellation);
            await TestTimeout.UntilAsync(() => Disks[0].Hung == 1);
            Clock.Advance(2 * Pool.Inventory.WaitLimit);
            if (isAbandoned)
            {
                await searching;
            }

            Disks[0].Resume();
            await searching;
        }
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task A_part_whose_shards_are_gone_is_lost_unless_it_is_being_collected(bool isAborted, int lost)
    {
        await StartAsync("...");
        var blob = await WriteAsync(Large);
        await ExecuteAsync(Initiate("key", "upload"));
        var part = Part("key", "upload", 1, Large);
        var segment = new Segment(
            SegmentKind.Blob,
            blob.Id.Value,
            blob.Backend,
            blob.Locator,
            blob.Length,
            blob.StoredLength
        );
        await ExecuteAsync(part with { Part = part.Part with { Segments = [segment] } });
        if (isAborted)
        {
            await ExecuteAsync(Abort("key", "upload"));
        }

        await Pool.DeleteAsync(blob, Cancellation);
        await Pool.Inventory.CheckAsync(Cancellation);

        Pool.Status.Lost.Blobs.ShouldBe(lost);
    }

    [Fact]
    public async Task A_complete_blob_is_under_replicated_until_it_has_spread_to_the_new_nodes()
    {
        await StartAsync("aaa", "1+2");
        await PutAsync("large");
        await SettleAsync();
        AddDisk("b");
        AddDisk("c");
        await Pool.Context.RefreshAsync(Cancellation);
        await new PoolSurvey(Pool.Context).RunStepAsync(Cancellation);

        var status = await Pool.RefreshStatusAsync(Cancellation);

        (
            status.Tolerance.Nodes,
            status.CurrentTolerance.Nodes,
            status.CurrentTolerance.Disks,
            status.UnderReplicated.Blobs
        ).ShouldBe((2, 0, 2, 1));
        (await SettleAsync()).CurrentTolerance.Nodes.ShouldBe(2);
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

        (await SettleAsync()).Problems.ShouldBe([
            "Disk 00000001 (/mnt/d1) is full.",
            "Disk 00000002 (/mnt/d2) is full.",
        ]);
        await Pool.CheckHealthAsync(Cancellation);
    }

    [Theory]
    [InlineData("aaabbbccc", "4+2", "c", true, true, true)]
    [InlineData("aaabbbccc", "4+2", "bc", false, false, false)]
    [InlineData("aaabbbccc", "2+1", "bc", false, false, false)]
    [InlineData("abc", "1+2", "bc", true, true, false)]
    [InlineData("abcde", "2+1", "de", true, false, true)]
    public async Task Unreachable_nodes_limit_what_a_node_can_do(
        string nodes,
        string code,
        string cut,
        bool reads,
        bool readsAll,
        bool writes
    )
    {
        await StartAsync(nodes, code);

        Disks
            .FindAll(disk => cut.Contains(disk.Status.Node, StringComparison.Ordinal))
            .ForEach(disk => SetOnline(disk, isOnline: false));

        var isHealthy = await Record.ExceptionAsync(async () => await Pool.CheckHealthAsync(Cancellation)) is null;
        (isHealthy, Pool.Context.Layout.ReachesAllBlobs, Pool.Context.Layout.ReachesEnoughToWrite).ShouldBe(
            (reads, readsAll, writes)
        );
    }

    [Fact]
    public async Task A_read_only_disk_is_not_mistaken_for_a_full_one()
    {
        await StartAsync("..");
        await PutAsync("large");
        Disks.ForEach(disk => disk.Status = disk.Status with { Device = "shared" });
        Disks[0].Status = Disks[0].Status with { WriteProblem = "It was remounted.", AvailableBytes = 0 };
        Pool.FreeBytes.ShouldNotBeNull().ShouldBePositive();

        await Should.ThrowAsync<StorageUnavailableException>(() => WriteAsync(Large));

        (await SettleAsync()).Problems.ShouldBe(["Disk 00000001 (/mnt/d1) is read-only: It was remounted."]);
        SetOnline(Disks[1], isOnline: false);
        await ShouldReadAllAsync();

        // With 0 free bytes, uploads would be rejected with 507 before they reach the pool.
        Pool.FreeBytes.ShouldBeNull();
    }
}
