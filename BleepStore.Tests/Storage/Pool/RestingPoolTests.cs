namespace BleepStore.Tests.Storage.Pool;

/// <summary>Work that reaches a pool without a request or a commit ends a rest.</summary>
public sealed class RestingPoolTests : PoolTest
{
    [Fact]
    public async Task Damage_that_background_work_finds_wakes_the_server()
    {
        await StartAsync("...", "2+1");
        var blob = await PutAsync("key");
        await SettleAsync();
        var placement = await PlacementAsync("key");
        var jobs = new JobRunner(Clock);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        jobs.Rest.Enable();
        Clock.Advance(RestState.CalmTime);
        jobs.Rest.IsResting.ShouldBeTrue();
        var running = Worker.RunAsync(jobs, new SoleLeader(), stop.Token);

        Pool.Damage.Add(placement.Slots[0].Disk, placement.ShardAt(0, blob.Id, blob.Length));

        var isCalm = jobs.Rest.IsCalm;
        await stop.CancelAsync();
        await running;
        isCalm.ShouldBeFalse();
    }

    private sealed class SoleLeader : ILeadership
    {
        public bool IsLeader => true;

        public Task WaitUntilLeaderAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
