using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Admin.Routes;

/// <summary>
/// The <c>/admin/scrub</c> and <c>/admin/fsck</c> routes. Scrub verifies all object data, and fsck checks metadata and object data for consistency.
/// POST starts a check, GET returns its status, and DELETE stops it. With <c>node</c>, a request goes to another node.
/// </summary>
internal sealed class IntegrityRoutes(IntegrityChecks checks, ScrubOptions options, NodeScrubs nodes) : IAdminRoutes
{
    public const string ScopePath = "/admin/check-scope";
    public const string ScrubRunning = "A scrub is already running.";

    public IEnumerable<AdminRoute> Routes =>
        [
            new("POST", "/admin/scrub", StartScrubAsync),
            new("GET", "/admin/scrub", ViewScrubAsync),
            new("DELETE", "/admin/scrub", StopScrubAsync),
            new("POST", "/admin/fsck", StartFsckAsync),
            new("GET", "/admin/fsck", ViewFsckAsync),
            new("DELETE", "/admin/fsck", StopFsckAsync),
            new("GET", ScopePath, ViewScopeAsync),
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
            ? AdminResponse.Accepted(View(started))
            : AdminResponse.Conflict("An fsck is already running.");
    }

    private ValueTask<AdminResponse> ViewFsckAsync(AdminRequest request, CancellationToken cancellationToken) =>
        request.Query("node") is { } node
            ? nodes.SendToReplicaAsync(node, HttpMethod.Get, cancellationToken)
            : ValueTask.FromResult(AdminResponse.Ok(View(checks.Fsck.Run)));

    private async ValueTask<AdminResponse> StopFsckAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (request.Query("node") is { } node)
        {
            return await nodes.SendToReplicaAsync(node, HttpMethod.Delete, cancellationToken);
        }

        await checks.Fsck.StopAsync();
        return AdminResponse.Ok(View(checks.Fsck.Run));
    }

    private ScrubView ViewScrub() => new(View(checks.Scrub.Run), checks.ScrubbedUpTo?.ToString(), checks.LastScrubbed);

    internal static object View(CheckRun? run) => run is null ? new IdleView("idle") : CheckJson.View(run);

    /// <summary>The scrub status response.</summary>
    /// <param name="Scrub">The current or last run, or an idle state.</param>
    /// <param name="ScrubbedUpTo">The ID of a blob (a stored piece of object data). An interrupted scrub resumes after this blob.</param>
    /// <param name="LastScrubbed">The time of the last completed scrub.</param>
    internal sealed record ScrubView(object Scrub, string? ScrubbedUpTo, DateTimeOffset? LastScrubbed);

    /// <summary>What a check on this server alone does not cover.</summary>
    /// <param name="OtherNodes">The nodes that must scrub their own disks.</param>
    /// <param name="OtherReplicas">The nodes that must verify their own metadata replicas.</param>
    internal sealed record ScopeView(string[] OtherNodes, string[] OtherReplicas, string[] OfflineDisks);

    internal sealed record IdleView(string State);
}
