using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A hard disk gets a limited time to spin up for the first write after a pause.</summary>
public sealed class SpinUpTests
{
    [Theory]
    [InlineData(true, DiskHealth.IdleSeconds, true)]
    [InlineData(true, DiskHealth.IdleSeconds - 1, false)]
    [InlineData(false, DiskHealth.IdleSeconds, false)]
    public void Only_a_hard_disk_that_has_rested_may_be_waking(bool canSleep, int pause, bool isWaking)
    {
        var health = new DiskHealth(new DiskErrorCounter()) { CanSleep = canSleep };
        health.RecordSync();
        Pass(health, pause);

        // The page cache may have served this read.
        health.RecordUse();
        health.BeginWrite();

        health.IsWaking.ShouldBe(isWaking);
    }

    [Fact]
    public void Further_writes_do_not_extend_the_time()
    {
        var health = Wake();
        for (var second = 0; second < DiskHealth.StallSeconds; second++)
        {
            health.IsWaking.ShouldBeTrue();
            Pass(health, 1);
            health.BeginWrite();
        }

        health.IsWaking.ShouldBeFalse();
    }

    [Fact]
    public void The_first_sync_leaves_a_moment_for_the_queued_writes()
    {
        var health = Wake();
        Pass(health, 15);
        for (var second = 0; second < DiskHealth.CatchUpSeconds; second++)
        {
            health.RecordSync();
            health.IsWaking.ShouldBeTrue();
            Pass(health, 1);
        }

        health.IsWaking.ShouldBeFalse();
    }

    private static DiskHealth Wake()
    {
        var health = new DiskHealth(new DiskErrorCounter());
        Pass(health, DiskHealth.IdleSeconds);
        health.BeginWrite();
        return health;
    }

    private static void Pass(DiskHealth health, int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            _ = health.CountProbe();
        }
    }
}
