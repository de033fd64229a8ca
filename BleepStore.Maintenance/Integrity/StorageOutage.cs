using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Finds out how far the outage behind a failed read of primary storage reaches, and whether it can end.</summary>
internal static class StorageOutage
{
    /// <summary>Describes an outage of the whole storage. Returns null if other blobs may be readable.</summary>
    public static async ValueTask<string?> FindAsync(IObjectStorage primary, CancellationToken cancellationToken)
    {
        try
        {
            if (primary is SingleDisk disk)
            {
                // Its health check also fails if only writes do.
                disk.RequireReadable();
            }
            else
            {
                await primary.CheckHealthAsync(cancellationToken);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    /// <summary>Returns true if a blob needs the shards of replaced disks, so that the end of no outage makes it readable.</summary>
    public static async ValueTask<bool> IsLostAsync(
        PoolObjectStorage pool,
        StoredBlob blob,
        CancellationToken cancellationToken
    )
    {
        var layout = pool.Context.Layout;
        var placement = layout.PlacementOf(blob);
        if (placement.Slots.All(slot => slot.IsMissing || layout.MayBeReadable(slot.Disk)))
        {
            return false;
        }

        var states = new List<ShardState?>();
        foreach (var (disk, shard) in placement.ListShards(blob.Id, blob.Length))
        {
            if (layout.MayBeReadable(disk))
            {
                states.Add(await BlobRepairer.TryVerifyAsync(layout.Find(disk), shard, cancellationToken));
            }
        }

        return !states.Contains(null) && states.Count(state => state == ShardState.Intact) < placement.DataShards;
    }
}
