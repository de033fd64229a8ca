using System.Globalization;
using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>
/// Snapshots and log segments that were set aside because they may hold changes that the metadata in use lacks. Only an operator deletes
/// them. All methods block.
/// </summary>
internal static class KeptMetadata
{
    public const string Folder = "metadata-kept";

    /// <summary>The store property that holds the term before which all files on the disks must be kept.</summary>
    public const string Property = "metadata_kept";

    public static string NameOf(long term) => term.ToString(CultureInfo.InvariantCulture);

    /// <summary>Reverses <see cref="NameOf"/>. Returns 0 for any other text.</summary>
    public static long TermOf(string? name) =>
        long.TryParse(name, CultureInfo.InvariantCulture, out var term) ? term : 0;

    /// <summary>Returns the directory that has the same layout as a disk, and holds one set of kept files.</summary>
    public static string PathOf(string disk, string name) => Path.Join(disk, Folder, name);

    public static string[] List(string disk) =>
        Path.Join(disk, Folder) is var path && Directory.Exists(path)
            ? [.. new DirectoryInfo(path).EnumerateDirectories().Select(set => set.Name)]
            : [];

    public static string Describe(IReadOnlyCollection<string> names) =>
        $"The disks keep snapshots and logs with changes that this metadata may lack, in {string.Join(", ", names.Select(name => $"{Folder}/{name}"))}. "
        + "To switch to them, see 'bleepstore disk restore-metadata --kept NAME'. To discard them, delete that directory on every disk.";

    /// <summary>Removes the copies of a root key that the operator has placed. Other keys stay, because they may exist nowhere else.</summary>
    public static void RemoveKey(string disk, string keyId)
    {
        foreach (var name in List(disk))
        {
            new SnapshotFolder(PathOf(disk, name)).RemoveKey(keyId);
        }
    }

    /// <summary>Sets aside the files of all earlier terms.</summary>
    public static void Keep(MetadataDisk disk, long term)
    {
        var target = PathOf(disk.Path, NameOf(term));

        // Move the log last. A log without its snapshot is ignored, but a snapshot without its log looks complete.
        foreach (
            var directory in new SnapshotFolder(disk.Path)
                .List()
                .Where(directory => SnapshotFolder.FindInfo(directory)?.Term < term)
        )
        {
            disk.Files.CreateDirectory(Path.Join(target, SnapshotFolder.Name));
            var kept = Path.Join(target, SnapshotFolder.Name, Path.GetFileName(directory));

            // After a copy in two passes, the snapshot may be in both places.
            if (!Directory.Exists(kept))
            {
                DurableFile.MoveDirectory(directory, kept);
            }
        }

        foreach (var segment in SegmentId.List(disk.Files, disk.Path).Where(segment => segment.Term < term))
        {
            disk.Files.CreateDirectory(Path.Join(target, SegmentId.Folder));
            DurableFile.Move(
                Path.Join(disk.Path, segment.RelativePath),
                Path.Join(target, segment.RelativePath),
                overwrite: true
            );
        }
    }
}
