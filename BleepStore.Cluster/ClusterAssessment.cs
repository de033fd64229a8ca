using System.Collections.Immutable;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Cluster;

/// <summary>
/// Uses the nodes' health reports to decide whether the cluster is degraded and which nodes can be stopped. A node without a report counts
/// as failed.
/// </summary>
internal static class ClusterAssessment
{
    // These health checks cover the disk pool that all nodes share, so they fail on all nodes at the same time. To avoid duplicates, they
    // are omitted from each node's problems whenever the pool reports problems itself.
    private static readonly string[] PoolChecks = ["disks:", "lost_blobs:"];

    /// <summary>Adds the problems, warnings and safe-to-stop flags to a status.</summary>
    /// <param name="pool">The status of the disk pool, or null if a cloud provider stores the object data.</param>
    /// <param name="outsiders">The IDs of nodes that are running or rejoining, but are missing from the member list.</param>
    public static ClusterStatus Assess(ClusterStatus status, PoolStatus? pool, params string[] outsiders)
    {
        var hasQuorum = status.Nodes.Any(node => node.Health?.MetadataLag is not null);
        var outage = status.UsesDatabase
            ? "No node can reach the metadata database."
            : "The cluster has no quorum. Start the unreachable nodes.";
        List<StatusFinding> problems = hasQuorum ? [] : [StatusKinds.QuorumLost.Create(outage)];
        problems.AddRange(outsiders.Select(DescribeOutsider));
        var hasPoolProblems = pool is { Findings.IsEmpty: false };
        var messages = problems.ConvertAll(problem => problem.Message);
        foreach (var node in status.Nodes)
        {
            StatusFinding[] state = FindProblem(status, node) is { } problem ? [problem.On(NameOf(node))] : [];
            var checks = ListFailedChecks(node, hasPoolProblems);
            messages.AddRange([
                .. state.Select(finding => finding.Message),
                .. checks.Select(check => $"Node {node.Id}: {check}"),
            ]);
            problems.AddRange(state);
        }

        var warnings = ListWarnings(status, pool);
        return status with
        {
            HasQuorum = hasQuorum,
            Findings = [.. problems, .. warnings],
            Problems = [.. messages, .. FindProblems(pool)],
            Warnings = [.. warnings.Select(warning => warning.Message)],
            UnderReplicatedBlobs = pool?.UnderReplicated.Blobs,
            UnderReplicatedBytes = pool?.UnderReplicated.Bytes,
            Nodes =
            [
                .. status.Nodes.Select(node =>
                    node with
                    {
                        SafeToStop =
                            hasQuorum
                            && outsiders.Length == 0
                            && IsSafeToStop(status, node)
                            && IsDispensable(pool, node),
                    }
                ),
            ],
        };
    }

    /// <summary>Returns a warning for each node that would be unable to find its peers if it lost its disks.</summary>
    public static ImmutableArray<string> FindRejoinWarnings(ClusterStatus status) =>
        [.. ListRejoinRisks(status).Select(risk => risk.Message)];

    private static IEnumerable<StatusFinding> ListRejoinRisks(ClusterStatus status) =>
        status
            .Nodes.Where(node => node.Health is { CanRejoin: false })
            .Select(NameOf)
            .Select(node =>
                StatusKinds
                    .NodeCannotRejoin.Create(status.UsesDatabase ? FounderWarning(node) : NoPeerWarning(node))
                    .On(node)
            );

    private static List<StatusFinding> ListWarnings(ClusterStatus status, PoolStatus? pool)
    {
        List<StatusFinding> warnings =
        [
            .. status.Nodes.Length == 1 ? [] : ListRejoinRisks(status),
            .. FindDrainWarnings(status, pool),
        ];
        if (pool?.HeldCodeNote is { } note)
        {
            warnings.Add(StatusKinds.CodeHeld.Create(note));
        }

        if (status.EtcdWarning is { } warning)
        {
            warnings.Add(StatusKinds.EtcdUnsafe.Create(warning));
        }

        return warnings;
    }

    private static string NameOf(ClusterNodeStatus node) => node.Id.Length > 0 ? node.Id : node.Addr;

    private static StatusFinding DescribeOutsider(string node) =>
        StatusKinds
            .NodeNotMember.Create(
                $"Node {node} is not a member. If it does not rejoin within a minute, run 'bleepstore cluster add' on a member."
            )
            .On(node);

