namespace BleepStore.Common;

/// <summary>Decides whether and when one request is attempted again.</summary>
internal sealed class TransferRetry(TransferPolicy policy, TransferLimits limits, TimeProvider time)
{
    private const int AttemptsWithoutContact = 3;
    private const int AttemptsWhileOthersSucceed = 12;

    private long _idleSince = time.GetTimestamp();
    private long _responses = policy.Responses;
    private volatile bool _hasProgressed;
    private TimeSpan _waited;
    private int _errors;
    private int _loneFailures;

    /// <summary>The number of failed attempts since the start or the last <see cref="Reset"/>.</summary>
    public int Failures { get; private set; }

    /// <summary>Records that the attempt is moving data, so that its duration is not taken for an outage. Thread-safe.</summary>
    public void OnProgress()
    {
        Volatile.Write(ref _idleSince, time.GetTimestamp());
        _hasProgressed = true;
    }

    /// <summary>Forgets all failures. Call it after progress that the next attempt keeps, such as bytes of a resumable download.</summary>
    public void Reset()
    {
        OnProgress();
        Failures = 0;
        _errors = 0;
        _loneFailures = 0;
        _waited = TimeSpan.Zero;
    }

    /// <summary>Counts a failure and waits until the next attempt is due. Returns false at once if there must be none.</summary>
    public async ValueTask<bool> WaitAsync(TransferFault fault, Exception cause, CancellationToken cancellationToken)
    {
        Failures++;
        _waited += time.GetElapsedTime(Volatile.Read(ref _idleSince));
        var canRetry = fault switch
        {
            TransferFault.Failed => ++_errors < limits.Attempts && _waited < limits.Outage,
            TransferFault.Unavailable => CanWait(cause, limits.Outage),
            TransferFault.Throttled => _waited < limits.Throttling,
            _ => false,
        };
        if (!canRetry)
        {
            return false;
        }

        _responses = policy.Responses;
        var step = limits.RetriesAtOnce ? Failures - 1 : Failures;
        var delay = step == 0 ? TimeSpan.Zero : limits.Delays.DelayAfter(step);
        var start = time.GetTimestamp();
        await Task.Delay(delay, time, cancellationToken);
        _waited += time.GetElapsedTime(start);
        Volatile.Write(ref _idleSince, time.GetTimestamp());
        _hasProgressed = false;
        return true;
    }

    private bool CanWait(Exception cause, TimeSpan limit)
    {
        if (limits.RequiresContact && policy.Responses == 0)
        {
            return Failures < AttemptsWithoutContact && _waited < limits.Stall;
        }

        // The server responds, so this is no outage, and one bad object must not hold up the others for long.
        if (policy.Responses != _responses)
        {
            return _waited < limit && (_hasProgressed || ++_loneFailures < AttemptsWhileOthersSucceed);
        }

        if (_waited >= limit || policy.HasGivenUp)
        {
            policy.GiveUp();
            return false;
        }

        if (Failures > 1 && !_hasProgressed)
        {
            policy.OnOutage(cause);
        }

        return true;
    }
}
