using System.Diagnostics;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

public sealed class PoolRepairTests : PoolTest
{
    [Theory]
    [InlineData("abc", "1+2", 1)]
    [InlineData("abc", "2+1", 0)]
    [InlineData("......", "4+2", 1)]
    [InlineData("......", "4+2", 2)]
    [InlineData("aabbcc", "4+2", 2)]
    public async Task Writes_during_an_outage_are_completed_when_it_ends(string nodes, string code, int offline)
    {
        await StartAsync(nodes, code);
        await SettleAsync();
        Disks[..Math.Max(1, offline)].ForEach(disk => SetOnline(disk, isOnline: false));
        await FillAsync(8);

        (await SettleAsync()).Queued.Blobs.ShouldBeGreaterThanOrEqualTo(4);
        await ShouldReadAllAsync();
        Disks.ForEach(disk => SetOnline(disk, isOnline: true));

        (await SettleAsync()).Problems.ShouldBeEmpty();
        await ShouldBeFullyRedundantAsync(code);
    }

    [Fact]
    public async Task Under_replicated_blobs_and_bytes_are_counted()
    {
        await StartAsync("abc");
        await FillAsync(2, "before");
        await SettleAsync();
        SetOnline(Disks[2], isOnline: false);
        await FillAsync(3);

        var status = await SettleAsync();
        (status.UnderReplicated, status.IsSurveying).ShouldBe((new BlobTally(3, (2 * Large) + Small), true));

        Clock.Advance(TimeSpan.FromMinutes(1));
        await Pool.Census.CountOfflineAsync(Cancellation);
        (Pool.Status.UnderReplicated, Pool.Status.IsSurveying).ShouldBe(
            (new BlobTally(5, (3 * Large) + (2 * Small)), false)
        );
        Pool.Status.Problems.ShouldBe([
            "5 blobs have reduced redundancy.",
            "Disk 00000003 (c:/mnt/d3) is offline: It is unplugged.",
        ]);
    }

    [Fact]
    public async Task A_blob_is_counted_once_after_one_of_its_offline_disks_is_declared_failed()
    {
        await StartAsync("abcd", "1+3");
        await FillAsync(4);
        await SettleAsync();
        Disks[2..].ForEach(disk => SetOnline(disk, isOnline: false));
        await SettleAsync();
        Clock.Advance(TimeSpan.FromMinutes(1));
        await Pool.Census.CountOfflineAsync(Cancellation);
        Pool.Status.UnderReplicated.Blobs.ShouldBe(4);

        await Pool.Admin.FailAsync(Disks[3].Id, Cancellation);

        (await SettleAsync()).UnderReplicated.Blobs.ShouldBe(4);
    }

    /// <summary>With <c>BLEEPSTORE_LONG=1</c>, a node misses 1,000 blobs in stores of 20,000 and 200,000.</summary>
    [Fact]
    public async Task The_cost_of_a_repair_after_a_restart_does_not_depend_on_the_size_of_the_store()
    {
        var (missed, small) = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? (1000, 20_000) : (10, 260);
        await StartAsync("abc");
        var costs = new List<long>();
        var inventory = new ShardInventory(Pool) { WaitLimit = TimeSpan.Zero };
        foreach (var (prefix, size) in new[] { ("few", small), ("many", 10 * small) })
        {
            await FillAsync(size - Keys.Count, prefix, large: 10, small: 10);
            await SettleAsync();
            await inventory.CheckAsync(Cancellation);
            await inventory.RecordGenerationsAsync(Cancellation);
            SetOnline(Disks[0], isOnline: false);
            await FillAsync(missed, prefix + "-missed", large: 10, small: 10);
            SetOnline(Disks[0], isOnline: true);
            Disks[0].IsChecked = false;
            var (before, watch) = (Catalog.RowsRead, Stopwatch.StartNew());
            await inventory.CheckAsync(Cancellation);
            (await SettleAsync()).Queued.Blobs.ShouldBe(0);
            costs.Add(Catalog.RowsRead - before);
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{missed} of {size} blobs: {costs[^1]} rows, {watch.ElapsedMilliseconds} ms"
            );
        }

