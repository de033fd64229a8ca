using System.Collections.Immutable;

namespace BleepStore.Cluster.Log;

/// <summary>The replication progress of a peer.</summary>
/// <param name="Synced">
/// The last commit log position that is durable on the peer, or 0 if the peer has no metadata or is unreachable.
/// </param>
/// <param name="IsVoter">True if the peer counts toward the quorum.</param>
internal readonly record struct ReplicaProgress(long Synced, bool IsVoter);

/// <summary>Provides access to the metadata replicas on other nodes.</summary>
internal interface IPeerReplicas
{
    /// <summary>The source of the peers' log positions, or null if every read must query the log.</summary>
    PeerPositions? Positions => null;

    /// <summary>Queries the replication progress of every peer.</summary>
    Task<ImmutableArray<ReplicaProgress>> GetProgressAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Yields a snapshot transfer for each reachable peer whose replica is newer than the given log position. The transfers are started one
    /// at a time. The caller disposes each transfer.
    /// </summary>
    IAsyncEnumerable<SnapshotTransfer> OpenSnapshotsAsync(long position, CancellationToken cancellationToken);
}
