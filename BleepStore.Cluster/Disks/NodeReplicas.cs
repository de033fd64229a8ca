using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Cluster.Disks;

/// <summary>Describes this node's part of the disk pool for health checks, metrics and the node's health report.</summary>
internal sealed class NodeReplicas(ClusterDisks disks, PoolObjectStorage pool)
{
    private readonly ClusterDisks _disks = disks;

    public PoolObjectStorage Pool { get; } = pool;

    public RepairCounter Repairs => _disks.Repairs;

    /// <inheritdoc cref="ClusterDisks.ReceivedRequests"/>
    public long ReceivedRequests => _disks.ReceivedRequests;

    /// <summary>The IDs of the online peers that have been slow for more than a moment.</summary>
    public IEnumerable<string> SlowPeers =>
        _disks
            .Links.Where(static link => link.IsOnline && link.Pace.IsPersistentlySlow)
            .Select(static link => link.Peer.Id);

    /// <summary>True if this node and the peers that it can reach are more than half of the cluster.</summary>
    public bool ReachesMajority => 2 * _disks.OfflinePeers.Length < _disks.Nodes.Length;

    /// <summary>
    /// The free space available for shards on the node's online disks. If several storage directories are on the same device, the device is
    /// counted only once.
    /// </summary>
    public long FreeBytes =>
        _disks
            .Disks.OfType<ILocalDisk>()
            .Select(static disk => disk.Status)
            .Where(static status => status is { IsOnline: true, AvailableBytes: > 0 })
            .DistinctBy(static status => status.Device.Length > 0 ? status.Device : status.Path, StringComparer.Ordinal)
            .Sum(static status => Math.Max(0, status.AvailableBytes));

    /// <summary>Returns the state of this node's shards. The scrub properties are left unset. Performs no I/O.</summary>
    public ClusterReplicaHealth Describe()
    {
        // The inventory updates the counts in Pool.Status first and clears IsPending afterward. Read them in the opposite order, so that
        // the counts are complete whenever IsPending was false.
        var isSearching = Pool.Inventory.IsPending;
        var status = Pool.Status;
        var own = status.Nodes.GetValueOrDefault(_disks.Self.Id);
        return new ClusterReplicaHealth
        {
            IsRepairing = isSearching || own.Missing + own.Suspect > 0,
            Missing = own.Missing,
            Corrupt = own.Suspect,
            Lost = status.Lost.Blobs,
            Repaired = Repairs.Added + Repairs.Replaced,
            PeersBehind = _disks.OfflinePeers,
        };
    }
}
