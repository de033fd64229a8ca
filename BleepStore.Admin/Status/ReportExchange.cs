using System.Collections.Immutable;
using BleepStore.Admin.Live;
using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Status;

/// <summary>
/// Shares findings between stateless servers through their heartbeats, because such servers need not reach each other. A server without
/// peers sends nothing. Cluster nodes use their peer ports instead, which also work without a quorum.
/// </summary>
/// <param name="describe">Creates this server's report from the latest health checks.</param>
internal sealed class ReportExchange(
    Func<HealthReport?, ServerReport> describe,
    Func<HealthMonitor> getHealth,
    IMetadataStore metadata,
    TraceAddress address,
    TimeProvider time
) : IHeartbeatPart
{
    /// <summary>More than two heartbeat intervals of every engine.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(15);

    // A probe of cloud storage is billed.
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(30);

    private readonly PeerSilence _silence = new(SilenceLimit, time);
    private volatile Dictionary<uint, Liveness> _peers = [];
    private long? _probedAt;

    private enum Liveness
    {
        Running,
        Unconfirmed,
        Silent,
    }

    public ServerRecord AddTo(ServerRecord heartbeat)
    {
        _silence.Begin();
        return _peers.Count == 0 ? heartbeat : heartbeat with { Report = describe(getHealth().Latest).ToJson() };
    }

    public void Observe(ServerRecord own, ImmutableArray<ServerRecord> peers)
    {
        _silence.Observe(peers, usualGap: own.Lease);
        _peers = peers.ToDictionary(peer => peer.Boot, Assess);
        var isDue = _probedAt is not { } at || time.GetElapsedTime(at) >= ProbeInterval;
        if (!peers.IsEmpty && (isDue || getHealth().Latest?.Status == HealthStatus.Unhealthy))
        {
            // Nothing else runs the checks of a server that no load balancer probes. A later heartbeat carries the result.
            _probedAt = time.GetTimestamp();
            _ = Task.Run(() => getHealth().CheckAsync(CancellationToken.None), CancellationToken.None);
        }
    }

    /// <summary>Reads the latest heartbeats of the other servers.</summary>
    public async Task<KnownServer[]> ListPeersAsync(CancellationToken cancellationToken)
    {
        var own = address.Own;
        var (_, servers) = await metadata.ListServersAsync(cancellationToken);
        return [.. servers.Where(server => server.Boot != own.Boot && !IsPredecessor(server, own)).Select(Describe)];
    }

    // A killed process stays listed until its eviction. It cannot be running if this one has its address.
    private static bool IsPredecessor(ServerRecord server, ServerRecord own) =>
        server.Boot < own.Boot
        && server.Name == own.Name
        && server.TraceUrl is { Length: > 0 } url
        && url == own.TraceUrl;

    // The first observation also finds the records of dead servers, so only a later change proves that a server runs.
    private Liveness Assess(ServerRecord peer)
    {
        if (_silence.Of(peer) >= SilenceLimit)
        {
            return Liveness.Silent;
        }

        return _silence.WasHeardAfter(peer, round: 1) ? Liveness.Running : Liveness.Unconfirmed;
    }

    private KnownServer Describe(ServerRecord server)
    {
        var name = TraceAddress.NameOf(server);
        var liveness = _peers.GetValueOrDefault(server.Boot, Liveness.Running);
        if (liveness == Liveness.Silent)
        {
            return KnownServer.Without(
                name,
                StatusKinds.ServerUnresponsive,
                "The server has stopped sending heartbeats, so its state is unknown."
            );
        }

        // A server states no lease before its first heartbeat, and no address until it listens.
        if (liveness == Liveness.Unconfirmed || server.Lease == TimeSpan.Zero || server.TraceUrl is "")
        {
            return KnownServer.Without(
                name,
                StatusKinds.ServerUnconfirmed,
                "The server has not been seen running yet, so its state is unknown."
            );
        }

        return ServerReport.Parse(server.Report) is { } report
            ? KnownServer.Of(name, report)
            : KnownServer.Without(
                name,
                StatusKinds.ServerUnknown,
                "The server's findings are unknown, because it runs release 0.4.0 or earlier, or has not noticed this server yet."
            );
    }
}
