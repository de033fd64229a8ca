using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A change that moves data is accepted only if the data has somewhere to go.</summary>
public sealed class PoolPlanTests : RandomPoolTest
{
    private static readonly ChangeOptions DryRun = new(IsDryRun: true);

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task An_accepted_plan_is_completed_with_the_promised_redundancy(int seed)
    {
        var random = await StartRandomAsync(seed);
        await Pool.Admin.SetRebalancingPausedAsync(isPaused: true, Cancellation);
        await RepairInOrderAsync();
        for (var step = 0; step < 3; step++)
        {
            var (map, disk) = (Pool.Context.Layout.Map, Disks[random.Next(Disks.Count)]);
            PoolPlan? plan;
            try
            {
                plan = random.Next(3) switch
                {
                    0 => await Pool.Admin.SetCodeAsync(
                        new ErasureCode(random.Next(1, 5), random.Next(1, 3)),
                        default,
                        Cancellation
                    ),
                    1 when disk.Status.Node.Length > 0 => await Pool.Admin.StartNodeDrainAsync(
                        disk.Status.Node,
                        default,
                        Cancellation
                    ),
                    _ => await Pool.Admin.DrainAsync(disk.Id, Cancellation),
                };
            }
            catch (PoolChangeException)
            {
                Pool.Context.Layout.Map.ShouldBe(map);
                continue;
            }

            var status = await RepairInOrderAsync();

            status.Queued.Blobs.ShouldBe(0, await MoveObstacles.FindAsync(Pool.Context, Cancellation));
            status.Disks.ShouldAllBe(report => report.State != DiskState.Draining);
            (await MeasureTolerancesAsync()).Values.ShouldAllBe(tolerance =>
                plan == null || tolerance.Meets(plan.Tolerance)
            );
        }

        await ShouldReadAllAsync();
    }

