namespace BleepStore.S3.Pipeline;

/// <summary>
/// Tracks graceful shutdown. After SIGTERM the server first fails its readiness probe while still serving, then rejects new requests and
/// waits for in-flight requests to finish. Thread-safe.
/// </summary>
internal sealed class DrainState
{
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _draining = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isReady;
    private volatile bool _isDraining;
    private int _inFlight;
    private int _shedders;
    private long _shedRequests;

    /// <summary>True from the end of startup until shutdown begins.</summary>
    public bool IsReady => _isReady;

    /// <summary>True when new requests are rejected.</summary>
    public bool IsDraining => _isDraining;

    /// <summary>Completes when new requests are rejected. A response that has no end of its own must end then.</summary>
    public Task Draining => _draining.Task;

    /// <summary>The number of requests in progress.</summary>
    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>True while clients should move to other servers. Requests are still served, but each response closes its connection.</summary>
    public bool IsShedding => Volatile.Read(ref _shedders) > 0;

    /// <summary>The number of requests that have arrived while <see cref="IsShedding"/>.</summary>
    public long ShedRequests => Interlocked.Read(ref _shedRequests);

    /// <summary>Closes each open S3 connection as soon as it has no request. Shedding alone misses the idle ones. The host sets this at startup.</summary>
    public Action CloseConnections { get; set; } = static () => { };

    /// <summary>Call once the store is open and the listeners are bound.</summary>
    public void MarkReady() => _isReady = true;

    /// <summary>Makes the readiness probe fail, and sheds the connections. Requests are still accepted.</summary>
    public void MarkNotReady()
    {
        _isReady = false;
        BeginShedding();
    }

    /// <summary>Sheds the connections until the matching call of <see cref="EndShedding"/>.</summary>
    public void BeginShedding() => Interlocked.Increment(ref _shedders);

    public void EndShedding() => Interlocked.Decrement(ref _shedders);

    /// <summary>Returns true, and counts the request, if its connection must close after the response.</summary>
    public bool TryShed()
    {
        if (!IsShedding)
        {
            return false;
        }

        Interlocked.Increment(ref _shedRequests);
        return true;
    }

    /// <summary>Starts rejecting new requests. The task completes when all in-flight requests have finished.</summary>
    public Task DrainAsync()
    {
        _isReady = false;
        _isDraining = true;
        // The memory barrier guarantees that every request either sees the draining flag or is already counted as in flight.
        Interlocked.MemoryBarrier();
        _draining.TrySetResult();
        SignalIfIdle();
        return _idle.Task;
    }

    /// <summary>Admits a request unless the server is draining. Pair each successful call with <see cref="Leave"/>.</summary>
    public bool TryEnter()
    {
        Interlocked.Increment(ref _inFlight);
        if (!_isDraining)
        {
            return true;
        }

        Leave();
        return false;
    }

    public void Leave()
    {
        Interlocked.Decrement(ref _inFlight);
        SignalIfIdle();
    }

    private void SignalIfIdle()
    {
        if (_isDraining && Volatile.Read(ref _inFlight) == 0)
        {
            _idle.TrySetResult();
        }
    }
}
