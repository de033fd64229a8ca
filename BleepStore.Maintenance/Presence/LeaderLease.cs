using BleepStore.Metadata.Shared.Lanes;

namespace BleepStore.Maintenance.Presence;

/// <summary>
/// The time for which a heartbeat lets its sender act as the maintenance leader. It grows while commits are slow, because a lease runs from
/// the start of one heartbeat and must last until the end of the next. Only <see cref="Left"/> is thread-safe.
/// </summary>
internal sealed class LeaderLease(TimeProvider time)
{
    // Two commits, and a margin for a slower one.
    private const double CommitsPerLease = 2.5;
    private const int RememberedCommits = 5;

    // The lease must end before the server can be evicted.
    private static readonly TimeSpan Longest = EvictionFence.Timeout - TimeSpan.FromSeconds(5);

    private readonly long _origin = time.GetTimestamp();
    private readonly TimeSpan[] _commits = new TimeSpan[RememberedCommits];
    private long _renewals;
    private long _endTicks;

    /// <summary>The remaining time, which is zero or negative after the lease has expired.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Interlocked.Read(ref _endTicks)) - time.GetElapsedTime(_origin);

    /// <summary>Returns the lease for the next heartbeat to state.</summary>
    /// <param name="interval">The time from that heartbeat to the following one.</param>
    public TimeSpan Propose(TimeSpan interval)
    {
        // Outlasts one failed heartbeat and its retry.
        var shortest = TimeSpan.FromSeconds(Math.Max(7, interval.TotalSeconds + 3));
        var lease = TimeSpan.FromTicks(
            Math.Clamp((interval + (CommitsPerLease * _commits.Max())).Ticks, shortest.Ticks, Longest.Ticks)
        );

        // Other servers act on a shorter lease as soon as the heartbeat commits, even if its response is lost.
        Interlocked.Exchange(ref _endTicks, Math.Min(_endTicks, (time.GetElapsedTime(_origin) + lease).Ticks));
        return lease;
    }

    /// <summary>Records a heartbeat that has just committed.</summary>
    /// <param name="startedAt">A timestamp from before the heartbeat was sent.</param>
    /// <param name="lease">The lease that the heartbeat stated.</param>
    public void Renew(long startedAt, TimeSpan lease)
    {
        _commits[_renewals++ % RememberedCommits] = time.GetElapsedTime(startedAt);
        Interlocked.Exchange(ref _endTicks, (time.GetElapsedTime(_origin, startedAt) + lease).Ticks);
    }
}
