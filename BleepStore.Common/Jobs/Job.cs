namespace BleepStore.Common;

/// <summary>Tells whether this server is the one that runs the background work of the whole store. Implementations must be thread-safe.</summary>
internal interface ILeadership
{
    bool IsLeader { get; }

    /// <summary>Waits until this server is the leader or the token is canceled. Never throws.</summary>
    Task WaitUntilLeaderAsync(CancellationToken cancellationToken);
}

/// <summary>Describes periodic work for the <see cref="JobRunner"/>. The steps up to one that reports no more work form a pass.</summary>
/// <param name="Name">The name in the status and in metric labels, in snake case. Jobs with the same name are reported together.</param>
/// <param name="Interval">The time from the end of a pass to the start of the next one. May be infinite if there is a <see cref="Signal"/>.</param>
/// <param name="Step">Does a bounded amount of work, and returns true if more remains. It reports through <see cref="JobState.Current"/>.</param>
internal sealed record Job(string Name, TimeSpan Interval, Func<CancellationToken, ValueTask<bool>> Step)
{
    public static readonly TimeSpan DefaultStallLimit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(5);

    // A job stays degraded until its next attempt, so the health must not have to wait long for it after an outage.
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(15);

    /// <summary>The time before the first step.</summary>
    public TimeSpan InitialDelay { get; init; }

    /// <summary>Replaces <see cref="Interval"/> for a job whose step determines when it is due again.</summary>
    public Func<TimeSpan>? GetInterval { get; init; }

    /// <summary>The time between the steps of a pass. A <see cref="Signal"/> does not start a step sooner either.</summary>
    public TimeSpan StepPause { get; init; }

    /// <summary>Lengthens the interval by this multiple of the time that a step needs to find no work. This limits the cost of an idle scan.</summary>
    public int IdleFactor { get; init; }

    /// <summary>True if a pass that is due while the server rests may wait for the next tick. See <see cref="RestState"/>.</summary>
    public bool MayRest { get; init; }

    /// <summary>Starts the next step before the interval or the retry delay has passed.</summary>
    public WorkSignal? Signal { get; init; }

    /// <summary>Null for a job that runs on every server. Otherwise, steps start only on the leader. A running step is not canceled.</summary>
    public ILeadership? Leadership { get; init; }

    /// <summary>Called when the job starts to wait for the leadership.</summary>
    public Action? OnStandby { get; init; }

    /// <summary>The job is paused until this task completes.</summary>
    public Task Hold { get; init; } = Task.CompletedTask;

    /// <summary>The delays after a step has thrown. By default, they never exceed the interval.</summary>
    public Backoff Retry { get; init; } = new(Limit(Interval, FirstRetryDelay), Limit(Interval, MaxRetryDelay));

    /// <summary>Returns true if the step that has just thrown was too expensive to repeat before the interval has passed.</summary>
    public Func<bool>? WasExpensive { get; init; }

    /// <summary>How long a step may run without reporting progress before the job counts as stalled.</summary>
    public TimeSpan StallLimit { get; init; } = DefaultStallLimit;

    /// <summary>Logs an exception under the job's own event ID, instead of <see cref="JobRunner.LogFailure"/>. Repetitions are left out.</summary>
    public Action<Exception>? LogFailure { get; init; }

    /// <summary>Creates a job whose pass is a single step.</summary>
    public static Job Every(string name, TimeSpan interval, Func<CancellationToken, Task> pass) =>
        new(name, interval, async token =>
        {
            await pass(token);
            return false;
        });

    /// <summary>Creates a job whose pass is a single synchronous step.</summary>
    public static Job Every(string name, TimeSpan interval, Action pass) => new(name, interval, _ =>
        {
            pass();
            return ValueTask.FromResult(false);
        });

    private static TimeSpan Limit(TimeSpan interval, TimeSpan limit) =>
        interval > TimeSpan.Zero && interval < limit ? interval : limit;
}
