using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>Finds the writers that keep a disk from counting as drained, although no committed blob needs it. Performs no I/O.</summary>
internal static class DrainWaits
{
    /// <summary>Returns what the drain of a disk is waiting for, as a sentence for operators, or null.</summary>
    public static string? Find(PoolContext pool, PoolLayout layout, DiskEntry entry)
    {
        if (entry.IsMember || !layout.IsOnline(entry.Id))
        {
            return null;
        }

        var isWritten =
            pool.Writes.Report(layout).Disks.Contains(entry.Id)
            || pool.DiskSet.PeerWrites.Any(peer => peer.Writes.Disks.Contains(entry.Id));
        return isWritten ? $"The drain of disk {entry} is waiting for uploads that began before it." : null;
    }

    /// <summary>Returns true if no reachable node is writing to a draining disk, or can still choose it for a new write.</summary>
    public static bool IsIdle(PoolContext pool, PoolLayout layout, DiskEntry entry) =>
        Find(pool, layout, entry) is null
        && (!layout.IsOnline(entry.Id) || pool.DiskSet.PeerWrites.All(peer => peer.Writes.Epoch >= layout.Map.Epoch));

    /// <summary>Returns the state that operators may rely on. A leader of an earlier release records a drain as finished too soon.</summary>
    public static DiskState StateOf(PoolContext pool, PoolLayout layout, DiskEntry entry) =>
        entry.State == DiskState.Drained && Find(pool, layout, entry) is not null ? DiskState.Draining : entry.State;
}
