namespace BleepStore.Maintenance.Ownership;

/// <summary>
/// Spaces the renewals of an owner file that several servers write. A server starts one only after it has seen the same newest token in the
/// ledger for <see cref="Gap"/>, so the spacing holds for any number of servers and needs no shared clock. Calls must not overlap.
/// </summary>
internal sealed class RenewalTurns(TimeProvider time)
{
    /// <summary>Google Cloud and R2 allow one write per second to an object.</summary>
    public static readonly TimeSpan Gap = TimeSpan.FromSeconds(2);

    private long _seenAt;
    private long _requestedAfter;
    private volatile bool _isPending;

    /// <summary>The newest token in the ledger.</summary>
    public OwnershipToken? Newest { get; private set; }

    /// <summary>True if the owner file holds <see cref="Newest"/>. Otherwise, the latest renewal has failed or is still running.</summary>
    public bool IsSettled { get; private set; }

    /// <summary>True from a request until the owner file holds a token that any server created after that request.</summary>
    public bool IsPending => _isPending;

    /// <summary>True if no server has started a renewal within <see cref="Gap"/>.</summary>
    public bool IsFree => time.GetElapsedTime(_seenAt) >= Gap;

    public void Request()
    {
        _requestedAfter = Newest?.Generation ?? 0;
        _isPending = true;
    }

    /// <summary>Records the token in the owner file and the newest one in the ledger.</summary>
    public void Observe(OwnershipToken stored, OwnershipToken? newest)
    {
        if (newest != Newest)
        {
            Newest = newest;
            _seenAt = time.GetTimestamp();
        }

        IsSettled = stored == newest;
        if (stored.Generation > _requestedAfter)
        {
            _isPending = false;
        }
    }
}
