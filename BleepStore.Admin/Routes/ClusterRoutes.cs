using System.Collections.Immutable;
using BleepStore.Admin.Disks;
using BleepStore.Cluster;
using BleepStore.Cluster.Monitoring;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Cluster status and membership routes under <c>/admin/cluster</c>.</summary>
internal sealed class ClusterRoutes(OpenedStore store, ClusterMonitor? monitor = null) : IAdminRoutes
{
    private static readonly AdminParameter Force = Flag(
        "force",
        "Do not wait until the other nodes hold all object data."
    );

    public static readonly AdminRoute<ClusterStatus> GetClusterStatus = new(
        "GET /admin/cluster/status",
        "Get the leader, the problems and each node's health."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<ImmutableArray<ClusterNodeStatus>> ListNodes = new(
        "GET /admin/cluster/nodes",
        "List the nodes."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<AddNodeRequest, AddedNode> AddNode = new(
        "POST /admin/cluster/nodes",
        "Add a node."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["addr"],
        Statuses = [StatusCodes.Status201Created],
    };

    public static readonly AdminRoute<ClusterRemoval> RemoveNode = new(
        "DELETE /admin/cluster/nodes/{node}",
        "Remove a node. Repeat the request until it returns 200."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Force, Flag("replace", "Keep the erasure code for a new node that is added next.")],
        Statuses = [StatusCodes.Status200OK, StatusCodes.Status202Accepted],
    };

    public static readonly AdminRoute<PlanResponse> PlanNodeRemoval = new(
        "GET /admin/cluster/nodes/{node}/removal-plan",
        "Get the plan for removing a node."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Force, Flag("replace", "Assume that a failed node is replaced.")],
    };

    public static readonly AdminRoute<RaftStats> GetRaftStats = new(
        "GET /admin/cluster/raft/stats",
        "Get this node's Raft state, term and indexes."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<ClusterSnapshot> TakeRaftSnapshot = new(
        "POST /admin/cluster/raft/snapshot",
        "Write this node's metadata to a SQLite file."
    );

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetClusterStatus, (_, token) =>
                WithClusterAsync(async _ => AdminResponse.Ok(await monitor!.RefreshAsync(token)))
            ),
            new(ListNodes, (_, token) =>
                WithClusterAsync(async cluster => AdminResponse.Ok((await cluster.GetStatusAsync(token)).Nodes))
            ),
            new(AddNode, AddAsync),
            new(RemoveNode, RemoveAsync),
            new(PlanNodeRemoval, PlanRemovalAsync),
            new(GetRaftStats, (_, token) =>
                WithRaftAsync((_, status) => Task.FromResult(AdminResponse.Ok(StatsOf(status))), token)
            ),
            new(TakeRaftSnapshot, (_, token) =>
                WithRaftAsync(
                    async (raft, status) => AdminResponse.Ok(await raft.TakeSnapshotAsync(status, token)),
                    token
                )
            ),
        ];

    private static RaftStats StatsOf(ClusterStatus status)
    {
        var self = status.Nodes.FirstOrDefault(node => node.Id == status.NodeId);
        return new RaftStats(
            self?.State ?? "unreachable",
            status.Term,
            status.CommitIndex,
            self?.AppliedIndex ?? 0,
            status.LeaderId,
            status.Nodes.Length - 1
        );
    }

    private ValueTask<AdminResponse> AddAsync(AdminRequest request, CancellationToken cancellationToken) =>
        WithClusterAsync(async cluster =>
        {
            var body = await request.ReadJsonAsync<AddNodeRequest>(cancellationToken);
            if (
                !ClusterOptions.TryParse(body.Addr, out var host, out var port)
                || Uri.CheckHostName(host) == UriHostNameType.Unknown
            )
            {
                return AdminResponse.BadRequest("addr must be an address and a port, such as 10.0.0.4:9100.");
            }

            var warnings = ClusterAssessment.FindRejoinWarnings(await cluster.GetStatusAsync(cancellationToken));
            await cluster.AddAsync(host, port, cancellationToken);
            return AdminResponse.Created(
                new AddedNode(new ClusterPeer("", host, port).Addr, "expected", [.. warnings])
            );
        });

    private ValueTask<AdminResponse> RemoveAsync(AdminRequest request, CancellationToken cancellationToken) =>
        WithClusterAsync(async cluster =>
        {
            var removal = await cluster.RemoveAsync(
                request.Argument,
                isForced: request.Query("force") == "true",
                isReplaced: request.Query("replace") == "true",
                cancellationToken
            );
            return removal.WaitingFor.IsEmpty ? AdminResponse.Ok(removal) : AdminResponse.Accepted(removal);
        });

    private ValueTask<AdminResponse> PlanRemovalAsync(AdminRequest request, CancellationToken cancellationToken) =>
        WithClusterAsync(async cluster =>
        {
            var plan = await cluster.PlanRemovalAsync(
                request.Argument,
                isForced: request.Query("force") == "true",
                isReplaced: request.Query("replace") == "true",
                cancellationToken
            );
            return AdminResponse.Ok(new PlanResponse(plan is null ? null : PlanView.Of(plan, isCluster: true)));
        });

    private ValueTask<AdminResponse> WithRaftAsync(
        Func<RaftCoordinator, ClusterStatus, Task<AdminResponse>> handler,
        CancellationToken cancellationToken
    ) =>
        WithClusterAsync(async cluster =>
            cluster.Raft is { } raft
                ? await handler(raft, await cluster.GetStatusAsync(cancellationToken))
                : AdminResponse.NotFound("This cluster does not use Raft. Its metadata is stored in PostgreSQL.")
        );

    private async ValueTask<AdminResponse> WithClusterAsync(Func<ClusterNode, Task<AdminResponse>> handler)
    {
        try
        {
            return store.Cluster is { } cluster
                ? await handler(cluster)
                : AdminResponse.NotFound("This server is not part of a cluster.");
        }
        catch (ClusterChangeException e)
        {
            return AdminResponse.Conflict(e.Message);
        }
    }

    /// <summary>A request to add a node.</summary>
    internal sealed record AddNodeRequest(string Addr);

    /// <summary>A node that has been added but not yet started.</summary>
    internal sealed record AddedNode(string Addr, string State, string[] Warnings);

    /// <summary>This node's Raft statistics.</summary>
    internal sealed record RaftStats(
        string State,
        ulong Term,
        ulong CommitIndex,
        ulong AppliedIndex,
        string? LeaderId,
        int NumPeers
    );
}
