using BleepStore.Cluster;
using BleepStore.Common;

namespace BleepStore.Admin.Status;

/// <summary>
/// The decision whether another server can safely stop now: every server serves requests and would start again, and all data has its full
/// redundancy. Findings that stopping a server cannot make worse, such as differing settings or a failed backup, do not count.
/// </summary>
/// <param name="Obstacles">What to wait for or fix first.</param>
/// <param name="InterruptsService">True if even the complete store has no server to spare, so waiting would not help.</param>
internal sealed record RestartSafety(string[] Obstacles, bool InterruptsService)
{
    // Two nodes never count as safe to stop, even if they share a database.
    private const int SmallestRedundantCluster = 3;

    public bool IsSafe => Obstacles.Length == 0;

    /// <summary>Decides from the status of the whole store.</summary>
    /// <param name="servers">The number of known servers.</param>
    /// <param name="cluster">Null outside a cluster.</param>
    /// <param name="spareNodes">How many nodes the cluster's quorum and erasure code can lose.</param>
    public static RestartSafety Decide(
        IEnumerable<StatusFinding> findings,
        int servers,
        ClusterStatus? cluster,
        int spareNodes
    )
    {
        string[] obstacles = [.. findings.Where(finding => finding.BlocksRestart).Select(Describe)];
        if (cluster is null)
        {
            return new RestartSafety(obstacles, InterruptsService: servers < 2);
        }

        string[] needed = [.. cluster.Nodes.Where(node => !node.SafeToStop).Select(node => node.Id)];
        if (obstacles.Length > 0 || needed.Length == 0)
        {
            return new RestartSafety(obstacles, InterruptsService: false);
        }

        return spareNodes > 0 && cluster.Nodes.Length >= SmallestRedundantCluster
            ? new RestartSafety(
                [$"The cluster has not confirmed that it can spare {string.Join(", ", needed)}."],
                InterruptsService: false
            )
            : new RestartSafety([], InterruptsService: true);
    }

    private static string Describe(StatusFinding finding) =>
        finding.Servers.Length == 0 ? finding.Message : $"{string.Join(", ", finding.Servers)}: {finding.Message}";
}
