using BleepStore.Cluster.Coordination;

namespace BleepStore.Tests.Cluster;

/// <summary>When the counter that reveals a rolled-back disk advances.</summary>
public sealed class GenerationScheduleTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly RestState _rest;
    private readonly GenerationSchedule _schedule;

    public GenerationScheduleTests()
    {
        _rest = new RestState(_time);
        _rest.Enable();
        _schedule = new GenerationSchedule(_rest, _time);
        CountAdvances(polls: 10, term: 1);
    }

    [Fact]
    public void A_resting_node_advances_once_per_tick() => CountAdvances(polls: 45, term: 1).ShouldBe(3);

    [Fact]
    public void An_election_wakes_the_node_and_advances_at_every_poll()
    {
        CountAdvances(polls: 5, term: 2).ShouldBe(5);
        _rest.IsCalm.ShouldBeFalse();
    }

    [Fact]
    public void A_commit_advances_at_every_poll()
    {
        _rest.Wake();
        CountAdvances(polls: 4, term: 1).ShouldBe(4);
    }

    [Fact]
    public void A_member_without_a_leader_stays_awake_and_does_not_advance()
    {
        CountAdvances(polls: 45, term: null).ShouldBe(0);
        _rest.IsCalm.ShouldBeFalse();
    }

    private int CountAdvances(int polls, ulong? term)
    {
        var advances = 0;
        for (var poll = 0; poll < polls; poll++)
        {
            _time.Advance(TimeSpan.FromSeconds(2));
            advances += _schedule.NextPoll(term) ? 1 : 0;
        }

        return advances;
    }
}
