namespace BleepStore.Tests.Storage.Pool;

/// <summary>The weekly search for unneeded shards does not wake idle disks.</summary>
public sealed class IdleSurplusScanTests : PoolTest
{
    [Fact]
    public async Task The_scan_waits_for_the_next_use_instead_of_the_next_week()
    {
        await StartAsync("....", "2+1");
        await PutAsync("key");
        await SettleAsync();
        await Pool.Inventory.CheckAsync(Cancellation);
        var (holder, shard) = await ShardAsync("key", 0);
        var spare = Disks.Single(disk => disk.Shards.Count == 0);
        spare.Store(shard, holder.BytesOf(shard));
        Disks.ForEach(disk => disk.IsIdle = true);
        var jobs = new JobRunner(Clock);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var running = Worker.RunAsync(jobs, new SoleLeader(), stop.Token);

        await jobs.RunJobAsync("surplus_shard_scan");
        await jobs.RunJobAsync("shard_deletion");
        spare.Shards.ShouldContain(shard);

        holder.IsIdle = false;
        await TestTimeout.StepUntilAsync(() =>
        {
            Clock.Advance(TimeSpan.FromSeconds(1));
            return spare.Shards.Count == 0;
        });

        await stop.CancelAsync();
        await running;
        await ShouldReadAllAsync();
    }

    private sealed class SoleLeader : ILeadership
    {
        public bool IsLeader => true;

        public Task WaitUntilLeaderAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
