using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Tells an outage of primary storage, which says nothing about the data, from the failure of one blob.</summary>
internal static class StorageOutage
{
    /// <summary>Describes the outage that explains a failed read, or returns null if there is none.</summary>
    public static async ValueTask<string?> FindAsync(
        IObjectStorage primary,
        StoredBlob blob,
        Exception error,
        CancellationToken cancellationToken
    )
    {
        try
        {
            switch (primary, error)
            {
                case (SingleDisk disk, _):
                    disk.RequirePresent();
                    return null;
                case (_, StorageUnavailableException { IsThrottled: true }):
                    return error.Message;
                case (PoolObjectStorage pool, StorageUnavailableException):
                    return HasDiskThatMayReturn(pool, blob) ? error.Message : null;
                case (_, StorageUnavailableException):
                    await primary.CheckHealthAsync(cancellationToken);
                    return null;
                default:
                    return null;
            }
        }
        catch (StorageUnavailableException e)
        {
            return e.Message;
        }
    }

    private static bool HasDiskThatMayReturn(PoolObjectStorage pool, StoredBlob blob)
    {
        var layout = pool.Context.Layout;
        var stored = layout.PlacementOf(blob).Slots.Where(slot => !slot.IsMissing);
        return stored.Any(slot => !layout.IsOnline(slot.Disk) && layout.MayBeReadable(slot.Disk));
    }
}
