using BleepStore.Admin.Status;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Tests.Admin.Status;

/// <summary>A slow check of a local tier must not leave its old verdict in the status.</summary>
[RealDeadlines]
public sealed class SlowTierTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_tier_check_waits_for_a_slow_directory_but_not_for_a_provider()
    {
        var clock = new FakeTimeProvider();
        var verdict = new TaskCompletionSource<TierVerdict>();
        await using var directory = CreateTier("local", verdict.Task);
        await using var provider = CreateTier("aws", new TaskCompletionSource<TierVerdict>().Task);
        var tiers = new StorageTiers([directory, provider]);

        var checking = StoreStartup.CheckTiersAsync(tiers, OverviewReader.PartTimeout, clock, Token);
        clock.Advance(OverviewReader.PartTimeout - TimeSpan.FromSeconds(1));
        checking.IsCompleted.ShouldBeFalse();
        verdict.SetResult(new TierVerdict("It is not mounted.", IsOwned: false));

        await checking.WaitAsync(TestTimeout.Limit, Token);
        directory.Problem.ShouldBe("It is not mounted.");
    }

    private static StorageTier CreateTier(string kind, Task<TierVerdict> verdict) =>
        new(new TierDefinition(kind, [], kind, "archive"), new GatedGuard(verdict), TimeProvider.System);

    private sealed class GatedGuard(Task<TierVerdict> verdict) : ITierGuard
    {
        public IObjectStorage? Storage => null;

        public bool IsReadOnly => false;

        public async ValueTask<TierVerdict> CheckAsync(CancellationToken cancellationToken) =>
            await verdict.WaitAsync(cancellationToken);

        public ValueTask PrepareWriteAsync(BlobId blob, CancellationToken cancellationToken) => ValueTask.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
