namespace BleepStore.Events.Dispatch;

/// <summary>What one message has experienced at an <see cref="OutageGate"/>. Only the gate changes it.</summary>
internal sealed class SendHistory
{
    public bool IsTried { get; set; }

    public bool IsProbe { get; set; }

    /// <summary>The target's number of accepted messages and its working time at the first failure that this message may have caused.</summary>
    public (long Accepted, TimeSpan Worked)? FirstFailure { get; set; }
}

/// <summary>
/// Tells a target's outage from its failure on single events (ADR 122). During an outage, it lets one message at a time through to probe
/// the target, with exponential backoff. Thread-safe.
/// </summary>
internal sealed class OutageGate : IDisposable
{
    // A target that has just accepted a message is paused only after this many unexplained failures in a row.
    private const int MaxStrikes = 16;
    private static readonly TimeSpan RecentSuccess = TimeSpan.FromSeconds(2);

    // A longer silence between two accepted messages may have been an outage that no other event met.
    private static readonly TimeSpan MaxWorkingGap = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();
    private readonly LinkedList<TaskCompletionSource<bool>> _untried = [];
    private readonly Queue<TaskCompletionSource<bool>> _tried = [];
    private readonly string _target;
    private readonly IDispatchObserver _observer;
    private readonly TimeProvider _time;
    private readonly Func<int, TimeSpan> _delayAfter;
    private readonly ITimer _timer;
    private readonly long _origin;
    private Pause? _pause;
    private long _accepted;
    private int _strikes;
    private TimeSpan? _lastSuccess;
    private TimeSpan _worked;

