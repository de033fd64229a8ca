using BleepStore.Maintenance.Presence;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Lanes;

namespace BleepStore.Tests.Maintenance.Presence;

/// <summary>The leader's lease while commits are fast, slow or lost.</summary>
public sealed class LeaderLeaseTests
{
    private readonly FakeTimeProvider _time = new();
    private TimeSpan _interval = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(3, 7)]
    [InlineData(6, 9)]
    public void The_lease_is_shorter_than_ten_seconds_unless_recent_commits_were_slow(int interval, int seconds)
    {
        _interval = TimeSpan.FromSeconds(interval);
        var lease = new LeaderLease(_time);
        lease.Left.ShouldBe(TimeSpan.Zero);
        Commit(lease, seconds: 3600);
        lease.Propose(_interval).ShouldBeLessThan(EvictionFence.Timeout);

        for (var beat = 0; beat < 5; beat++)
        {
            Commit(lease, seconds: 0.1);
        }

        lease.Propose(_interval).ShouldBe(TimeSpan.FromSeconds(seconds));
    }

    [Theory]
    [InlineData(3, 3.5)]
    [InlineData(3, 10)]
    [InlineData(6, 3.5)]
    [InlineData(6, 10)]
    [InlineData(9, 3.5)]
    public void The_lease_does_not_lapse_while_commits_stay_slow(int interval, double seconds)
    {
        _interval = TimeSpan.FromSeconds(interval);
        var lease = new LeaderLease(_time);
        Commit(lease, seconds);
        Commit(lease, seconds);

        for (var beat = 0; beat < 10; beat++)
        {
            _time.Advance(TimeSpan.FromSeconds(Math.Max(interval - seconds, interval / 3.0)));
            Commit(lease, seconds).ShouldBeGreaterThan(TimeSpan.Zero);
        }
    }

    [Fact]
    public void A_shorter_lease_applies_even_if_the_response_to_its_heartbeat_is_lost()
    {
        var lease = new LeaderLease(_time);
        Commit(lease, seconds: 8);
        for (var beat = 0; beat < 5; beat++)
        {
            Commit(lease, seconds: 0);
        }

        lease.Left.ShouldBe(TimeSpan.FromSeconds(23));
        _time.Advance(lease.Propose(_interval));

        lease.Left.ShouldBe(TimeSpan.Zero);
    }

    [Fact]
    public void The_silence_of_a_failed_leader_counts_while_commits_are_slow()
    {
        var (silence, leader) = (
            new PeerSilence(TimeSpan.FromSeconds(6), _time),
            new ServerRecord { Boot = 1, Beat = 1 }
        );

        foreach (var gap in (int[])[0, 9, 9, 60])
        {
            silence.Begin();
            _time.Advance(TimeSpan.FromSeconds(gap));
            silence.Observe([leader], usualGap: TimeSpan.FromSeconds(22));
        }

        silence.Of(leader).ShouldBe(TimeSpan.FromSeconds(18));
    }

    // Returns what was left of the previous lease when the heartbeat committed.
    private TimeSpan Commit(LeaderLease lease, double seconds)
    {
        var (started, stated) = (_time.GetTimestamp(), lease.Propose(_interval));
        _time.Advance(TimeSpan.FromSeconds(seconds));
        var left = lease.Left;
        lease.Renew(started, stated);
        return left;
    }
}
