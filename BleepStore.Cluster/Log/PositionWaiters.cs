namespace BleepStore.Cluster.Log;

/// <summary>Tracks callers waiting for a log position. To avoid a lost wakeup, a caller must recheck the position after registering.</summary>
internal sealed class PositionWaiters
{
    private readonly Lock _gate = new();
    private readonly List<(long Position, TaskCompletionSource Reached)> _waiting = [];

    /// <summary>The highest position being waited for, or 0.</summary>
    public long Highest
    {
        get
        {
            lock (_gate)
            {
                return _waiting.Select(waiting => waiting.Position).DefaultIfEmpty().Max();
            }
        }
    }

    /// <summary>Returns a task that completes when the position is reached.</summary>
    public Task WaitForAsync(long position)
    {
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Add((position, reached));
        }

        return reached.Task;
    }

    /// <summary>Removes an abandoned wait.</summary>
    public void Remove(Task reached)
    {
        lock (_gate)
        {
            _waiting.RemoveAll(waiting => waiting.Reached.Task == reached);
        }
    }

    /// <summary>Completes all waits up to and including a position.</summary>
    public void Advance(long position)
    {
        lock (_gate)
        {
            for (var i = _waiting.Count - 1; i >= 0; i--)
            {
                if (_waiting[i].Position <= position)
                {
                    _waiting[i].Reached.TrySetResult();
                    _waiting.RemoveAt(i);
                }
            }
        }
    }
}
