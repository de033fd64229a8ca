namespace BleepStore.Storage.FileSystem;

/// <summary>
/// Runs the file calls of requests so that one slow disk cannot take all threads of the thread pool. A few calls at a time run on their
/// caller's thread, which costs nothing when the page cache serves them. Further calls wait on dedicated threads. Thread-safe.
/// </summary>
/// <remarks>A call cannot be canceled, so it may use its caller's buffers.</remarks>
internal sealed class BlockingCalls : IDisposable
{
    /// <summary>The most callers' threads that one disk can block. It is a quarter of the thread pool's minimum in a server.</summary>
    public static readonly int MaxInline = 2 * Environment.ProcessorCount;

    private readonly SyncThreads _threads = new(Math.Max(SyncThreads.DefaultMaximum, 3 * MaxInline));
    private int _inline;

    public async ValueTask<TResult> RunAsync<TState, TResult>(Func<TState, TResult> call, TState state)
    {
        try
        {
            if (Interlocked.Increment(ref _inline) <= MaxInline)
            {
                return call(state);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _inline);
        }

        var queued = new QueuedCall<TState, TResult>(call, state);
        await _threads.RunAsync(static job => job.Run(), queued);
        return queued.Value;
    }

    public async ValueTask RunAsync(Action call) =>
        await RunAsync(
            static action =>
            {
                action();
                return true;
            },
            call
        );

    public void Dispose() => _threads.Dispose();

    private sealed class QueuedCall<TState, TResult>(Func<TState, TResult> call, TState state)
    {
        public TResult Value { get; private set; } = default!;

        public void Run() => Value = call(state);
    }
}
