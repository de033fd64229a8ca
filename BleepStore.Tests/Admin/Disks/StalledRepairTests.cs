using BleepStore.Admin.Disks;
using BleepStore.Cli.Disks;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A waiting command gives up if, and only if, blobs that cannot be read keep it from finishing.</summary>
public sealed class StalledRepairTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rebuild_and_a_drain_report_that_only_unreadable_blobs_remain()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        await store.RunAsync(ExitCodes.Success, "disk", "rebalance", "--pause");
        var spares = Array.ConvertAll(["s0", "s1", "s2", "s3"], store.CreateDirectory);
        foreach (var spare in spares)
        {
            await store.RunAsync(ExitCodes.Success, "disk", "add", spare);
        }

        Array.ForEach(store.Disks[..2], store.Unmount);
        await store.Server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: false, Token);
        await store.RunAsync(ExitCodes.Success, "disk", "fail", store.Disks[0]);

        var outputs = await Task.WhenAll(
            store.RunAsync(ExitCodes.Failure, "disk", "fail", store.Disks[1], "--wait", "--timeout", "100s"),
            store.RunAsync(ExitCodes.Failure, "disk", "drain", store.Disks[2], "--force", "--wait", "--timeout", "100s")
        );

        outputs.ShouldAllBe(output =>
            output.Contains("too few shards to move or rebuild 1 blob", StringComparison.Ordinal)
        );
        await store.RunAsync(ExitCodes.Success, "disk", "drain", spares[0], "--force", "--wait", "--timeout", "100s");
    }

    [Theory]
    [InlineData(1, 1, "leaving", ExitCodes.DamageFound)]
    [InlineData(1, 0, "leaving", ExitCodes.Failure)]
    [InlineData(2, 1, "leaving", null)]
    [InlineData(1, 1, "other", null)]
    [InlineData(1, 1, null, ExitCodes.DamageFound)]
    public void A_drain_is_stalled_only_by_the_unreadable_blobs_of_its_own_disk(
        int queued,
        int lost,
        string? holder,
        int? exitCode
    )
    {
        var disk = new DiskView(
            "leaving",
            Node: null,
            Zone: null,
            "/d",
            Device: null,
            "draining",
            Online: true,
            Problem: null,
            CapacityBytes: 1,
            AvailableBytes: 1,
            SafeToRemove: false
        );
        var repair = new RepairView(
            new(1, 1),
            new(1, 1),
            new(lost, lost),
            new(queued, queued),
            IsCounting: false,
            RepairedShards: 0
        )
        {
            Stranded = holder is null ? null : new StrandedBlobs(1, [holder]),
        };
        var view = new DisksView(
            "2+1",
            [disk],
            new RedundancyView("", "", Survives: null),
            repair,
            MetadataSnapshot: null,
            []
        );

        (StalledRepair.FindInDrain(view, _ => true)?.ExitCode).ShouldBe(exitCode);
    }
}
