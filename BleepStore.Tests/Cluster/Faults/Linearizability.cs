namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Searches for a sequential order of one key's requests that explains every response, and in which no request precedes one that ended before
/// it started. Each state is visited once. The cost is exponential in the number of concurrent writes, which <see cref="KeyGroup"/> limits.
/// </summary>
internal static class Linearizability
{
    private const int ReportedRequests = 30;

    /// <summary>Describes the request that no order explains, or returns null if the history is linearizable.</summary>
    /// <param name="keepsVersions">False to model only the current object.</param>
    public static string? FindViolation(IEnumerable<KeyRequest> history, bool keepsVersions)
    {
        KeyRequest[] requests = [.. history.OrderBy(request => request.Start)];
        var visited = new HashSet<string>(StringComparer.Ordinal);
        var pending = new Stack<State>([Advance(requests, started: 0, open: [], versions: [])]);
        var furthest = pending.Peek();
        while (pending.TryPop(out var state))
        {
            if (state.Deadline == KeyRequest.Never)
            {
                // The remaining writes have unknown outcomes, so they need not take effect.
                return null;
            }

            furthest = state.Deadline > furthest.Deadline ? state : furthest;
            foreach (var next in ListSuccessors(requests, state, keepsVersions).Where(next => visited.Add(next.Key)))
            {
                pending.Push(next);
            }
        }

        var due = requests[furthest.Open.First(index => requests[index].End == furthest.Deadline)];
        var recent = requests.Take(furthest.Started).TakeLast(ReportedRequests);
        return $"No order of the requests explains {due}. The latest requests were:\n{string.Join('\n', recent)}";
    }

    /// <summary>Lists the states after one more request, with the most likely one last.</summary>
    private static List<State> ListSuccessors(KeyRequest[] requests, State state, bool keepsVersions)
    {
        var successors = new List<State>();
        foreach (var index in state.Open.OrderByDescending(index => requests[index].End))
        {
            if (requests[index].Apply(state.Versions) is not { } versions)
            {
                continue;
            }

            var kept = keepsVersions ? versions : [.. versions.Take(1)];
            var next = Advance(requests, state.Started, [.. state.Open.Where(other => other != index)], kept);
            if (requests[index] is KeyRequest.Observation)
            {
                // It changes nothing, so no order is lost by taking it first.
                return [next];
            }

            successors.Add(next);
        }

        return successors;
    }

    /// <summary>Opens the requests that start before any open request ends.</summary>
    private static State Advance(KeyRequest[] requests, int started, List<int> open, KeyVersion[] versions)
    {
        var deadline = open.Select(index => requests[index].End).Append(KeyRequest.Never).Min();
        while (started < requests.Length && requests[started].Start <= deadline)
        {
            deadline = Math.Min(deadline, requests[started].End);
            open.Add(started++);
        }

        return new State(started, open, versions, deadline);
    }

    /// <summary>A partial order, which holds the first <paramref name="Started"/> requests except the <paramref name="Open"/> ones.</summary>
    /// <param name="Deadline">The earliest end of an open request.</param>
    private sealed record State(int Started, List<int> Open, KeyVersion[] Versions, long Deadline)
    {
        public string Key =>
            $"{Started}/{string.Join(',', Open)}/{string.Join(',', Versions.Select(version => version.Number))}";
    }
}
