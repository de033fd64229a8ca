namespace BleepStore.Tests.Cluster.Log;

/// <summary>
/// A manual clock that runs no timers when it is read. <see cref="FakeTimeProvider"/> runs due timers on any thread that reads it during an
/// advance, which deadlocks if that thread holds a lock, as a replica's background writer does.
/// </summary>
internal sealed class SteppedClock : TimeProvider
{
    private readonly FakeTimeProvider _timers = new();
    private long _elapsedTicks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => _timers.Start.AddTicks(Interlocked.Read(ref _elapsedTicks));

    public override long GetTimestamp() => GetUtcNow().Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _timers.CreateTimer(callback, state, dueTime, period);

    public void Advance(TimeSpan delta)
    {
        Interlocked.Add(ref _elapsedTicks, delta.Ticks);
        _timers.Advance(delta);
    }
}
