namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>
/// A clock that runs with real time, and that a test can move forward. A frozen clock would hang every request that waits for a short timer.
/// Thread-safe.
/// </summary>
internal sealed class LifetimeClock : TimeProvider
{
    private readonly Lock _lock = new();
    private readonly HashSet<ClockTimer> _armed = [];
    private readonly long _origin = System.GetTimestamp();

    // Lifecycle actions fall due at midnight. Starting just after it keeps them to the steps that let days pass.
    private readonly DateTimeOffset _start = new(System.GetUtcNow().UtcDateTime.Date.AddDays(1).AddMinutes(5));
    private long _skippedTicks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => System.GetElapsedTime(_origin).Ticks + Interlocked.Read(ref _skippedTicks);

    public override DateTimeOffset GetUtcNow() => _start.AddTicks(GetTimestamp());

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ClockTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Skips time, as a suspended machine does. Each timer that falls due fires once, on the thread pool.</summary>
    public void Advance(TimeSpan span)
    {
        lock (_lock)
        {
            Interlocked.Add(ref _skippedTicks, span.Ticks);
            foreach (var timer in _armed)
            {
                timer.Arm();
            }
        }
    }

    private sealed class ClockTimer : ITimer
    {
        private readonly LifetimeClock _clock;
        private readonly ITimer _real;
        private long _due;
        private TimeSpan _period;
        private bool _isDisposed;

        public ClockTimer(LifetimeClock clock, TimerCallback callback, object? state)
        {
            _clock = clock;
            _real = System.CreateTimer(
                _ =>
                {
                    if (TryTakeTurn())
                    {
                        callback(state);
                    }
                },
                state: null,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_clock._lock)
            {
                _clock._armed.Remove(this);
                if (_isDisposed || dueTime == Timeout.InfiniteTimeSpan)
                {
                    return !_isDisposed;
                }

                _due = _clock.GetTimestamp() + dueTime.Ticks;
                _period = period;
                _clock._armed.Add(this);
                Arm();
                return true;
            }
        }

        public void Arm()
        {
            var left = TimeSpan.FromTicks(Math.Max(0, _due - _clock.GetTimestamp()));
            _real.Change(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)), Timeout.InfiniteTimeSpan);
        }

        public void Dispose()
        {
            lock (_clock._lock)
            {
                _isDisposed = true;
                _clock._armed.Remove(this);
            }

            _real.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private bool TryTakeTurn()
        {
            lock (_clock._lock)
            {
                if (!_clock._armed.Contains(this))
                {
                    return false;
                }

                if (_clock.GetTimestamp() < _due)
                {
                    Arm();
                    return false;
                }

                Change(_period > TimeSpan.Zero ? _period : Timeout.InfiniteTimeSpan, _period);
                return true;
            }
        }
    }
}