    // An interrupted removal leaves a member that looks healthy but adds no redundancy.
    private static IEnumerable<StatusFinding> FindDrainWarnings(ClusterStatus status, PoolStatus? pool) =>
        (pool?.Disks ?? [])
            .GroupBy(disk => disk.Status.Node, StringComparer.Ordinal)
            .Where(disks =>
                status.Nodes.Any(node => node.Id == disks.Key)
                && disks.All(disk => disk.State is DiskState.Draining or DiskState.Drained)
            )
            .Select(disks =>
                StatusKinds
                    .NodeDrained.Create(
                        $"Node {disks.Key} receives no object data, because all its disks are draining or drained. "
                            + $"Run 'bleepstore cluster remove {disks.Key}', or keep it with 'bleepstore disk drain DISK --cancel'.",
                        disks.Key
                    )
                    .On(disks.Key)
            );

    private static string FounderWarning(string node) =>
        $"The cluster.peers of node {node} lists only that node, which allows it to create a new store in an empty database. "
        + "Add the other nodes to the list and restart it.";

    private static string NoPeerWarning(string node) =>
        $"The configuration of node {node} names no other node. If {node} loses its disks, it may be unable to find the cluster. "
        + "Add the other nodes to its cluster.peers and restart it.";

    // After the set of disks changes, the pool checks where the shards (replicas or erasure-coded pieces) of every blob are stored. Until
    // that check finishes, the count of under-replicated blobs may be too low, so the check itself is reported as a problem.
    private static ImmutableArray<string> FindProblems(PoolStatus? pool) =>
        pool is { IsSurveying: true, Problems.IsEmpty: true }
            ? ["The cluster is checking the placement of all objects after a change of its disks."]
            : pool?.Problems ?? [];

    private static bool IsDispensable(PoolStatus? pool, ClusterNodeStatus node) =>
        pool is null || node.State == "expected" || pool.Nodes.GetValueOrDefault(node.Id).IsDispensable;

    private static StatusFinding? FindProblem(ClusterStatus status, ClusterNodeStatus node) =>
        node switch
        {
            { State: "expected" } => StatusKinds.NodeUnreachable.Create(
                $"Node {node.Addr} was added but has not started."
            ),
            { State: "unreachable" } => StatusKinds.NodeUnreachable.Create($"Node {node.Id} is unreachable."),
            { State: "learner" } => StatusKinds.NodeNotReady.Create(
                $"Node {node.Id} is copying metadata and does not count toward the quorum yet."
            ),
            { Health: null } => StatusKinds.NodeUnreachable.Create(
                $"Node {node.Id} did not report its health. It is starting or unresponsive."
            ),
            { Health.Problems.IsEmpty: false } => null,
            { Health: { IsReady: false } or { MetadataLag: null } } => StatusKinds.NodeNotReady.Create(
                $"Node {node.Id} is not ready."
            ),
            _ when MayLackReplicas(status, node) => StatusKinds.RedundancyUnverified.Create(
                $"Node {node.Id} has not confirmed that it has all its replicas."
            ),
            _ => null,
        };

    private static string[] ListFailedChecks(ClusterNodeStatus node, bool hasPoolProblems) =>
        [
            .. (node.Health?.Problems ?? []).Where(check =>
                !hasPoolProblems || !Array.Exists(PoolChecks, name => check.StartsWith(name, StringComparison.Ordinal))
            ),
        ];

    // A node that lacks some of its replicas may need to copy them from the node being stopped. Stopping a node is therefore safe only if
    // every other node has all of its replicas, even in a large cluster.
    private static bool IsSafeToStop(ClusterStatus status, ClusterNodeStatus node)
    {
        var others = status.Nodes.Where(other => other.Addr != node.Addr && other.State != "expected").ToList();
        var voters = status.Nodes.Count(other => other.State is not ("expected" or "learner"));
        return others.Count > voters / 2
            && others.TrueForAll(other =>
                other
                    is {
                        State: "leader" or "follower" or ClusterNodeStatus.Member,
                        Health: { IsReady: true, MetadataLag: not null }
                    }
                && !MayLackReplicas(status, other)
            );
    }

    private static bool MayLackReplicas(ClusterStatus status, ClusterNodeStatus node) =>
        node.Health?.Replicas is { IsRepairing: true }
        || status.Nodes.Any(other => other.Health?.Replicas?.PeersBehind.Contains(node.Id) == true);
}
