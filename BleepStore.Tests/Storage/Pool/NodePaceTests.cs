using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A node counts as slow only on repeated comparisons with other nodes, and is skipped only within a budget.</summary>
public sealed class NodePaceTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly NodePace _other;
    private readonly NodePace _pace;

    public NodePaceTests()
    {
        _other = new NodePace(_time, static () => []);
        _pace = new NodePace(_time, () => [_other]);
    }

    [Theory]
    [InlineData(2, 800, 80, true)]
    [InlineData(2, 8000, 7000, false)]
    [InlineData(0, 60, 2, false)]
    [InlineData(1000, 9000, 100, false)]
    public void General_load_distance_and_fast_streams_do_not_make_a_node_slow(
        int mebibytes,
        int took,
        int otherTook,
        bool isSlow
    )
    {
        Compare(NodePace.PersistentPeriods, mebibytes, took, otherTook);

        _pace.IsPersistentlySlow.ShouldBe(isSlow);
    }

    [Fact]
    public void Hiccups_do_not_add_up_and_a_verdict_expires()
    {
        Compare(NodePace.SlowPeriods - 1, 2, 800, 80);
        Compare(1, 2, 80, 80);
        Compare(NodePace.SlowPeriods - 1, 2, 800, 80);
        _pace.IsSlow.ShouldBeFalse();

        Compare(1, 2, 800, 80);
        (_pace.IsSlow, _pace.IsPersistentlySlow).ShouldBe((true, false));

        Compare((int)NodePace.Retention.TotalSeconds, 2, 80, 80);
        _pace.IsSlow.ShouldBeFalse();
    }

    [Theory]
    [InlineData(70, true)]
    [InlineData(300, false)]
    public void A_node_that_is_soon_slow_again_is_named_at_once(int quickPeriods, bool isNamed)
    {
        Compare(NodePace.PersistentPeriods, 2, 800, 80);
        Compare(quickPeriods, 2, 80, 80);
        _pace.IsSlow.ShouldBeFalse();

        Compare(1, 2, 800, 80);

        _pace.IsPersistentlySlow.ShouldBe(isNamed);
    }

    [Fact]
    public void Reads_avoid_a_node_only_while_another_is_known_to_be_faster()
    {
        _pace.OnRead(2 << 20, NodePace.Period);
        _pace.IsAvoidedByReads.ShouldBeFalse();

        _other.OnRead(20 << 20, NodePace.Period);
        _pace.IsAvoidedByReads.ShouldBeTrue();

        _time.Advance(NodePace.Retention);
        _pace.IsAvoidedByReads.ShouldBeFalse();
    }

    [Fact]
    public void The_budget_covers_running_writes_and_those_that_a_count_may_have_missed()
    {
        const long Half = SkipBudget.MaxBytes / 2;
        var budget = new SkipBudget();
        budget.TryBegin(1).ShouldBeFalse();
        budget.OnCounted(SkipBudget.MaxBlobs, bytes: 0);
        budget.TryBegin(1).ShouldBeFalse();

        budget.OnCounted(0, 0);
        budget.TryBegin(Half).ShouldBeTrue();
        budget.TryBegin(Half).ShouldBeFalse();
        budget.End(Half);
        budget.OnCounted(0, 0);
        budget.TryBegin(Half).ShouldBeFalse();

        budget.OnCounted(0, 0);
        budget.TryBegin(Half).ShouldBeTrue();
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task A_read_uses_a_slow_node_only_if_it_needs_its_shard(int data, int parity)
    {
        var rig = await ShardRig.StoredAsync(data, parity, 4 * ShardRig.Frame);
        rig.MakeRemote(1, 2);
        rig.MakeSlow(0);
        rig.Corrupt(shard: 0, stripe: 0);
        rig.Corrupt(shard: 1, stripe: 1);
        if (parity == 2)
        {
            rig.Corrupt(shard: 2, stripe: 1);
        }

        await rig.ShouldReadAsync();

        rig.Damage.ShouldNotContain(0);
    }

    private void Compare(int periods, int mebibytes, int took, int otherTook)
    {
        for (var period = 0; period < periods; period++)
        {
            _time.Advance(NodePace.Period);
            _pace.OnCompared(mebibytes << 20, TimeSpan.FromMilliseconds(took), TimeSpan.FromMilliseconds(otherTook));
        }
    }
}
