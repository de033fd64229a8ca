namespace BleepStore.Common;

/// <summary>
/// Runs a server's periodic work and records how each job is doing. No exception ends a job. Every wait uses the injected clock and keeps
/// the synchronization context, so that a simulation can run jobs on one thread. Thread-safe.
/// </summary>
internal sealed class JobRunner(TimeProvider time)
{
    // Timers reject durations over 49.7 days.
    private static readonly TimeSpan MaxWait = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, JobHistory> _jobs = new(StringComparer.Ordinal);

    public TimeProvider Time => time;

    public RestState Rest { get; } = new(time);

    /// <summary>Logs the exceptions of jobs that have no log message of their own. Null until the server has a log.</summary>
    public Action<string, Exception>? LogFailure { get; set; }

    /// <summary>Receives the name of a job at the start of each step. Tests throw from it to make that step fail.</summary>
    public Action<string>? BeforeStep { get; set; }

    /// <summary>Returns the status of the running jobs, ordered by name.</summary>
    public JobStatus[] List()
    {
        JobHistory[] jobs;
        lock (_lock)
        {
            jobs = [.. _jobs.Values];
        }

        return
        [
            .. jobs.Select(job => job.FindStatus())
                .OfType<JobStatus>()
                .OrderBy(status => status.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>Lists a loop that needs its own control flow, until the result is disposed. The loop must catch and report every exception.</summary>
    /// <param name="name">A constant, because the runner keeps the history of each name.</param>
    /// <param name="stallLimit">Replaces <see cref="Job.DefaultStallLimit"/>.</param>
    /// <param name="log">See <see cref="Job.LogFailure"/>.</param>
    public JobState Track(string name, TimeSpan? stallLimit = null, Action<Exception>? log = null)
    {
        lock (_lock)
        {
            var history = _jobs.GetValueOrDefault(name) ?? (_jobs[name] = new JobHistory(name));
            return new JobState(this, history, stallLimit ?? Job.DefaultStallLimit, log);
        }
    }

    /// <summary>Returns true if a job of this name is running, and is not a loop with its own control flow.</summary>
    public bool CanRunPass(string name) => ListRequests(name).Length > 0;

    /// <summary>
    /// For tests: makes every job of this name run a complete pass that starts after this call, and waits for it. The pass skips the
    /// interval, the retry delay and the pauses between steps, but waits for the job's hold and leadership. Throws what a step throws.
    /// </summary>
    public async Task RunPassAsync(string name)
    {
        var passes = Array.ConvertAll(ListRequests(name), requests => requests.RunAsync());
        if (passes.Length == 0)
        {
            throw new InvalidOperationException($"The job {name} is not running, or has its own control flow.");
        }

        // Task.WhenAll would complete on the thread pool, outside a simulation.
        foreach (var pass in passes)
        {
            await pass;
        }
    }

    /// <summary>Runs a job until the token is canceled. Never throws, and runs no step before it returns.</summary>
    public async Task RunAsync(Job job, CancellationToken cancellationToken)
    {
        using var requests = new PassRequests(cancellationToken);
        using var state = Track(job.Name, job.StallLimit, job.LogFailure);
        JobState.Current = state;
        state.Job = job;
        state.Requests = requests;
        var signal = job.Signal ?? new WorkSignal();
        var delay = job.InitialDelay;
        var lastIdleStep = TimeSpan.Zero;
        var mayRest = false;
        for (
            var pause = TimeSpan.Zero;
            await WaitAsync(signal, delay, pause, mayRest, requests, cancellationToken);
            pause = job.StepPause
        )
        {
            try
            {
                if (!await WaitForTurnAsync(job, state, cancellationToken))
                {
                    return;
                }

                var started = time.GetTimestamp();
                requests.BeginStep();
                state.Begin();
                var hasMore = await job.Step(cancellationToken);
                state.End(hasMore);

                // Use the shorter of the last two steps, so that a single slow query does not cause a long pause.
                var elapsed = hasMore ? TimeSpan.Zero : time.GetElapsedTime(started);
                delay = hasMore
                    ? job.StepPause
                    : (job.GetInterval?.Invoke() ?? job.Interval) + (job.IdleFactor * Min(elapsed, lastIdleStep));
                lastIdleStep = elapsed;
                mayRest = job.MayRest && !hasMore && state.Failures == 0;
                requests.EndStep(hasMore);
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                state.Fail(e);
                mayRest = false;
                delay = job.WasExpensive?.Invoke() == true ? job.Interval : job.Retry.DelayAfter(state.Failures);
                requests.FailStep(e);
            }
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private static async ValueTask<bool> WaitForTurnAsync(Job job, JobState state, CancellationToken cancellationToken)
    {
        await job.Hold.WaitAsync(cancellationToken);
        if (job.Leadership is { IsLeader: false } leadership)
        {
            state.Reset();
            job.OnStandby?.Invoke();
            await leadership.WaitUntilLeaderAsync(cancellationToken);
        }

        return !cancellationToken.IsCancellationRequested;
    }

    private PassRequests[] ListRequests(string name)
    {
        JobHistory? history;
        lock (_lock)
        {
            history = _jobs.GetValueOrDefault(name);
        }

        if (history is null)
        {
            return [];
        }

        lock (history.Lock)
        {
            return [.. history.Running.Select(state => state.Requests).OfType<PassRequests>()];
        }
    }

    /// <summary>Waits for <paramref name="delay"/>, which a signal shortens to <paramref name="pause"/>. Returns false after cancellation.</summary>
    /// <param name="mayRest">True to also wait for the next tick if the server is resting by then, unless a signal has arrived.</param>
    private async ValueTask<bool> WaitAsync(
        WorkSignal signal,
        TimeSpan delay,
        TimeSpan pause,
        bool mayRest,
        PassRequests requests,
        CancellationToken cancellationToken
    )
    {
        var started = time.GetTimestamp();
        var end = delay == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : delay;
        var interruption = requests.Interruption;
        var hasWaited = false;
        var isSignaled = false;
        for (
            var left = end;
            left > TimeSpan.Zero && !interruption.IsCancellationRequested;
            left = end - time.GetElapsedTime(started)
        )
        {
            var waiting = signal.WaitAsync(
                end == TimeSpan.MaxValue ? Timeout.InfiniteTimeSpan : Min(left, MaxWait),
                time,
                interruption
            );
            hasWaited |= !waiting.IsCompleted;
            if (await waiting)
            {
                isSignaled = true;
                end = Min(end, pause);
            }
            else if (left <= MaxWait)
            {
                break;
            }
        }

        if (mayRest && !isSignaled)
        {
            await Rest.WaitForTickAsync(time.GetElapsedTime(started) - end, signal, interruption);
        }

        if (!hasWaited)
        {
            await Task.Yield();
        }

        return !cancellationToken.IsCancellationRequested;
    }
}
