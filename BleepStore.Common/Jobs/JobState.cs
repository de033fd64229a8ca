namespace BleepStore.Common;

/// <summary>Records the outcomes of one running job. The job is listed until this object is disposed. Thread-safe.</summary>
internal sealed class JobState : IDisposable
{
    /// <summary>How long failures must last before a job is failing. An election or a database failover takes less.</summary>
    public static readonly TimeSpan FailingTime = TimeSpan.FromSeconds(30);

    private const int MaxReasonLength = 500;

    private static readonly TimeSpan NewFailureLogInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RepeatedFailureLogInterval = TimeSpan.FromMinutes(10);
    private static readonly AsyncLocal<JobState?> Ambient = new();

    private readonly JobRunner _runner;
    private readonly JobHistory _history;
    private readonly TimeSpan _stallLimit;
    private readonly Action<Exception>? _log;
    private DateTimeOffset? _lastSuccess;
    private long? _completedAt;
    private (string Reason, DateTimeOffset Time)? _lastFailure;
    private (long First, long Last) _failedAt;
    private long _progressAt;
    private bool _isInStep;
    private bool _isLogged;
    private string? _stepFailure;

    // The items that have failed in the current pass and in the previous one. Null for a pass without failures.
    private (long Skipped, long Pending)? _pass;
    private long? _previousPass;

    public JobState(JobRunner runner, JobHistory history, TimeSpan stallLimit, Action<Exception>? log)
    {
        _runner = runner;
        _history = history;
        _stallLimit = stallLimit;
        _log = log;
        lock (history.Lock)
        {
            history.Running.Add(this);
        }
    }

    /// <summary>The job whose step is running on this asynchronous flow. Null if the work was started by a request, a command or a test.</summary>
    public static JobState? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Null for a loop with its own control flow.</summary>
    public Job? Job { get; set; }

    /// <summary>Null for a loop with its own control flow.</summary>
    public PassRequests? Requests { get; set; }

    /// <summary>The number of consecutive failures.</summary>
    public int Failures { get; private set; }

    private TimeProvider Time => _runner.Time;

    private long PassItems => _pass is var (skipped, pending) ? Math.Max(skipped, pending) : 0;

    /// <summary>Shows that a long step is not hanging. Cheap enough to call for each item.</summary>
    public void ReportProgress() => Volatile.Write(ref _progressAt, Time.GetTimestamp());

    /// <summary>Makes the step count as failed although it continues. The job recovers after a whole pass without failures. The caller logs.</summary>
    /// <param name="items">The number of items that the step has skipped because of this failure.</param>
    public void ReportFailure(string reason, long items = 0)
    {
        lock (_history.Lock)
        {
            _stepFailure = reason;
            _pass = ((_pass?.Skipped ?? 0) + items, _pass?.Pending ?? 0);
        }
    }

    /// <summary>Keeps the pass from counting as a success, because work that has failed earlier is not due for its retry yet.</summary>
    /// <param name="items">The number of all items that await a retry.</param>
    public void ReportPendingRetry(long items = 0)
    {
        lock (_history.Lock)
        {
            _pass = (_pass?.Skipped ?? 0, items);
        }
    }

    /// <summary>Starts a step, which must end with <see cref="End"/> or a failure within the stall limit.</summary>
    public void Begin()
    {
        lock (_history.Lock)
        {
            _isInStep = true;
            _progressAt = Time.GetTimestamp();
        }

        _runner.BeforeStep?.Invoke(_history.Name);
    }

    /// <summary>Ends a step that has not thrown. It is a success unless failures were reported.</summary>
    /// <param name="hasMore">True if the pass continues.</param>
    public void End(bool hasMore = false)
    {
        lock (_history.Lock)
        {
            _isInStep = false;
            if (_stepFailure is { } reason)
            {
                Fail(reason);
            }

            if (!hasMore)
            {
                _previousPass = _pass is null ? null : PassItems;
                _pass = null;
            }

            if (_pass is null && _previousPass is null)
            {
                Failures = 0;
                _isLogged = false;
                _history.LastSuccess = _lastSuccess = Time.GetUtcNow();
                _completedAt = hasMore ? _completedAt : Time.GetTimestamp();
            }
        }
    }

    /// <summary>Ends a step with a failure that the caller logs.</summary>
    public void Fail(string reason)
    {
        _runner.Rest.Wake();
        lock (_history.Lock)
        {
            var now = Time.GetTimestamp();
            _isInStep = false;
            _stepFailure = null;
            _failedAt = (Failures == 0 ? now : _failedAt.First, now);
            _history.LastFailure = _lastFailure = (
                reason.Length > MaxReasonLength ? reason[..MaxReasonLength] + "..." : reason,
                Time.GetUtcNow()
            );
            _history.Failures++;
            Failures = Math.Min(Failures, int.MaxValue - 1) + 1;
        }
    }

    /// <summary>Ends a step with an exception, and logs it unless the job has logged one recently.</summary>
    public void Fail(Exception error)
    {
        Fail(error is IOException ? error.Message : $"{error.GetType().Name}: {error.Message}");
        var fallback = _runner.LogFailure;
        lock (_history.Lock)
        {
            var interval = _isLogged ? RepeatedFailureLogInterval : NewFailureLogInterval;
            if (
                (_log is null && fallback is null)
                || (_history.LoggedAt is { } loggedAt && Time.GetElapsedTime(loggedAt) < interval)
            )
            {
                return;
            }

            _isLogged = true;
            _history.LoggedAt = Time.GetTimestamp();
        }

        (_log ?? (e => fallback!(_history.Name, e)))(error);
    }

    /// <summary>Forgets the current failures, because the work has passed to another server.</summary>
    public void Reset()
    {
        lock (_history.Lock)
        {
            Failures = 0;
            _isLogged = false;
            _pass = null;
            _previousPass = null;
        }
    }

    /// <summary>Returns the status of this job alone. The caller holds the history's lock.</summary>
    public JobStatus Describe()
    {
        var health = Assess();
        var failure = Failures > 0 ? _lastFailure : _history.LastFailure;
        return new JobStatus(
            _history.Name,
            health,
            _lastSuccess,
            Failures,
            _history.Failures,
            Math.Max(PassItems, _previousPass ?? 0),
            failure?.Reason,
            failure?.Time
        )
        {
            NeedsLeadership = Job?.Leadership is not null,
            CompletedAt = _completedAt,
        };

        JobHealth Assess()
        {
            if (_isInStep && Time.GetElapsedTime(Volatile.Read(ref _progressAt)) >= _stallLimit)
            {
                return JobHealth.Stalled;
            }

            if (Job is { Hold.IsCompleted: false })
            {
                return JobHealth.Paused;
            }

            if (Job is { Leadership.IsLeader: false })
            {
                return JobHealth.Standby;
            }

            if (Failures == 0)
            {
                return JobHealth.Ok;
            }

            if (Time.GetElapsedTime(_failedAt.First, _failedAt.Last) < FailingTime)
            {
                return JobHealth.Retrying;
            }

            return JobHealth.Failing;
        }
    }

    public void Dispose()
    {
        lock (_history.Lock)
        {
            _history.Running.Remove(this);
        }
    }
}
