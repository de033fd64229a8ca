using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>What a conversion to a cluster has proven to be obsolete on this node's disks, including those that were offline.</summary>
/// <param name="KeptTerm">The files of earlier terms belong to <see cref="KeptMetadata"/>.</param>
/// <param name="LastTerm">The last term of the metadata log that the cluster's metadata contains, or null if nothing was proven.</param>
/// <param name="KeyIds">The root keys that the node had outside its disks.</param>
internal sealed record SupersededMetadata(long KeptTerm, long? LastTerm, ImmutableArray<string> KeyIds)
{
    public const string FileName = "superseded-metadata";

    private static readonly SupersededMetadata None = new(KeptTerm: 0, LastTerm: null, []);

    /// <summary>Reads the record. One that is missing or corrupt allows no deletion.</summary>
    public static SupersededMetadata Read(ClusterSettings cluster)
    {
        var path = Path.Join(cluster.Directory, FileName);
        if (!File.Exists(path) || DurableFile.ReadText(path).Split('\n') is not [var kept, var last, var keys, ""])
        {
            return None;
        }

        ImmutableArray<string> ids = [.. keys.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        return
            long.TryParse(kept, CultureInfo.InvariantCulture, out var keptTerm)
            && long.TryParse(last, CultureInfo.InvariantCulture, out var lastTerm)
            ? new SupersededMetadata(keptTerm, lastTerm, ids)
            : None with
            {
                KeyIds = ids,
            };
    }

    public void Save(ClusterSettings cluster) =>
        DurableFile.Write(
            Path.Join(cluster.Directory, FileName),
            string.Create(CultureInfo.InvariantCulture, $"{KeptTerm}\n{LastTerm}\n{string.Join(' ', KeyIds)}\n")
        );

    /// <summary>Deletes the obsolete snapshots and log segments from a disk. Blocks.</summary>
    public void Delete(MetadataDisk disk, Action onProgress)
    {
        if (LastTerm is not { } last)
        {
            return;
        }

        KeptMetadata.Keep(disk, KeptTerm);

        // Delete the log last, because a snapshot without its log looks complete.
        new SnapshotFolder(disk.Path).DeleteThrough(last, onProgress);
        foreach (var segment in SegmentId.List(disk.Files, disk.Path).Where(segment => segment.Term <= last))
        {
            onProgress();
            disk.Files.Delete(Path.Join(disk.Path, segment.RelativePath));
        }
    }
}
