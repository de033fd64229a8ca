using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Determines the cluster's time: the latest time that the clocks of a majority of the voting nodes have reached. A node checks its own
/// clock against this time before it deletes data by age.
/// </summary>
/// <remarks>
/// There is one exception. Suppose that this node's own clock decides the cluster's time, and that too few other clocks agree with it. This
/// node's clock may then be slow, so the result is the time of the clock that is furthest ahead. Otherwise, a retention or expiration period
/// could be recorded as starting too early. A fast peer cannot shorten a period, because the period must also have ended by this node's clock.
/// </remarks>
internal static class QuorumTime
{
    private static readonly TimeSpan Agreement = TimeSpan.FromSeconds(3);

    /// <summary>Combines the peers' times with this node's time.</summary>
    /// <param name="peerTimes">One pending request for each other voter. A request's result is null if that voter is unreachable.</param>
    /// <exception cref="RowStoreException">Too few nodes responded.</exception>
    public static async ValueTask<DateTimeOffset> ReadAsync(IReadOnlyList<Task<DateTimeOffset?>> peerTimes, TimeProvider time)
    {
        var (majority, started) = (((peerTimes.Count + 1) / 2) + 1, time.GetTimestamp());
        var own = time.GetUtcNow();

        // Each entry is a node's time when the requests started, latest first.
        List<DateTimeOffset> times = [own];
        await foreach (var response in Task.WhenEach(peerTimes))
        {
            if (await response is { } peerTime)
            {
                times.Add(peerTime - time.GetElapsedTime(started));
                times.Sort(static (left, right) => right.CompareTo(left));
            }

            if (times.Count >= majority && times[0] - times[majority - 1] <= Agreement)
            {
                // A majority agrees, so do not wait for the remaining nodes, one of which may hang.
                break;
            }
        }

        if (times.Count < majority)
        {
            throw new RowStoreException(RowStoreFault.Unavailable, "Cannot verify this node's clock, because a majority of the nodes is not reachable.");
        }

        var reached = times[majority - 1];
        var mayBeSlow = (reached - own).Duration() <= Agreement && times.Count(other => other - own <= Agreement) < majority;
        return (mayBeSlow ? times[0] : reached) + time.GetElapsedTime(started);
    }
}
