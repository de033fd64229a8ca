using System.Threading.Tasks.Sources;
using BleepStore.Cluster.Log;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>
/// A stream of commits that resumes its reader on the thread that calls <see cref="Resume"/>. An async iterator cannot guarantee that: it
/// suspends before its reader does, and a commit that is delivered in between is applied later, on another thread.
/// </summary>
/// <param name="findNext">Returns the delivered commit after a position, if there is one.</param>
/// <param name="onWaiting">Called when the reader has suspended.</param>
internal sealed class SteppedFollower(
    long position,
    Func<long, LogEntry?> findNext,
    Action onWaiting,
    CancellationToken stop
) : IAsyncEnumerable<IReadOnlyList<LogEntry>>, IAsyncEnumerator<IReadOnlyList<LogEntry>>, IValueTaskSource<bool>
{
    private readonly Lock _gate = new();
    private long _position = position;
    private Action? _reader;
    private CancellationTokenRegistration _stopping;

    public IReadOnlyList<LogEntry> Current { get; private set; } = [];

    private bool IsReady => stop.IsCancellationRequested || findNext(_position) is not null;

    /// <summary>Runs the reader if it is waiting and has something to read.</summary>
    public void Resume()
    {
        Action? reader = null;
        lock (_gate)
        {
            if (_reader is not null && IsReady)
            {
                reader = _reader;
                _reader = null;
            }
        }

        reader?.Invoke();
    }

    public IAsyncEnumerator<IReadOnlyList<LogEntry>> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        _stopping = stop.Register(Resume);
        return this;
    }

    public ValueTask<bool> MoveNextAsync() => new(this, token: 0);

    public ValueTaskSourceStatus GetStatus(short token) =>
        IsReady ? ValueTaskSourceStatus.Succeeded : ValueTaskSourceStatus.Pending;

    public bool GetResult(short token)
    {
        if (stop.IsCancellationRequested)
        {
            return false;
        }

        Current = [findNext(_position)!.Value];
        _position = Current[0].Position;
        return true;
    }

    public void OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    )
    {
        lock (_gate)
        {
            _reader = () => continuation(state);
        }

        Resume();
        onWaiting();
    }

    public ValueTask DisposeAsync() => _stopping.DisposeAsync();
}
