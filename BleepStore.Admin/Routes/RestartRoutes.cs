using System.Text.Json;
using BleepStore.Cluster;
using BleepStore.Configuration;
using BleepStore.Provisioning.Restart;
using BleepStore.Provisioning.Store;

namespace BleepStore.Admin.Routes;

/// <summary>The response of <c>/admin/restart-check</c>.</summary>
internal sealed record RestartView(ServerRestartView[] Servers);

/// <summary>A <see cref="RestartReport"/> in the admin API.</summary>
/// <param name="Node">Null outside a cluster.</param>
internal sealed record ServerRestartView(string? Node, string Result, RestartFailure[] Failures, string[] Warnings)
{
    /// <inheritdoc cref="RestartReport.PendingSettings"/>
    public string[] PendingSettings { get; init; } = [];

    /// <inheritdoc cref="RestartReport.Effects"/>
    public string[] Effects { get; init; } = [];

    /// <inheritdoc cref="RestartReport.Files"/>
    public FileVersion[] Files { get; init; } = [];
}

/// <summary>The route that runs the restart check on this server, or on every node of its cluster. It changes nothing, so it is a GET.</summary>
internal sealed class RestartRoutes(OpenedStore store, RestartMonitor? monitor = null) : IAdminRoutes
{
    public static readonly AdminRoute<RestartView> CheckRestart = new(
        "GET /admin/restart-check",
        "Check whether a restart would succeed."
    );

    public IEnumerable<BoundRoute> Routes =>
        [new(CheckRestart, async (_, token) => AdminResponse.Ok(new RestartView(await CheckAllAsync(token))))];

    private static ServerRestartView ViewOf(string? node, RestartReport report) =>
        new(node, report.Result, report.Failures, report.Warnings)
        {
            PendingSettings = report.PendingSettings,
            Effects = report.Effects,
            Files = report.Files,
        };

    private static async Task<RestartReport> CheckPeerAsync(
        ClusterNode cluster,
        ClusterPeer peer,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (
                await cluster.Health.RunRestartCheckAsync(peer, 2 * RestartMonitor.TimeLimit, cancellationToken) is
                { } json
            )
            {
                return RestartReport.Parse(json);
            }

            return RestartReport.Without(RestartReport.Unreachable, "The node is still starting.");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException)
        {
            return RestartReport.Without(RestartReport.Unreachable, e.Message);
        }
    }

    private async Task<ServerRestartView[]> CheckAllAsync(CancellationToken cancellationToken)
    {
        if (store.Cluster is not { } cluster)
        {
            return [ViewOf(node: null, await CheckSelfAsync(cancellationToken))];
        }

        var own = CheckSelfAsync(cancellationToken);
        var peers = await cluster.ListPeersAsync(cancellationToken);
        var others = await Task.WhenAll(
            peers.Select(async peer => ViewOf(peer.Id, await CheckPeerAsync(cluster, peer, cancellationToken)))
        );
        return [.. others.Append(ViewOf(cluster.Id, await own)).OrderBy(view => view.Node, StringComparer.Ordinal)];
    }

    private async Task<RestartReport> CheckSelfAsync(CancellationToken cancellationToken) =>
        monitor is null
            ? RestartReport.Without(
                RestartReport.Unverified,
                "The server cannot read its configuration again, because it came from a pipe or a host program."
            )
            : await monitor.CheckAsync(cancellationToken);
}
