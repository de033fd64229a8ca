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
/// <remarks>
/// To get current reports, a server raises the <see cref="ServerReport.Round"/> of its own. Each server that sees a higher round checks itself
/// again, one check at a time, and then reports that round too.
/// </remarks>
/// <param name="describe">Creates this server's report from the latest health checks.</param>
/// <param name="rehearse">Runs this server's restart check.</param>
/// <param name="sendNow">Sends the next heartbeat at once.</param>
internal sealed class ReportExchange(
    Func<HealthReport?, ServerReport> describe,
    Func<HealthMonitor> getHealth,
    Func<Task> rehearse,
    Action sendNow,
    IMetadataStore metadata,
    TraceAddress address,
    TimeProvider time
) : IHeartbeatPart
{
    /// <summary>More than two heartbeat intervals of every engine.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(15);

    // A probe of cloud storage is billed.
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    private readonly Lock _lock = new();
    private readonly PeerSilence _silence = new(SilenceLimit, time);
    private volatile Dictionary<uint, Liveness> _peers = [];
    private long? _probedAt;
    private long _round;
    private Task _answering = Task.CompletedTask;

    private enum Liveness
    {
        Running,
        Unconfirmed,
        Silent,
    }

    /// <summary>Returns true if a later server has the address of this one. A killed process stays listed until its eviction.</summary>
    public static bool IsReplaced(ServerRecord server, IEnumerable<ServerRecord> servers) =>
        server.TraceUrl is { Length: > 0 } url
        && servers.Any(later => later.Boot > server.Boot && later.Name == server.Name && later.TraceUrl == url);

    public ServerRecord AddTo(ServerRecord heartbeat)
    {
        _silence.Begin();
        if (_peers.Count == 0)
        {
            return heartbeat;
        }

        // Read first, so that the report is at least as new as its round.
        var round = Interlocked.Read(ref _round);
        var report = describe(getHealth().Latest) with { Round = round };
        return heartbeat with { Report = report.ToJson() };
    }

    public void Observe(ServerRecord own, ImmutableArray<ServerRecord> peers)
    {
        _silence.Observe(peers, usualGap: own.Lease);
        _peers = peers.ToDictionary(peer => peer.Boot, Assess);
        var round = FindHighestRound(peers);
        if (round > Interlocked.Read(ref _round) && _answering.IsCompleted && !IsStarting(own))
        {
            _answering = Task.Run(() => AnswerAsync(round), CancellationToken.None);
        }

        var isDue = _probedAt is not { } at || time.GetElapsedTime(at) >= ProbeInterval;
        if (!peers.IsEmpty && (isDue || getHealth().Latest?.Status == HealthStatus.Unhealthy))
        {
            // Nothing else runs the checks of a server that no load balancer probes. A later heartbeat carries the result.
            _probedAt = time.GetTimestamp();
            _ = Task.Run(() => getHealth().CheckAsync(CancellationToken.None), CancellationToken.None);
        }
    }

    /// <summary>Reads the heartbeats of the other servers.</summary>
    /// <param name="verifies">True to wait until each server has checked itself again, for at most <see cref="SilenceLimit"/>.</param>
    public async Task<KnownServer[]> ListPeersAsync(bool verifies, CancellationToken cancellationToken)
    {
        var (_, servers) = await metadata.ListServersAsync(cancellationToken);
        var peers = SelectPeers(servers);

        // A read-only server is not listed, so it has no way to ask.
        if (verifies && peers.Length > 0 && servers.Any(server => server.Boot == address.Own.Boot))
        {
            return await AskAsync(peers, cancellationToken);
        }

        return Array.ConvertAll(peers, peer => Describe(peer, LivenessOf(peer)));
    }

    // A server states no lease before its first heartbeat, and no address until it listens.
    private static bool IsStarting(ServerRecord server) => server.Lease == TimeSpan.Zero || server.TraceUrl is "";

    private static long FindHighestRound(IEnumerable<ServerRecord> servers) =>
        servers.Max(server => ServerReport.Parse(server.Report)?.Round) ?? 0;

    private static KnownServer Describe(ServerRecord server, Liveness liveness)
    {
        var name = TraceAddress.NameOf(server);
        if (liveness == Liveness.Silent)
        {
            return KnownServer.Without(
                name,
                StatusKinds.ServerUnresponsive,
                "The server has stopped sending heartbeats, so its state is unknown."
            );
        }

        if (liveness == Liveness.Unconfirmed || IsStarting(server))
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
                "The server's findings are unknown, because it has not noticed this server yet."
            );
    }

    private ServerRecord[] SelectPeers(ImmutableArray<ServerRecord> servers)
    {
        var own = address.Own;
        return [.. servers.Where(server => server.Boot != own.Boot && !IsReplaced(server, servers.Append(own)))];
    }

    private async Task<KnownServer[]> AskAsync(ServerRecord[] peers, CancellationToken cancellationToken)
    {
        var beats = peers
            .Where(peer => !IsStarting(peer) && LivenessOf(peer) != Liveness.Silent)
            .ToDictionary(peer => peer.Boot, peer => peer.Beat);
        var round = Math.Max(FindHighestRound(peers), Interlocked.Read(ref _round)) + 1;
        Announce(round);
        var started = time.GetTimestamp();
        while (Array.Exists(peers, IsAwaited) && time.GetElapsedTime(started) < SilenceLimit)
        {
            await Task.Delay(PollInterval, time, cancellationToken);
            peers = SelectPeers((await metadata.ListServersAsync(cancellationToken)).Servers);
        }

        return Array.ConvertAll(peers, Conclude);

        // One heartbeat may have been under way before the request.
        bool IsBeating(ServerRecord peer) => peer.Beat > beats[peer.Boot] + 1;

        bool HasAnswered(ServerRecord peer) =>
            ServerReport.Parse(peer.Report) is { } report ? report.Round >= round : IsBeating(peer);

        bool IsAwaited(ServerRecord peer) => beats.ContainsKey(peer.Boot) && !HasAnswered(peer);

        KnownServer Conclude(ServerRecord peer)
        {
            if (IsAwaited(peer))
            {
                return Describe(peer, IsBeating(peer) ? Liveness.Running : Liveness.Silent).WithoutPassedRestart();
            }

            return Describe(peer, beats.ContainsKey(peer.Boot) ? Liveness.Running : LivenessOf(peer));
        }
    }

    private async Task AnswerAsync(long round)
    {
        try
        {
            // During an outage, the restart check would only repeat it, and its failure would outlast it.
            if (await getHealth().CanServeAsync(CancellationToken.None))
            {
                await rehearse();
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The server is stopping.
            return;
        }

        Announce(round);
    }

    private void Announce(long round)
    {
        lock (_lock)
        {
            Interlocked.Exchange(ref _round, Math.Max(_round, round));
        }

        sendNow();
    }

    private Liveness LivenessOf(ServerRecord peer) => _peers.GetValueOrDefault(peer.Boot, Liveness.Running);

    // The first observation also finds the records of dead servers, so only a later change proves that a server runs.
    private Liveness Assess(ServerRecord peer)
    {
        if (_silence.Of(peer) >= SilenceLimit)
        {
            return Liveness.Silent;
        }

        return _silence.WasHeardAfter(peer, round: 1) ? Liveness.Running : Liveness.Unconfirmed;
    }
}
