namespace BleepStore.Metadata.Shared;

/// <summary>
/// Decides which server commits next. This affects only performance. Correctness comes from the head, a row that every commit updates with
/// compare-and-swap.
/// </summary>
internal interface ICommitScheduler
{
    /// <summary>
    /// How long to wait for a server that has reserved the next commit. The timeout is needed because an idle server does not release its
    /// reservation.
    /// </summary>
    TimeSpan ReservationTimeout { get; }

    /// <summary>How many commits by other servers to wait for before ignoring reservations. Those servers may not know that this one is waiting.</summary>
    int MaxCommitsToWait { get; }

    /// <summary>Records a newly read head and the latency of the read.</summary>
    void Observe(SharedHead head, TimeSpan readTime);

    /// <summary>Records contention with another server.</summary>
    void OnContention();

    /// <summary>Records that a server let its reservation expire.</summary>
    void OnReservationExpired(long server);

    /// <summary>Returns the ID of the writer to reserve the next commit for, or 0 for no reservation.</summary>
    long ChooseNextWriter(SharedHead next, long self);

    /// <summary>Returns and clears the pending delay that lets other servers commit first, or returns null if there is none.</summary>
    TimeSpan? TakeYieldDelay();
}
