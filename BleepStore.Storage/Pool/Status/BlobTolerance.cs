using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Status;

/// <summary>
/// Computes the failures that a blob survives from the disks that hold its shards. A blob can have all its shards and still survive too
/// little, for example if they were all written before a second node joined.
/// </summary>
internal sealed class BlobTolerance
{
    private readonly Dictionary<DiskId, (int Device, int Node, int Zone)> _online = [];

    /// <summary>Takes a snapshot of the online disks.</summary>
    public BlobTolerance(PoolLayout layout)
    {
        Expected = layout.Domains.GetTolerance();

        // The number of a device, node or zone is the position of its first disk.
        var disks = layout.Map.Disks.Where(entry => layout.IsOnline(entry.Id)).ToList();
        foreach (var disk in disks)
        {
            _online[disk.Id] = (
                disks.FindIndex(other => other == disk || (disk.Device.Length > 0 && (other.Node, other.Device) == (disk.Node, disk.Device))),
                disks.FindIndex(other => other.Node == disk.Node),
                disks.FindIndex(other => disk.Zone is null ? other.Node == disk.Node : other.Zone == disk.Zone));
        }
    }

    /// <summary>The failures that a newly written blob survives.</summary>
    public FailureTolerance Expected { get; }

    public static FailureTolerance Min(FailureTolerance first, FailureTolerance second) => new(
        Math.Min(first.Disks, second.Disks), Math.Min(first.Devices, second.Devices), Math.Min(first.Nodes, second.Nodes), Math.Min(first.Zones, second.Zones));

    public FailureTolerance Of(Placement placement)
    {
        Span<int> devices = stackalloc int[placement.Slots.Length];
        Span<int> nodes = stackalloc int[placement.Slots.Length];
        Span<int> zones = stackalloc int[placement.Slots.Length];
        var count = 0;
        foreach (var slot in placement.Slots)
        {
            if (slot.IsConfirmed && _online.TryGetValue(slot.Disk, out var place))
            {
                (devices[count], nodes[count], zones[count]) = place;
                count++;
            }
        }

        var spare = count - placement.DataShards;
        return new FailureTolerance(Math.Max(0, spare), Survives(devices[..count], spare), Survives(nodes[..count], spare), Survives(zones[..count], spare));
    }

    // The worst failures are those of the domains with the most shards.
    private static int Survives(Span<int> domains, int spare)
    {
        Span<int> sizes = stackalloc int[domains.Length];
        for (var i = 0; i < domains.Length; i++)
        {
            sizes[i] = domains.IndexOf(domains[i]) == i ? domains.Count(domains[i]) : 0;
        }

        sizes.Sort();
        var failures = 0;
        while (failures < sizes.Length && (spare -= sizes[^(failures + 1)]) >= 0)
        {
            failures++;
        }

        return failures;
    }
}
