namespace BleepStore.Cluster.Coordination;

/// <summary>
/// Decides which polls of the local etcd member advance the <see cref="Generation"/>, which costs a synced write on every node. A resting
/// node advances it once per tick, because a rollback can then lose only heartbeats. Not thread-safe.
/// </summary>
internal sealed class GenerationSchedule(RestState rest, TimeProvider time)
{
    private ulong? _term;
    private long _advancedAt;

    /// <summary>Records a poll, and returns true if the generation must advance now.</summary>
    /// <param name="term">The member's Raft term, or null if it sees no leader.</param>
    public bool NextPoll(ulong? term)
    {
        // The member may have voted, and must not forget that.
        if (term is null || term != _term)
        {
            _term = term;
            rest.Wake();
        }

        if (term is null || (rest.IsResting && time.GetElapsedTime(_advancedAt) < RestState.TickInterval))
        {
            return false;
        }

        _advancedAt = time.GetTimestamp();
        return true;
    }
}
