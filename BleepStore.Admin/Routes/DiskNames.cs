using BleepStore.Admin.Disks;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>Resolves the name by which a request refers to a disk.</summary>
internal static class DiskNames
{
    /// <summary>Finds a disk by its ID, its path, or its node and path.</summary>
    /// <exception cref="AdminException">The name matches no disk, or matches more than one.</exception>
    public static DiskView Resolve(DiskView[] disks, string name)
    {
        var trimmed = Path.TrimEndingDirectorySeparator(name);
        var matches = Array.FindAll(disks, disk =>
            name.Equals(disk.Id, StringComparison.OrdinalIgnoreCase) || trimmed == disk.Path || trimmed == disk.Location
        );

        // A replaced disk stays in the list until its shards have been rebuilt, and has the same path as its replacement. Choose the
        // replacement.
        var isOneNode = matches.DistinctBy(disk => disk.Node, StringComparer.Ordinal).Count() == 1;
        if (
            isOneNode
            && Array.FindAll(matches, disk => disk.Online || disk.State is "active" or "failed") is [var current]
        )
        {
            return current;
        }

        return matches is [var only]
            ? only
            : throw new AdminException(
                matches.Length == 0
                    ? AdminResponse.NotFound(
                        $"No disk is named {LogText.Escape(name)}. Run 'bleepstore disk list' to see the IDs and paths."
                    )
                    : AdminResponse.Conflict(
                        $"{name} matches several disks: {string.Join(", ", matches.Select(disk => $"{disk.Id} ({disk.Location})"))}. "
                            + "Use the ID or node:path."
                    )
            );
    }
}
