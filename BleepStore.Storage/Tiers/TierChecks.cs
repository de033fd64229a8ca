namespace BleepStore.Storage.Tiers;

/// <summary>Runs a tier's checks one at a time, and keeps the latest result. It owns the guard. Thread-safe.</summary>
internal sealed class TierChecks(ITierGuard guard, TimeProvider time) : IAsyncDisposable
{
    private static readonly TierVerdict Unchecked = new("It has not responded yet.", IsOwned: false);

    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task _running = Task.CompletedTask;
    private Task? _waiting;
    private volatile TierVerdict _verdict = Unchecked;
    private volatile DeletionAllowance? _allowance;
    private volatile Exception? _outage;
    private long _lostAt;
    private bool _isDisposed;

    public TierVerdict Verdict => _verdict;

    public bool IsUnchecked => ReferenceEquals(_verdict, Unchecked);

    /// <summary>Limits deletions while the tier's token is not renewed. Null otherwise.</summary>
    public DeletionAllowance? Allowance => _allowance;

    /// <summary>Returns a check that begins after this call. Concurrent callers share one. It never fails.</summary>
    public Task StartAsync()
    {
        lock (_gate)
        {
            return _isDisposed ? Task.CompletedTask : _waiting ??= CheckAfterAsync(_running);
        }
    }

    /// <summary>Repeats the check during an outage that began within the current <see cref="BackgroundCopy"/>, up to that copy's limit.</summary>
    public async ValueTask WaitOutOutageAsync(CancellationToken cancellationToken)
    {
        if (_outage is null || BackgroundCopy.Current is not { } copy || Volatile.Read(ref _lostAt) < copy.StartedAt)
        {
            return;
        }

        var policy = copy.GetPolicy(this, time);
        var retry = policy.Begin();
        while (_outage is { } cause && await retry.WaitAsync(TransferFault.Unavailable, cause, cancellationToken))
        {
            copy.OnInterrupted();
            await StartAsync().WaitAsync(cancellationToken);
        }

        policy.EndWait();
    }

    public async ValueTask DisposeAsync()
    {
        Task last;
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
            last = _waiting ?? _running;
        }

        await _closing.CancelAsync();
        await last;
        await guard.DisposeAsync();
        _closing.Dispose();
    }

    private async Task CheckAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _running = _waiting!;
            _waiting = null;
        }

        try
        {
            var verdict = await guard.CheckAsync(_closing.Token);
            _allowance = verdict.IsUnrenewed ? _allowance ?? new DeletionAllowance(time) : null;
            _verdict = verdict;
            _outage = null;
        }
        catch (Exception e)
        {
            if (_verdict.IsOwned)
            {
                Volatile.Write(ref _lostAt, TimeProvider.System.GetTimestamp());
            }

            _outage = e is StorageUnavailableException { IsPermanent: false } ? e : null;
            _verdict = _verdict with
            {
                Problem = e.Message,
                IsOwned = false,
                IsForeign = false,
                IsHeldBack = false,
                IsFull = false,
                IsUnreachable = true,
            };
        }
    }
}