        costs[1].ShouldBe(costs[0]);
    }

    [Fact]
    public async Task Blobs_with_the_least_redundancy_are_repaired_first()
    {
        await StartAsync("......");
        await FillAsync(40, large: ErasureCode.ReplicationThreshold + 1);
        await SettleAsync();
        foreach (var (key, index) in Keys.Select(key => (key, 0)).Append(("k38", 1)))
        {
            var (disk, shard) = await ShardAsync(key, index);
            disk.Remove(shard);
            await Pool.Verifier.VerifyAsync(await CurrentAsync(key), Cancellation);
        }

        var (weakest, written) = (await ShardAsync("k38", 0), -1L);
        Catalog.BeforeRelocation(() => Task.FromResult(written = Pool.Repairer.ShardsWritten));
        await SettleAsync();

        written.ShouldBe(2, weakest.ToString());
        await ShouldBeFullyRedundantAsync("4+2");
    }

    [Fact]
    public async Task A_disk_that_stays_offline_is_rebuilt_on_the_others_and_is_cleaned_when_it_returns()
    {
        await StartAsync("abcde");
        await FillAsync(20);
        SetOnline(Disks[4], isOnline: false);
        await DeleteAsync("k0");

        var status = await WaitOutTimeoutAsync();

        status.Disks.Single(disk => disk.Id == Disks[4].Id).State.ShouldBe(DiskState.Failed);
        await ShouldBeFullyRedundantAsync("2+2");
        SetOnline(Disks[4], isOnline: true);
        (await SettleAsync()).Problems.ShouldBeEmpty();
        Disks[4].Shards.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_dead_node_causes_no_growth_under_overwrites()
    {
        await StartAsync("abc");
        await FillAsync(4);
        SetOnline(Disks[2], isOnline: false);
        for (var round = 0; round < 10; round++)
        {
            foreach (var key in Keys.ToList())
            {
                await DeleteAsync(key);
            }

            await FillAsync(4);
            await WaitOutTimeoutAsync();
        }

        Pool.Status.Queued.Blobs.ShouldBe(4);
        Disks[0].Shards.Count.ShouldBe(4);
        (await Catalog.ListReleasesAsync(Disks[2].Id, after: null, 100, Cancellation)).Length.ShouldBe(4);
    }

    [Fact]
    public async Task No_disk_is_given_up_while_more_domains_are_offline_than_the_code_survives()
    {
        await StartAsync("abcdefg");
        Disks[..3].ForEach(disk => SetOnline(disk, isOnline: false));

        (await WaitOutTimeoutAsync()).Disks.ShouldAllBe(disk => disk.State == DiskState.Active);
    }

    [Theory]
    [InlineData("1+2")]
    [InlineData("4+2")]
    public async Task Shards_that_are_all_damaged_in_different_frames_are_repaired(string code)
    {
        await StartAsync("......", code);
        var blob = await PutAsync("k", 24 * BlobLayout.FrameSize);
        for (var index = 0; index < (await PlacementAsync("k")).Slots.Length; index++)
        {
            var (disk, shard) = await ShardAsync("k", index);
            disk.Corrupt(shard, index * BlobLayout.FrameSize);
        }

        (await Pool.Verifier.VerifyAsync(blob, Cancellation)).Damaged.ShouldBe(
            (await PlacementAsync("k")).Slots.Length
        );
        await SettleAsync();

        await ShouldBeFullyRedundantAsync(code);
    }

    [Fact]
    public async Task Damage_that_a_read_finds_is_repaired()
    {
        await StartAsync("......");
        await PutAsync("k");
        var (disk, shard) = await ShardAsync("k", 1);
        disk.Corrupt(shard, 5);

        await ShouldReadAllAsync();
        await SettleAsync();

        await ShouldBeFullyRedundantAsync("4+2");
    }

    [Fact]
    public async Task A_lost_blob_is_reported_and_its_remaining_shards_are_kept()
    {
        await StartAsync("......");
        var blob = await PutAsync("k");
        for (var index = 0; index < 3; index++)
        {
            var (disk, shard) = await ShardAsync("k", index);
            disk.Corrupt(shard, 0);
        }

        await Pool.Verifier.VerifyAsync(blob, Cancellation);

        (await SettleAsync()).Lost.ShouldBe(new BlobTally(1, Large));
        Disks.ShouldAllBe(disk => disk.Shards.Count == 1);
        await DeleteAsync("k");
        (await SettleAsync()).Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_full_disk_fails_no_write_until_too_few_have_space()
    {
        await StartAsync("abc");
        Disks[2].Status = Disks[2].Status with { AvailableBytes = 0 };
        await FillAsync(2);

        (await SettleAsync()).Problems.ShouldBe([
            "2 blobs have reduced redundancy.",
            "Disk 00000003 (c:/mnt/d3) is full.",
        ]);
        Disks[1].Status = Disks[1].Status with { AvailableBytes = 100 };
        await Should.ThrowAsync<StorageFullException>(() => WriteAsync(Small));
    }

    [Fact]
    public async Task A_blob_is_written_again_if_a_disk_fails_during_its_write()
    {
        await StartAsync("abc", "2+1");
        var id = NextId();
        using var content = new TestSource(Large, startAt: (long)id.Sequence)
        {
            BeforeRead = (_, _) =>
            {
                SetOnline(Disks[1], isOnline: false);
                return ValueTask.CompletedTask;
            },
        };

        await CommitAsync("k", await Pool.WriteAsync(new BlobAddress("", "", id), content, Large, Cancellation));

        (await PlacementAsync("k")).Code.ToString().ShouldBe("1+1");
        Disks.Sum(disk => disk.Shards.Count).ShouldBe(2);
        SetOnline(Disks[1], isOnline: true);
        await SettleAsync();
        await ShouldBeFullyRedundantAsync("2+1");
    }

    [Fact]
    public async Task Blobs_of_an_older_cluster_keep_their_replicas_and_get_the_missing_ones()
    {
        foreach (var node in "abcd")
        {
            AddDisk(node.ToString(), status => status with { HasLegacyBlobs = true });
        }

        foreach (var holders in new[] { "abc", "bd", "abcd", "d" })
        {
            var blob = new StoredBlob(NextId(), LocalObjectStorage.BackendName, "", Large, Large);
            foreach (var node in holders)
            {
                using var content = new MemoryStream(ContentOf(blob));
                await Disks[node - 'a'].WriteAsync(blob.Id, content, Large, isRepair: false, Cancellation);
            }

            await CommitAsync(holders, blob);
        }

        await StartAsync("", hasLegacyBlobs: true);
        await ShouldReadAllAsync();
        Pool.Status.IsSurveying.ShouldBeTrue();

        (await SettleAsync()).RepairedShards.ShouldBe(3);
        await ShouldBeFullyRedundantAsync("1+2");
        (await Store.ListBackendsAsync(Cancellation)).ShouldBe(["pool"]);
    }

    [Fact]
    public async Task A_directory_that_gains_disks_is_degraded_until_its_blobs_have_been_checked()
    {
        AddDisk(change: status => status with { HasLegacyBlobs = true });
        await StartAsync("..", hasLegacyBlobs: true);

        Pool.Status.Problems.ShouldBe(["The redundancy of the existing objects is still being checked."]);
        (await SettleAsync()).Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_listing_has_each_blob_once_and_an_unreferenced_blob_can_be_deleted_from_it()
    {
        await StartAsync("......");
        var (used, orphan) = (await PutAsync("k"), await WriteAsync(Large));

        var listed = await Pool.ListAsync(Cancellation).ToListAsync(Cancellation);

        listed.Select(blob => blob.Id).ShouldBe([used.Id, orphan.Id]);
        await Pool.DeleteAsync(listed[1], Cancellation);
        await SettleAsync();
        await ShouldBeFullyRedundantAsync();
    }
}
