using System.Collections.Immutable;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Status;

/// <summary>The counts from the repair queue that concern one node.</summary>
/// <param name="Missing">The number of under-replicated blobs whose missing shard could be placed on the node.</param>
/// <param name="Suspect">The number of corrupt or absent shards that were detected on the node's online disks.</param>
/// <param name="IsDispensable">True only if every blob stays readable without the node.</param>
internal readonly record struct NodeShards(long Missing, long Suspect, bool IsDispensable);

/// <summary>
/// Counts the missing and damaged shards in the repair queue for each cluster node. Not thread-safe while blobs are being added.
/// </summary>
/// <param name="layout">The layout at the start of the count.</param>
internal sealed class NodeCensus(PoolLayout layout)
{
    private readonly Dictionary<string, NodeShards> _nodes =
        layout.Nodes.ToDictionary(node => node, _ => new NodeShards(0, 0, IsDispensable: true), StringComparer.Ordinal);

    public void Add(StoredBlob blob, bool isUnderReplicated)
    {
        var placement = layout.PlacementOf(blob);
        var usable = placement.Slots.Count(IsUsable);
        foreach (var node in layout.Nodes)
        {
            var own = placement.Slots.Where(slot => layout.Map.Find(slot.Disk)?.Node == node).ToList();
            var (confirmed, suspect) = (own.Count(IsUsable), own.Count(slot => slot.IsSuspect && layout.IsOnline(slot.Disk)));
            var room = Math.Min(layout.Domains.MaxShardsPerDomain(placement.Code), layout.Map.Disks.Count(entry => entry.Node == node && entry.IsMember));
            var before = _nodes[node];
            _nodes[node] = new NodeShards(
                before.Missing + (isUnderReplicated && confirmed + suspect < room ? 1 : 0),
                before.Suspect + suspect,
                before.IsDispensable && (own.Count == 0 || usable - confirmed >= placement.DataShards));
        }

        bool IsUsable(Slot slot) => slot.IsConfirmed && layout.IsOnline(slot.Disk);
    }

    /// <summary>Returns the counts by node ID.</summary>
    /// <param name="current">The latest layout.</param>
    public ImmutableDictionary<string, NodeShards> Describe(PoolLayout current)
    {
        // A blob that is not in the repair queue has all its shards, and they are all on active disks. Such a blob survives the loss of one
        // node only if the other nodes' disks are online.
        var isComplete = layout.Map.IsSurveyed && layout.Map.Epoch == current.Map.Epoch && current.Domains.GetTolerance().Nodes > 0;
        var offline = current.Map.Disks.Where(entry => entry.State == DiskState.Active && !current.IsOnline(entry.Id)).Select(entry => entry.Node).ToList();
        return _nodes.ToImmutableDictionary(
            node => node.Key,
            node => node.Value with { IsDispensable = node.Value.IsDispensable && isComplete && offline.TrueForAll(other => other == node.Key) },
            StringComparer.Ordinal);
    }
}
