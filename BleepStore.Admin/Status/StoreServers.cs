using BleepStore.Admin.Live;
using BleepStore.Admin.Observability.Health;
using BleepStore.Cluster;
using BleepStore.Cluster.Monitoring;
using BleepStore.Configuration;
using BleepStore.Provisioning.Restart;
using BleepStore.Provisioning.Store;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Status;

/// <summary>Lists the servers of the store with their own findings, whichever way this kind of store shares them.</summary>
internal sealed class StoreServers(
    OpenedStore store,
    BleepStoreOptions options,
    ServerFindings findings,
    TraceAddress? address = null,
    ReportExchange? exchange = null,
    RestartMonitor? restart = null,
    ClusterMonitor? monitor = null
)
{
    public string OwnName =>
        address is null ? store.Cluster?.Id ?? Environment.MachineName : TraceAddress.NameOf(address.Own);

    /// <summary>Brings the findings of <see cref="DescribeSelf"/> up to date.</summary>
    public Task RefreshSelfAsync(CancellationToken cancellationToken) => findings.RefreshAsync(cancellationToken);

    public KnownServer DescribeSelf(HealthReport probes) => KnownServer.Of(OwnName, findings.Describe(probes));

    /// <summary>Lists the other servers.</summary>
    /// <param name="cluster">Null outside a cluster, or if its status could not be read.</param>
    /// <param name="verifies">True to have stateless servers check themselves again first.</param>
    public async Task<KnownServer[]> ListPeersAsync(
        ClusterStatus? cluster,
        bool verifies,
        CancellationToken cancellationToken
    )
    {
        if (exchange is not null)
        {
            return await exchange.ListPeersAsync(verifies, cancellationToken);
        }

        return [.. cluster?.Nodes.Where(node => node.Id != OwnName).Select(KnownServer.Of) ?? []];
    }

    /// <summary>Runs a new restart check here and on each reachable cluster node, so that their findings reflect the files as they are now.</summary>
    public async Task RehearseAsync(CancellationToken cancellationToken)
    {
        if (restart is not null && options.Observability.RestartCheck)
        {
            await Task.WhenAll(restart.CheckAsync(cancellationToken), RehearsePeersAsync(cancellationToken));
        }
    }

    private async Task RehearsePeersAsync(CancellationToken cancellationToken)
    {
        if (store.Cluster is not { } cluster)
        {
            return;
        }

        // A node that has only missed the last poll would otherwise be shown with the verdict of an earlier check.
        var status = monitor?.Latest;
        if (monitor is not null && status?.Nodes.Any(node => !node.IsReachable) == true)
        {
            status = await monitor.RefreshAsync(cancellationToken);
        }

        var down = (status?.Nodes ?? []).Where(node => !node.IsReachable).Select(node => node.Id).ToList();
        var peers = await cluster.ListPeersAsync(cancellationToken);
        await Task.WhenAll(peers.ExceptBy(down, peer => peer.Id, StringComparer.Ordinal).Select(RehearseOneAsync));

        async Task RehearseOneAsync(ClusterPeer peer)
        {
            try
            {
                _ = await cluster.Health.RunRestartCheckAsync(peer, 2 * RestartMonitor.TimeLimit, cancellationToken);
            }
            catch (Exception e) when (e is HttpRequestException or IOException)
            {
                // The cluster status, which is read next, reports a node that does not respond.
            }
        }
    }
}
