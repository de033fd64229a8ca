using BleepStore.Cluster.Log;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>Waits for positions of the log.</summary>
public sealed class PositionWaitersTests
{
    [Fact]
    public void A_waiter_completes_at_its_position_and_canceled_waiters_are_removed()
    {
        var waits = new PositionWaiters();
        var (near, far, given) = (waits.WaitForAsync(3), waits.WaitForAsync(8), waits.WaitForAsync(9));
        waits.Highest.ShouldBe(9);
        waits.Remove(given);
        waits.Highest.ShouldBe(8);

        waits.Advance(7);
        near.IsCompletedSuccessfully.ShouldBeTrue();
        far.IsCompleted.ShouldBeFalse();
        waits.Advance(8);
        far.IsCompletedSuccessfully.ShouldBeTrue();
        waits.Highest.ShouldBe(0);
    }
}
