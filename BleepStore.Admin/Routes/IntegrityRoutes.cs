using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.S3.Authentication.Signatures;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// The <c>/admin/scrub</c> and <c>/admin/fsck</c> routes. Scrub verifies all object data, and fsck checks metadata and object data for consistency.
/// POST starts a check, GET returns its status, and DELETE stops it. With <c>node</c>, a request goes to another node.
/// </summary>
internal sealed class IntegrityRoutes(IntegrityChecks checks, ScrubOptions options, NodeScrubs nodes) : IAdminRoutes
{
    public const string ScrubRunning = "A scrub is already running.";

    private static readonly AdminParameter Node = Text("node", "ID of another node that runs the check.");
    private static readonly AdminParameter Tiers = Flag("tiers", "Also read the data in tiers.");
    private static readonly AdminParameter OmitOffline = Flag(
        NodeScrubs.OmitOffline,
        "Leave offline disks out of the limitation."
    );

    public static readonly AdminRoute<ScrubView> StartScrub = new(
        "POST /admin/scrub",
        "Start or resume a verification of all object data."
    )
    {
        Role = ServerRole.Administrator,
        Query =
        [
            Text("rate", "Bytes to read per second, such as 50MiB, or 0 for no limit."),
            Node,
            Flag("checksums", "Also verify each object's MD5 and S3 checksum."),
            Flag("restart", "Start from the beginning."),
            Tiers,
            OmitOffline,
        ],
        Statuses = [StatusCodes.Status202Accepted],
        RunsReadOnly = true,
    };

    public static readonly AdminRoute<ScrubView> GetScrub = new(
        "GET /admin/scrub",
        "Get the state and findings of the scrub."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Node],
    };

    public static readonly AdminRoute<ScrubView> StopScrub = new("DELETE /admin/scrub", "Stop the scrub.")
    {
        Role = ServerRole.Administrator,
        Query = [Node],
        RunsReadOnly = true,
    };

    public static readonly AdminRoute<RunStatus> StartFsck = new(
        "POST /admin/fsck",
        "Start a comparison of the metadata with the object data."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Node, Tiers, OmitOffline],
        Statuses = [StatusCodes.Status202Accepted],
        RunsReadOnly = true,
        RunsDuringHold = true,
    };

    public static readonly AdminRoute<RunStatus> GetFsck = new(
        "GET /admin/fsck",
        "Get the state and findings of the fsck."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Node],
    };

    public static readonly AdminRoute<RunStatus> StopFsck = new("DELETE /admin/fsck", "Stop the fsck.")
    {
        Role = ServerRole.Administrator,
        Query = [Node],
        RunsReadOnly = true,
        RunsDuringHold = true,
    };

    public static readonly AdminRoute<ScopeView> GetCheckScope = new(
        "GET /admin/check-scope",
        "List what a check on this server alone does not cover."
    )
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(StartScrub, StartScrubAsync),
            new(GetScrub, ViewScrubAsync),
            new(StopScrub, StopScrubAsync),
            new(StartFsck, StartFsckAsync),
            new(GetFsck, ViewFsckAsync),
            new(StopFsck, StopFsckAsync),
            new(GetCheckScope, ViewScopeAsync),
        ];

    private ValueTask<AdminResponse> StartScrubAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var rate = options.TotalRate(checks.ScrubbedDisks);
        if (request.Query("rate") is { } text && !ByteSizes.TryParse(text, out rate))
        {
            return ValueTask.FromResult(
                AdminResponse.BadRequest(
                    "rate must be a number of bytes per second, such as 50MiB, or 0 for unlimited."
                )
            );
        }

        if (request.Query("node") is { } node)
        {
            long? given = request.Query("rate") is null ? null : rate;
            return nodes.SendAsync(node, HttpMethod.Post, request, given, cancellationToken);
        }

        var started = checks.TryStartScrub(
            rate,
            request.Flag("checksums"),
            request.Flag("restart"),
            request.Flag("tiers"),
            omitsOfflineDisks: request.Flag(NodeScrubs.OmitOffline)
        );
        return ValueTask.FromResult(
            started is null ? AdminResponse.Conflict(ScrubRunning) : AdminResponse.Accepted(ViewScrub())
        );
    }

    private ValueTask<AdminResponse> ViewScrubAsync(AdminRequest request, CancellationToken cancellationToken) =>
        request.Query("node") is { } node
            ? nodes.SendAsync(node, HttpMethod.Get, request, rate: null, cancellationToken)
            : ValueTask.FromResult(AdminResponse.Ok(ViewScrub()));

    private async ValueTask<AdminResponse> ViewScopeAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var others = await nodes.ListAsync(cancellationToken);
        var replicas = await nodes.ListReplicasAsync(cancellationToken);
        return AdminResponse.Ok(
            new ScopeView(
                [.. others.Select(peer => peer.Id)],
                [.. replicas.Select(peer => peer.Id)],
                checks.OfflineDisks
            )
        );
    }

    private async ValueTask<AdminResponse> StopScrubAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (request.Query("node") is { } node)
        {
            return await nodes.SendAsync(node, HttpMethod.Delete, request, rate: null, cancellationToken);
        }

        await checks.Scrub.StopAsync();
        return AdminResponse.Ok(ViewScrub());
    }

    private async ValueTask<AdminResponse> StartFsckAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (request.Query("node") is { } node)
        {
            return await nodes.SendToReplicaAsync(node, HttpMethod.Post, cancellationToken);
        }

        return checks.TryStartFsck(request.Flag("tiers"), request.Flag(NodeScrubs.OmitOffline)) is { } started
            ? AdminResponse.Accepted(RunStatus.OfCheck(started))
            : AdminResponse.Conflict("An fsck is already running.");
    }

    private ValueTask<AdminResponse> ViewFsckAsync(AdminRequest request, CancellationToken cancellationToken) =>
        request.Query("node") is { } node
            ? nodes.SendToReplicaAsync(node, HttpMethod.Get, cancellationToken)
            : ValueTask.FromResult(AdminResponse.Ok(RunStatus.OfCheck(checks.Fsck.Run)));

    private async ValueTask<AdminResponse> StopFsckAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (request.Query("node") is { } node)
        {
            return await nodes.SendToReplicaAsync(node, HttpMethod.Delete, cancellationToken);
        }

        await checks.Fsck.StopAsync();
        return AdminResponse.Ok(RunStatus.OfCheck(checks.Fsck.Run));
    }

    private ScrubView ViewScrub() =>
        new(RunStatus.OfCheck(checks.Scrub.Run), checks.ScrubbedUpTo?.ToString(), checks.LastScrubbed);

    /// <summary>The scrub status response.</summary>
    /// <param name="Scrub">The current or last run, or an idle state.</param>
    /// <param name="ScrubbedUpTo">The ID of a blob (a stored piece of object data). An interrupted scrub resumes after this blob.</param>
    /// <param name="LastScrubbed">The time of the last completed scrub.</param>
    internal sealed record ScrubView(RunStatus Scrub, string? ScrubbedUpTo, DateTimeOffset? LastScrubbed);

    /// <summary>What a check on this server alone does not cover.</summary>
    /// <param name="OtherNodes">The nodes that must scrub their own disks.</param>
    /// <param name="OtherReplicas">The nodes that must verify their own metadata replicas.</param>
    internal sealed record ScopeView(string[] OtherNodes, string[] OtherReplicas, string[] OfflineDisks);
}