    public OutageGate(string target, DispatchContext dispatch, Func<int, TimeSpan> delayAfter)
    {
        _target = target;
        _observer = dispatch.Observer;
        _time = dispatch.Time;
        _delayAfter = delayAfter;
        _origin = _time.GetTimestamp();
        _timer = _time.CreateTimer(_ => OnTimer(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>True if the target is paused, but may only be failing on the events that it was sent.</summary>
    public bool IsInDoubt => _pause is { IsCertain: false };

    private TimeSpan Now => _time.GetElapsedTime(_origin);

    private TimeSpan UnconfirmedWork => _lastSuccess is { } last ? Min(Now - last, MaxWorkingGap) : TimeSpan.Zero;

    /// <summary>Waits until a message may be sent. The caller must then report the result with one of the other methods.</summary>
    public async ValueTask EnterAsync(SendHistory history, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TaskCompletionSource<bool> entry;
        lock (_lock)
        {
            if (_pause is null)
            {
                return;
            }

            entry = new(TaskCreationOptions.RunContinuationsAsynchronously);
            if (history.IsTried)
            {
                _tried.Enqueue(entry);
            }
            else
            {
                _untried.AddLast(entry);
            }

            Probe();
        }

        history.IsProbe = await entry.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Returns for how long the target has accepted other messages since it first failed on this one, or null if it has accepted none.</summary>
    public TimeSpan? FindTimeAlone(SendHistory history)
    {
        lock (_lock)
        {
            return history.FirstFailure is { } first && _accepted > first.Accepted ? _worked - first.Worked : null;
        }
    }

    public void OnAccepted()
    {
        lock (_lock)
        {
            _worked += UnconfirmedWork;
            _lastSuccess = Now;
            _accepted++;
            Resume();
        }
    }

    public void OnFailed(SendHistory history, EventSinkUnavailableException failure)
    {
        lock (_lock)
        {
            var isCertain = !failure.MayBeCausedByEvent;
            var isExplained = !isCertain && _accepted > history.FirstFailure?.Accepted;
            if (!isCertain)
            {
                history.FirstFailure ??= (_accepted, _worked + UnconfirmedWork);
            }

            if (_pause is { } pause)
            {
                Extend(pause, history, isCertain);
            }
            else if (isCertain || (!isExplained && AddStrike()))
            {
                Begin(isCertain, failure.Message);
            }

            history.IsTried = true;
            Leave(history);
        }
    }

    /// <summary>Ends an attempt that says nothing about the target's state, such as a rejection.</summary>
    public void OnInconclusive(SendHistory history)
    {
        lock (_lock)
        {
            if (_pause is { } pause && history.IsProbe)
            {
                pause.NextProbe = Now + _delayAfter(pause.Failures);
                pause.NextUntried = pause.IsCertain ? pause.NextProbe : pause.NextUntried;
            }

            Leave(history);
        }
    }

    /// <summary>Ends a pause for which the only evidence were events that are gone.</summary>
    public void OnEmpty()
    {
        lock (_lock)
        {
            if (IsInDoubt)
            {
                Resume();
            }
        }
    }

    public void Dispose() => _timer.Dispose();

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private bool AddStrike()
    {
        _strikes++;
        return _strikes >= MaxStrikes || _lastSuccess is not { } last || Now - last > RecentSuccess;
    }

    private void Begin(bool isCertain, string reason)
    {
        var next = Now + _delayAfter(1);
        _pause = new Pause
        {
            IsCertain = isCertain,
            NextProbe = next,
            NextUntried = isCertain ? next : Now,
        };

        // The time since the last success may have been part of an outage. With only a doubt, that shows when an untried event fails too.
        _lastSuccess = isCertain ? null : _lastSuccess;
        _observer.Paused(_target, reason);
    }

    private void Extend(Pause pause, SendHistory history, bool isCertain)
    {
        if (history.IsProbe)
        {
            pause.Failures++;
            pause.IsCertain = isCertain;
            pause.NextProbe = Now + _delayAfter(pause.Failures);
        }

        pause.IsCertain |= isCertain;
        if (pause.IsCertain)
        {
            pause.NextUntried = pause.NextProbe;
            _lastSuccess = null;
        }
        else if (history is { IsProbe: true, IsTried: false })
        {
            pause.UntriedFailures++;
            pause.NextUntried = Now + _delayAfter(pause.UntriedFailures);
            _lastSuccess = null;
        }
    }

    private void Leave(SendHistory history)
    {
        if (_pause is { } pause && history.IsProbe)
        {
            pause.IsProbing = false;
        }

        history.IsProbe = false;
        Probe();
    }

    private void Resume()
    {
        _strikes = 0;
        if (_pause is null)
        {
            return;
        }

        _pause = null;
        _observer.Resumed(_target);
        foreach (var entry in _untried.Concat(_tried))
        {
            entry.SetResult(false);
        }

        _untried.Clear();
        _tried.Clear();
    }

    private void OnTimer()
    {
        lock (_lock)
        {
            Probe();
        }
    }

    // Starts the next probe if it is due, and otherwise sets the timer.
    private void Probe()
    {
        if (_pause is not { IsProbing: false } pause || _untried.Count + _tried.Count == 0)
        {
            return;
        }

        var wait = (_untried.Count > 0 ? pause.NextUntried : pause.NextProbe) - Now;
        if (wait.TotalMilliseconds >= 1)
        {
            _timer.Change(wait, Timeout.InfiniteTimeSpan);
            return;
        }

        pause.IsProbing = true;
        TakeProbe(pause).SetResult(true);
    }

    // Bad events tend to come in runs, so the newest and the oldest untried event take turns.
    private TaskCompletionSource<bool> TakeProbe(Pause pause)
    {
        var takesNewest = !pause.IsCertain && pause.UntriedFailures % 2 == 0;
        if ((takesNewest ? _untried.Last : _untried.First) is not { } node)
        {
            return _tried.Dequeue();
        }

        _untried.Remove(node);
        return node.Value;
    }

    private sealed class Pause
    {
        /// <summary>True if the last failure cannot have been caused by its event.</summary>
        public bool IsCertain { get; set; }

        public bool IsProbing { get; set; }

        public int Failures { get; set; } = 1;

        public int UntriedFailures { get; set; }

        public TimeSpan NextProbe { get; set; }

        public TimeSpan NextUntried { get; set; }
    }
}
