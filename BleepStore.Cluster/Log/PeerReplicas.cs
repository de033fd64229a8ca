using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Log;

/// <summary>Accesses other nodes' metadata replicas through the peer API.</summary>
internal sealed class PeerReplicas : IPeerReplicas, IReferenceClock, IDisposable
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ClockTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly ClusterCertificates _certificates;
    private readonly TimeProvider _time;
    private ImmutableArray<Peer> _peers;

    /// <summary>
    /// Creates a client for each known peer. Until <see cref="SetPeers"/> is called, all peers are assumed to count toward the quorum.
    /// </summary>
    /// <param name="self">This node, or null for a CLI command that does not use a node's data directory.</param>
    public PeerReplicas(
        ClusterPeer? self,
        IReadOnlyList<ClusterPeer> peers,
        ClusterCertificates certificates,
        TimeProvider time
    )
    {
        Positions = new PeerPositions(self, peers, peer => new PositionLink(peer, certificates, time), time);
        _certificates = certificates;
        _time = time;
        _peers = [.. peers.Select(peer => new Peer(new PeerClient(peer, certificates, time), IsVoter: true))];
    }

    /// <inheritdoc/>
    public PeerPositions Positions { get; }

    /// <summary>Replaces the set of peers.</summary>
    public void SetPeers(ImmutableArray<ClusterMember> members)
    {
        var known = _peers;
        _peers =
        [
            .. members.Select(member => new Peer(
                known.FirstOrDefault(peer => peer.Client.Peer == member.Peer)?.Client
                    ?? new PeerClient(member.Peer, _certificates, _time),
                !member.IsLearner
            )),
        ];
        foreach (var removed in known.Where(peer => !_peers.Any(other => other.Client == peer.Client)))
        {
            removed.Client.Dispose();
        }
    }

    /// <summary>Returns a peer's replica status, or null if it is unreachable.</summary>
    public async Task<ReplicaStatus?> FindAsync(ClusterPeer peer, CancellationToken cancellationToken) =>
        _peers.FirstOrDefault(known => known.Client.Peer == peer) is { } match
            ? await FindAsync(match, cancellationToken)
            : null;

    /// <summary>
    /// Waits briefly for all peers except <paramref name="leaving"/> to reach a log position. Returns the IDs of the peers that are still
    /// behind.
    /// </summary>
    public async Task<ImmutableArray<string>> FindBehindAsync(
        long position,
        ClusterPeer leaving,
        CancellationToken cancellationToken
    )
    {
        var since = _time.GetTimestamp();
        while (true)
        {
            var remainingPeers = _peers.Where(peer => peer.Client.Peer != leaving).ToArray();
            var synced = await Task.WhenAll(remainingPeers.Select(peer => FindAsync(peer, cancellationToken)));
            ImmutableArray<string> behind =
            [
                .. remainingPeers
                    .Zip(synced)
                    .Where(pair => (pair.Second?.Synced ?? 0) < position)
                    .Select(pair => pair.First.Client.Peer.Id),
            ];
            if (behind.IsEmpty || _time.GetElapsedTime(since) > CatchUpTimeout)
            {
                return behind;
            }

            await Task.Delay(PollInterval, _time, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public async Task<ImmutableArray<ReplicaProgress>> GetProgressAsync(CancellationToken cancellationToken) =>
        [
            .. await Task.WhenAll(
                _peers.Select(async peer => new ReplicaProgress(
                    (await FindAsync(peer, cancellationToken))?.Synced ?? 0,
                    peer.IsVoter
                ))
            ),
        ];

    /// <inheritdoc/>
    public async IAsyncEnumerable<SnapshotTransfer> OpenSnapshotsAsync(
        long position,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var peer in _peers)
        {
            if (await TryOpenSnapshotAsync(peer, position, cancellationToken) is { } snapshot)
            {
                yield return snapshot;
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken) =>
        await QuorumTime.ReadAsync(
            [.. _peers.Where(peer => peer.IsVoter).Select(peer => FindTimeAsync(peer, cancellationToken))],
            _time
        );

    /// <inheritdoc/>
    public void Dispose()
    {
        Positions.Dispose();
        foreach (var client in _peers.Select(peer => peer.Client))
        {
            client.Dispose();
        }
    }

    private static async Task<ReplicaStatus?> FindAsync(Peer peer, CancellationToken cancellationToken)
    {
        try
        {
            return await peer.Client.GetReplicaStatusAsync(cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or ObjectDisposedException)
        {
            return null;
        }
    }

    private static async Task<SnapshotTransfer?> TryOpenSnapshotAsync(
        Peer peer,
        long position,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await peer.Client.OpenRowsAsync(position, cancellationToken) is { } rows
                ? await SnapshotTransfer.ReceiveAsync(rows, cancellationToken)
                : null;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or ObjectDisposedException)
        {
            return null;
        }
    }

    private static async Task<DateTimeOffset?> FindTimeAsync(Peer peer, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ClockTimeout);
        try
        {
            return await peer.Client.GetTimeAsync(limit.Token);
        }
        catch (Exception e) when (e is HttpRequestException or ObjectDisposedException or OperationCanceledException)
        {
            return null;
        }
    }

    private sealed record Peer(PeerClient Client, bool IsVoter);
}
