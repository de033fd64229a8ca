namespace BleepStore.Maintenance.Integrity;

/// <summary>Runs at most one integrity check at a time and retains the latest result. Thread-safe.</summary>
/// <param name="name"><c>scrub</c> or <c>fsck</c>.</param>
/// <param name="onFinding">Invoked for each finding.</param>
/// <param name="onCompleted">Invoked when a check ends.</param>
internal sealed class CheckSlot(string name, Action<Finding> onFinding, Action<CheckRun> onCompleted, TimeProvider time)
{
    private readonly Lock _lock = new();
    private CancellationTokenSource? _stop;
    private Task _completion = Task.CompletedTask;

    /// <summary>The running or last check; null before the first.</summary>
    public CheckRun? Run { get; private set; }

    /// <summary>Completes when the running check, if any, has ended. The task never faults.</summary>
    public Task Completion
    {
        get
        {
            lock (_lock)
            {
                return _completion;
            }
        }
    }

    /// <summary>Starts a check on a dedicated thread. Returns null if one is already running.</summary>
    public CheckRun? TryStart(Func<CheckRun, CancellationToken, Task> check)
    {
        lock (_lock)
        {
            if (Run is { State: CheckState.Running })
            {
                return null;
            }

            var run = new CheckRun(name, time.GetUtcNow(), onFinding);
#pragma warning disable CA2000 // The source has no timer, and disposing it would race with StopAsync.
            var stop = new CancellationTokenSource();
#pragma warning restore CA2000
            (_stop, Run) = (stop, run);
            // Use a dedicated thread, because checks perform synchronous I/O and can run for hours.
            _completion = Task.Factory.StartNew(
                () => RunAsync(run, check, stop), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
            return run;
        }
    }

    /// <summary>Stops the running check, if any, and returns when it has ended.</summary>
    public async Task StopAsync()
    {
        CancellationTokenSource? stop;
        Task end;
        lock (_lock)
        {
            (stop, end) = (_stop, _completion);
        }

        if (stop is not null)
        {
            await stop.CancelAsync();
        }

        await end;
    }

    private async Task RunAsync(CheckRun run, Func<CheckRun, CancellationToken, Task> check, CancellationTokenSource stop)
    {
        try
        {
            await check(run, stop.Token);
            End(run, CheckState.Done);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            End(run, CheckState.Stopped);
        }
        catch (Exception e)
        {
            End(run, CheckState.Failed, e.Message);
        }

        onCompleted(run);
    }

    private void End(CheckRun run, CheckState state, string? failure = null)
    {
        lock (_lock)
        {
            _stop = null;
            run.End(state, time.GetUtcNow(), failure);
        }
    }
}
