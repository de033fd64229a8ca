namespace BleepStore.Storage.FileSystem;

/// <summary>
/// Dedicated threads for blocking disk calls such as fsync. These calls can block indefinitely, and the .NET thread pool adds only one or
/// two threads per second. A burst of them on the thread pool would therefore stall all requests, even reads of cached data.
/// </summary>
/// <remarks>Threads start on demand up to a limit. Additional jobs wait in FIFO order.</remarks>
internal sealed class SyncThreads : IDisposable
{
    /// <summary>
    /// The default thread limit. It allows enough concurrent syncs that the file system can combine them in one journal commit.
    /// </summary>
    public const int DefaultMaximum = 32;

    private readonly int _maximum;

    // Monitor.Wait does not spin, so idle threads use no CPU.
    private readonly object _lock = new();
    private readonly Queue<Job> _jobs = new();
    private int _threads;
    private int _idle;
    private bool _disposed;

    public SyncThreads(int maximum = DefaultMaximum)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maximum, 1);
        _maximum = maximum;
    }

    /// <summary>Runs a blocking action on a dedicated thread. Continuations run on the thread pool.</summary>
    public Task RunAsync<TState>(Action<TState> action, TState state)
    {
        var job = new Job<TState>(action, state);
        Enqueue(job);
        return job.Task;
    }

    /// <summary>Stops the threads after all queued jobs complete.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            Monitor.PulseAll(_lock);
        }
    }

    private void Enqueue(Job job)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            _jobs.Enqueue(job);
            if (_jobs.Count <= _idle || _threads == _maximum)
            {
                Monitor.Pulse(_lock);
                return;
            }

            _threads++;
        }

        new Thread(Work, maxStackSize: 256 * 1024) { IsBackground = true, Name = "BleepStore sync" }.Start();
    }

    private void Work()
    {
        while (Take() is Job job)
        {
            job.Run();
        }
    }

    /// <summary>Waits for a job. Returns null once the pool is disposed and the queue is empty.</summary>
    private Job? Take()
    {
        lock (_lock)
        {
            _idle++;
            while (_jobs.Count == 0 && !_disposed)
            {
                Monitor.Wait(_lock);
            }

            _idle--;
            return _jobs.TryDequeue(out var job) ? job : null;
        }
    }

    private abstract class Job() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public abstract void Run();
    }

    private sealed class Job<TState>(Action<TState> action, TState state) : Job
    {
        public override void Run()
        {
            try
            {
                action(state);
                SetResult();
            }
            catch (OperationCanceledException exception)
            {
                SetCanceled(exception.CancellationToken);
            }
            // The exception is propagated through the task.
            catch (Exception exception)
            {
                SetException(exception);
            }
        }
    }
}
