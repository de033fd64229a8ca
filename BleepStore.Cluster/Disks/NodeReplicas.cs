using BleepStore.Storage.Pool;

namespace BleepStore.Cluster.Disks;

/// <summary>Describes this node's part of the disk pool for health checks, metrics and the node's health report.</summary>
internal sealed class NodeReplicas(ClusterDisks disks, PoolObjectStorage pool)
{
    private readonly ClusterDisks _disks = disks;

    public PoolObjectStorage Pool { get; } = pool;

    public ShardInventory Inventory { get; } = new(disks.Self.Id, pool);

    public RepairCounter Repairs => _disks.Repairs;

    /// <summary>The space that shards may still use on the node's online disks. Directories on one device count once.</summary>
    public long FreeBytes => _disks.Disks.OfType<ILocalDisk>().Select(static disk => disk.Status).Where(static status => status.IsOnline)
        .DistinctBy(static status => status.Device.Length > 0 ? status.Device : status.Path, StringComparer.Ordinal).Sum(static status => Math.Max(0, status.AvailableBytes));

    /// <summary>Returns the state of this node's shards, without the scrub's progress. Performs no I/O.</summary>
    public ClusterReplicaHealth Describe()
    {
        // Read IsPending before the counts. The inventory updates the counts before it clears IsPending, so no missing shard is overlooked.
        var isSearching = Inventory.IsPending;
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
