using System.Diagnostics.CodeAnalysis;

namespace BleepStore.Common;

/// <summary>
/// Decides whether a server is resting, which slows the background work that has opted in (ADR 44). A server is <i>calm</i> after
/// <see cref="CalmTime"/> without activity of its own, and rests if its peers have been calm for as long. Only the calm is passed on to the
/// peers, so that servers cannot keep each other awake. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer or wait handle.")]
internal sealed class RestState(TimeProvider time)
{
    /// <summary>Longer than a heartbeat interval, so that a busy peer's heartbeats keep this server awake.</summary>
    public static readonly TimeSpan CalmTime = TimeSpan.FromSeconds(10);

    /// <summary>The interval of the tick at which all resting jobs run.</summary>
    public static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(30);

    // Activity is recorded at most this often, so that concurrent requests only read the shared state.
    private static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(100);

    // Together, the resting jobs would delay the request that wakes them. The last pause is no longer than a round of peer polls.
    private static readonly TimeSpan[] ResumePauses =
    [
        .. Enumerable.Range(4, 12).Select(step => step * TimeSpan.FromMilliseconds(50)),
    ];

    private CancellationTokenSource _nextWake = new();
    private volatile bool _isEnabled;
    private long _enabledAt;
    private long _activeAt;
    private long _peerActiveAt;
    private int _urgentWakes;
    private uint _pauses;

    /// <summary>Returns true while a client's request is in progress.</summary>
    public Func<bool> HasRequests { get; set; } = static () => false;

    /// <summary>True if this server has had no activity of its own lately.</summary>
    public bool IsCalm => _isEnabled && GetAge(ref _activeAt) >= CalmTime && !HasRequests();

    public bool IsResting => IsCalm && GetAge(ref _peerActiveAt) >= CalmTime;

    private CancellationToken NextWake => Volatile.Read(ref _nextWake).Token;

    /// <summary>Lets the server rest. Until this call, it is never calm. The caller must report busy peers from now on.</summary>
    public void Enable()
    {
        _enabledAt = time.GetTimestamp();
        _activeAt = _enabledAt;
        _peerActiveAt = _enabledAt;
        _isEnabled = true;
    }

    /// <summary>Reports a failure or another change that needs the resting jobs at once. Cheap, and safe to call under a lock.</summary>
    public void Wake()
    {
        Interlocked.Increment(ref _urgentWakes);
        Record(ref _activeAt);
    }

    /// <summary>Like <see cref="Wake"/>, for a request or a commit. The rest ends now, but its waits end one by one within a second.</summary>
    public void WakeForWork() => Record(ref _activeAt);

    /// <summary>Reports that a peer is not calm. The waits end as for <see cref="WakeForWork"/>.</summary>
    public void WakeForPeer() => Record(ref _peerActiveAt);

    /// <summary>If the server is resting, waits for the next tick, a wake, the signal or cancellation. Never throws.</summary>
    /// <param name="overdue">How long the work has been due. It does not wait if a tick has passed meanwhile, as after a suspension.</param>
    public Task WaitForTickAsync(TimeSpan overdue, WorkSignal signal, CancellationToken cancellationToken)
    {
        if (!IsResting)
        {
            return Task.CompletedTask;
        }

        var sinceTick = TimeSpan.FromTicks(GetAge(ref _enabledAt).Ticks % TickInterval.Ticks);
        return overdue >= sinceTick
            ? Task.CompletedTask
            : WaitWhileRestingAsync(signal, TickInterval - sinceTick, cancellationToken);
    }

    /// <summary>If the server is resting, waits for a wake, the signal, the timeout or cancellation. Never throws.</summary>
    public Task WaitWhileRestingAsync(WorkSignal signal, TimeSpan timeout, CancellationToken cancellationToken) =>
        WaitWhileAsync(() => IsResting, signal, timeout, cancellationToken);

    /// <summary>If the server is calm, waits for a wake, the timeout or cancellation. Never throws.</summary>
    public Task WaitWhileCalmAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        WaitWhileAsync(() => IsCalm, new WorkSignal(), timeout, cancellationToken);

    private async Task WaitWhileAsync(
        Func<bool> condition,
        WorkSignal signal,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // Take the token first, so that a wake after the check cancels it.
        var wake = NextWake;
        var urgentWakes = Volatile.Read(ref _urgentWakes);
        if (!condition())
        {
            return;
        }

        var started = time.GetTimestamp();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(wake, cancellationToken);
        var isSignaled = await signal.WaitAsync(timeout, time, end.Token);
        if (isSignaled || !wake.IsCancellationRequested || Volatile.Read(ref _urgentWakes) != urgentWakes)
        {
            return;
        }

        var pause = ResumePauses[Interlocked.Increment(ref _pauses) % ResumePauses.Length];
        var left = timeout == Timeout.InfiniteTimeSpan ? pause : timeout - time.GetElapsedTime(started);
        await signal.WaitAsync(TimeSpan.FromTicks(Math.Clamp(left.Ticks, 0, pause.Ticks)), time, cancellationToken);
    }

    private TimeSpan GetAge(ref long timestamp) => time.GetElapsedTime(Volatile.Read(ref timestamp));

    private void Record(ref long timestamp)
    {
        if (_isEnabled && GetAge(ref timestamp) >= Resolution)
        {
            Volatile.Write(ref timestamp, time.GetTimestamp());
            Interlocked.Exchange(ref _nextWake, new CancellationTokenSource()).Cancel();
        }
    }
}