    [Fact]
    public async Task A_drain_is_rejected_if_only_disks_that_already_hold_a_shard_have_space()
    {
        await StartAsync("...", "1+2");
        await FillAsync(10, large: Small);
        AddDisk().Capacity = 4 * Small;

        (await RejectionAsync(() => Pool.Admin.DrainAsync(Disks[0].Id, Cancellation))).ShouldMatch(
            "No valid placement.*too little on disk 00000004.*--force"
        );

        await Pool.Admin.DrainAsync(Disks[0].Id, new(IsForced: true), Cancellation);
        await SettleAsync();
        (await MoveObstacles.FindAsync(Pool.Context, Cancellation))
            .ShouldNotBeNull()
            .ShouldContain("too little on disk 00000004");
        Disks[3].Capacity = 100 * Small;

        // Concurrent moves that lost the race for the last space wait before they retry.
        Clock.Advance(TimeSpan.FromMinutes(1));
        await BalanceAsync();
        (await MoveObstacles.FindAsync(Pool.Context, Cancellation)).ShouldBeNull();
        Disks[0].Shards.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_drain_is_rejected_if_the_data_would_survive_fewer_nodes()
    {
        await StartAsync("aabcd", "2+2");

        (await RejectionAsync(() => Pool.Admin.DrainAsync(Disks[4].Id, Cancellation))).ShouldContain(
            "1 failed node instead of 2"
        );
    }

    [Fact]
    public async Task A_dry_run_predicts_the_result_and_changes_nothing()
    {
        await StartAsync("......");
        await FillAsync(2);
        Disks.ForEach(disk => disk.Capacity = 100_000_000);
        var map = Pool.Context.Layout.Map.ToString();

        var drain = (await Pool.Admin.DrainAsync(Disks[0].Id, DryRun, Cancellation))!;
        var code = await Pool.Admin.SetCodeAsync(new ErasureCode(5, 1), DryRun, Cancellation);

        (drain.Code.ToString(), drain.Tolerance.Disks, drain.UsedBytes).ShouldBe(("2+2", 2, Large + Small));
        drain.FreeBytes.ShouldBeInRange(240_000_000, 250_000_000);
        (code.Moves.Blobs, code.Warnings.Single()).ShouldBe(
            (1, "The object data would survive 1 failed disk instead of 2.")
        );
        (await Pool.Context.RefreshAsync(Cancellation)).Map.ToString().ShouldBe(map);
    }

    [Fact]
    public async Task A_replacement_that_is_too_small_is_rejected_even_while_another_disk_is_offline()
    {
        await StartAsync("......");
        await FillAsync(8);
        Disks[..2].ForEach(disk => SetOnline(disk, isOnline: false));
        await Pool.Admin.FailAsync(Disks[1].Id, Cancellation);
        var small = new DiskStatus("", "/mnt/d1")
        {
            TotalBytes = Large / 2,
            AvailableBytes = Large / 2,
            Replaces = Disks[0].Id,
        };
        Disks[2..].ForEach(disk => disk.Status = disk.Status with { AvailableBytes = 10 * Small });

        (await RejectionAsync(() => Pool.Admin.PlanNewDiskAsync(small, isForced: false, Cancellation))).ShouldContain(
            "No valid placement"
        );
        (
            await Pool.Admin.PlanNewDiskAsync(small with { AvailableBytes = 10 * Large }, isForced: false, Cancellation)
        ).Warnings.ShouldNotBeEmpty();
    }

    [Fact]
    public async Task A_full_pool_accepts_a_replacement_of_the_same_size()
    {
        await StartAsync("...", "2+1");
        await FillAsync(40, small: Large);
        var size = 40 * PoolLayout.SpaceFor(new ErasureCode(2, 1), Large);
        Disks.ForEach(disk => disk.Capacity = disk.UsedBytes);
        SetOnline(Disks[0], isOnline: false);
        var drive = new DiskStatus("", "/mnt/d1")
        {
            TotalBytes = size,
            AvailableBytes = size,
            Replaces = Disks[0].Id,
        };

        var plan = await Pool.Admin.PlanNewDiskAsync(drive, isForced: false, Cancellation);

        (plan.Moves.Blobs, plan.Warnings.Length).ShouldBe((40, 0));
    }

    [Fact]
    public async Task A_replacement_in_a_large_store_is_accepted_from_a_sample_but_rejected_only_after_a_full_plan()
    {
        PlanSampleSize = 100;
        await StartAsync("...");
        await FillAsync(600, large: Small);
        SetOnline(Disks[0], isOnline: false);
        var disk = new DiskStatus("", "/mnt/d1")
        {
            TotalBytes = 1000 * Small,
            AvailableBytes = 1000 * Small,
            Replaces = Disks[0].Id,
        };
        var rows = Catalog.RowsRead;

        var plan = await Pool.Admin.PlanNewDiskAsync(disk, isForced: false, Cancellation);

        (Catalog.RowsRead - rows, plan.IsEstimate, plan.Moves).ShouldBe(
            (BlobScans.PageSize, true, new BlobTally(600, 600 * Small))
        );
        (
            await RejectionAsync(() =>
                Pool.Admin.PlanNewDiskAsync(disk with { AvailableBytes = 400 * Small }, isForced: false, Cancellation)
            )
        ).ShouldContain("No valid placement");
        (Catalog.RowsRead - rows).ShouldBe((2 * BlobScans.PageSize) + 600);
    }

    [Fact]
    public async Task A_node_is_not_removed_if_its_data_fits_nowhere()
    {
        await StartAsync("abc");
        await FillAsync(4);
        AddDisk("d").Capacity = Small;

        (await RejectionAsync(() => Pool.Admin.DrainNodeAsync("a", Cancellation))).ShouldContain(
            "Cannot remove node a. No valid placement"
        );
    }

    [Fact]
    public async Task A_configured_code_that_does_not_fit_the_data_is_reported_instead_of_applied()
    {
        await StartAsync("......", "4+2");
        await PutAsync("k");
        Disks.ForEach(disk => disk.Capacity = Large);

        await StartAsync("", "1+2");

        Pool.Status.Code.ToString().ShouldBe("4+2");
        Pool.Status.Problems.ShouldHaveSingleItem().ShouldContain("keeps the code 4+2 instead of changing to 1+2");
    }

    [Theory]
    [InlineData("aaaaaa", 60_000_000)]
    [InlineData("aaabbb", 120_000_000)]
    public async Task Disks_on_one_device_share_its_free_space_in_a_plan(string devices, long expected)
    {
        foreach (var device in devices)
        {
            AddDisk(change: status => status with { Device = device.ToString() });
        }

        await StartAsync("");
        Disks.ForEach(disk => disk.Capacity = 90_000_000);

        var plan = await Pool.Admin.SetCodeAsync(new ErasureCode(4, 2), DryRun, Cancellation);

        plan.FreeBytes.ShouldBeInRange(expected / 100 * 99, expected);
    }

    [Fact]
    public async Task A_code_that_a_command_set_outlasts_a_restart_but_cannot_contradict_the_configuration()
    {
        await StartAsync("......");
        await Pool.Admin.SetCodeAsync(new ErasureCode(2, 2), default, Cancellation);

        await StartAsync("");
        Pool.Status.Code.ToString().ShouldBe("2+2");

        await StartAsync("", "3+2");
        (await RejectionAsync(() => Pool.Admin.SetCodeAsync(code: null, default, Cancellation))).ShouldContain(
            "storage.code"
        );
    }

    [Fact]
    public async Task A_drain_is_planned_for_64_nodes_of_12_disks()
    {
        await StartAsync(string.Concat(Enumerable.Range(0, 64 * 12).Select(disk => (char)('A' + (disk / 12)))));
        await FillAsync(20, large: Small);

        var plan = (await Pool.Admin.DrainAsync((await ShardAsync("k0", 0)).Disk.Id, DryRun, Cancellation))!;

        (plan.Tolerance.Nodes, plan.Moves.Blobs > 0).ShouldBe((2, true));
        ((double)plan.FreeBytes / (767L << 40)).ShouldBeInRange(0.64, 0.67);
    }

    private static async Task<string> RejectionAsync<T>(Func<ValueTask<T>> change) =>
        (await Should.ThrowAsync<PoolChangeException>(async () => await change())).Message;

    /// <summary>Repairs one blob at a time, so that the seed alone determines which blob gets the last space on a disk.</summary>
    private async Task<PoolStatus> RepairInOrderAsync()
    {
        await new PoolSurvey(Pool.Context).RunStepAsync(Cancellation);
        var releaser = new ShardReleaser(Pool.Context, Pool.Damage, _ => ValueTask.FromResult(true));
        for (var hasProgress = true; hasProgress; )
        {
            hasProgress = false;
            foreach (var blob in await Pool.Context.ListRepairsAsync(Cancellation).ToListAsync(Cancellation))
            {
                hasProgress |=
                    await Pool.Repairer.RepairAsync(blob.Id, Cancellation) | await releaser.RunPassAsync(Cancellation);
            }
        }

        await Pool.Supervisor.CompleteDrainsAsync(Cancellation);
        return await Pool.RefreshStatusAsync(Cancellation);
    }
}
