namespace BleepStore.Tests.Metadata.Simulation;

/// <summary>The clock of one simulated process. All timers and responses of the process wake it through this clock, so pausing the clock acts like SIGSTOP.</summary>
internal sealed class ProcessClock(Scheduler scheduler, TimeSpan skew = default) : TimeProvider
{
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private TimeSpan _pausedUntil;
    private bool _isKilled;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => Epoch + skew + scheduler.Now;

    public override long GetTimestamp() => GetUtcNow().UtcTicks;

    public void Pause(TimeSpan duration) => _pausedUntil = scheduler.Now + duration;

    public void Kill() => _isKilled = true;

    public Task SleepAsync(TimeSpan delay)
    {
        var elapsed = new TaskCompletionSource();
        Wake(delay, elapsed.SetResult);
        return elapsed.Task;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        period.ShouldBe(Timeout.InfiniteTimeSpan, "Periodic timers are not simulated.");
        var timer = new OneShotTimer(() => callback(state));
        Wake(dueTime, timer.Fire);
        return timer;
    }

    public void Wake(TimeSpan delay, Action action) => scheduler.Schedule(delay, () =>
    {
        if (scheduler.Now < _pausedUntil)
        {
            Wake(_pausedUntil - scheduler.Now, action);
        }
        else if (!_isKilled)
        {
            action();
        }
    });

    private sealed class OneShotTimer(Action action) : ITimer
    {
        private Action? _action = action;

        public void Fire() => _action?.Invoke();

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException("Changing a timer is not simulated.");

        public void Dispose() => _action = null;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
