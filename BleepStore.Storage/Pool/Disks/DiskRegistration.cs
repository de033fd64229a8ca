using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// Updates the <see cref="PoolMap"/> from what the online disks report. Every node runs this update, so the result must be the same on
/// every node.
/// </summary>
internal static class DiskRegistration
{
    /// <summary>Returns the updated map, or <paramref name="map"/> itself if it is up to date.</summary>
    public static PoolMap Apply(PoolMap map, IDiskSet disks)
    {
        var (updated, affectsBlobs) = (map, false);
        foreach (var disk in disks.Disks.Where(disk => disk.Status.IsOnline && disks.Nodes.Contains(disk.Status.Node)))
        {
            var status = disk.Status;
            var reported = new DiskEntry(disk.Id.Value, status.Node, status.Zone, status.Path, status.Device, status.HasLegacyBlobs);
            if (map.Find(disk.Id) is not { } known)
            {
                (updated, affectsBlobs) = (RetireReplaced(updated, status, disks).With(reported), true);
                continue;
            }

            // Another node's view of a disk may be outdated, so only the disk's own node changes an existing entry.
            reported = reported with { State = known.IsGone ? DiskState.Active : known.State };
            if (disk is ILocalDisk && reported != known)
            {
                updated = updated.With(reported);
                affectsBlobs |= (reported.Node, reported.Zone, reported.IsGone) != (known.Node, known.Zone, known.IsGone);
            }
        }

        return affectsBlobs ? updated.NextEpoch() : updated;
    }

    /// <summary>Returns the entry for a disk that will not return. The disk's shards are rebuilt on other disks, and the entry is then removed.</summary>
    public static DiskEntry Retire(DiskEntry entry)
        => entry with { State = entry.State == DiskState.Drained ? DiskState.Drained : DiskState.Draining, IsGone = true };

    private static PoolMap RetireReplaced(PoolMap map, DiskStatus added, IDiskSet disks)
        => map.Disks
            .Where(entry => entry.Id == added.Replaces || (entry.Node, entry.Path) == (added.Node, added.Path))
            .Where(entry => !disks.Disks.Any(disk => disk.Id == entry.Id && disk.Status.IsOnline))
            .Aggregate(map, (updated, entry) => updated.With(Retire(entry)));
}
