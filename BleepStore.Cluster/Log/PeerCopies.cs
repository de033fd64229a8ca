using System.Collections.Immutable;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;

namespace BleepStore.Cluster.Log;

/// <summary>Accesses other nodes' metadata replicas through the peer API.</summary>
internal sealed class PeerCopies : IOtherCopies, IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly ClusterCertificates _certificates;
    private readonly TimeProvider _time;
    private ImmutableArray<Peer> _peers;

    /// <summary>Starts with the known peers, and treats all of them as voters until the membership is read.</summary>
    public PeerCopies(IEnumerable<ClusterPeer> peers, ClusterCertificates certificates, TimeProvider time)
    {
        (_certificates, _time) = (certificates, time);
        _peers = [.. peers.Select(peer => new Peer(new PeerClient(peer, certificates, time), IsVoter: true))];
    }

    /// <summary>Replaces the set of peers.</summary>
    public void Use(ImmutableArray<ClusterMember> members)
    {
        var known = _peers;
        _peers = [.. members.Select(member => new Peer(
            known.FirstOrDefault(peer => peer.Client.Peer == member.Peer)?.Client ?? new PeerClient(member.Peer, _certificates, _time), !member.IsLearning))];
        foreach (var gone in known.Where(peer => !_peers.Any(other => other.Client == peer.Client)))
        {
            gone.Client.Dispose();
        }
    }

    /// <summary>Returns a peer's replica status, or null if it is unreachable.</summary>
    public async Task<MachineRows?> FindAsync(ClusterPeer peer, CancellationToken cancellationToken)
        => _peers.FirstOrDefault(known => known.Client.Peer == peer) is { } there ? await FindAsync(there, cancellationToken) : null;

    /// <summary>Waits briefly for the remaining nodes to reach a position, and returns the IDs of those still behind.</summary>
    public async Task<ImmutableArray<string>> FindBehindAsync(long position, ClusterPeer leaving, CancellationToken cancellationToken)
    {
        var since = _time.GetTimestamp();
        while (true)
        {
            var staying = _peers.Where(peer => peer.Client.Peer != leaving).ToArray();
            var synced = await Task.WhenAll(staying.Select(peer => FindAsync(peer, cancellationToken)));
            ImmutableArray<string> behind = [.. staying.Zip(synced).Where(pair => (pair.Second?.Synced ?? 0) < position).Select(pair => pair.First.Client.Peer.Id)];
            if (behind.IsEmpty || _time.GetElapsedTime(since) > Patience)
            {
                return behind;
            }

            await Task.Delay(Pause, _time, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public async Task<ImmutableArray<OtherCopy>> FindAsync(CancellationToken cancellationToken)
        => [.. await Task.WhenAll(_peers.Select(async peer => new OtherCopy((await FindAsync(peer, cancellationToken))?.Synced ?? 0, peer.IsVoter)))];

    /// <inheritdoc/>
    public async Task<RowTransfer?> OpenAsync(long position, CancellationToken cancellationToken)
    {
        foreach (var client in _peers.Select(peer => peer.Client))
        {
            try
            {
                if (await client.OpenRowsAsync(position, cancellationToken) is { } rows)
                {
                    return await RowTransfer.ReceiveAsync(rows, cancellationToken);
                }
            }
            catch (Exception e) when (e is HttpRequestException or IOException or ObjectDisposedException)
            {
                // Try the next peer.
            }
        }

        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var client in _peers.Select(peer => peer.Client))
        {
            client.Dispose();
        }
    }

    private static async Task<MachineRows?> FindAsync(Peer peer, CancellationToken cancellationToken)
    {
        try
        {
            return await peer.Client.FindRowsAsync(cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or ObjectDisposedException)
        {
            return null;
        }
    }

    private sealed record Peer(PeerClient Client, bool IsVoter);
}
