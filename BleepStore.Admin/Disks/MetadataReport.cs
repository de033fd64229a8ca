using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Admin.Disks;

/// <summary>The metadata log of a standalone server.</summary>
/// <param name="Disks">The IDs of the disks that receive new records.</param>
/// <param name="Bytes">The size of the records since the latest snapshot.</param>
/// <param name="Survives">How many disks or devices can fail, including the metadata's own, without the loss of an acknowledged change.</param>
internal sealed record MetadataLogView(string[] Disks, long Bytes, MetadataTolerance Survives);

/// <summary>Describes the snapshots and the log of a standalone server's metadata for operators.</summary>
internal static class MetadataReport
{
    /// <summary>Lowers the pool's tolerance to that of the metadata log. Without the log, the operator has accepted a loss of metadata.</summary>
    public static FailureTolerance? Limit(FailureTolerance? objects, MetadataSnapshots? snapshots) =>
        objects is { } pool && snapshots is { HasLog: true, Tolerance: var log }
            ? pool with
            {
                Disks = Math.Min(pool.Disks, log.Disks),
                Devices = Math.Min(pool.Devices, log.Devices),
            }
            : objects;

    public static MetadataSnapshotView? DescribeSnapshot(MetadataSnapshots? snapshots) =>
        snapshots?.Latest is { } latest
            ? new(latest.Info.Time, latest.Bytes, IdsOf(latest.Copies.Disks), (long)snapshots.Interval.TotalSeconds)
            : null;

    public static MetadataLogView? DescribeLog(MetadataProtection? protection) =>
        protection?.Log is { } log
            ? new(IdsOf(log.Disks.Where(disk => disk.IsOnline)), log.Bytes, log.Tolerance)
            : null;

    /// <summary>Checks the files on the disks unless those are idle, so that the rest of the report counts only those that exist.</summary>
    public static async Task<string[]> ListNotesAsync(
        MetadataProtection protection,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var (kept, hasCopies) = await protection.InspectIfAwakeAsync(cancellationToken);
        List<string> notes = kept.Length > 0 ? [KeptMetadata.Describe(kept)] : [];
        if (hasCopies && options.Storage.MetadataSnapshotInterval == TimeSpan.Zero)
        {
            notes.Add(
                "Metadata snapshots are turned off, but the disks still hold outdated ones, which may contain the root key. "
                    + $"Delete the directories {SnapshotFolder.Name}, {SegmentId.Folder} and {LogReserve.Folder} on every disk."
            );
        }

        return [.. notes];
    }

    public static string DescribeRedundancy(string location, MetadataSnapshots snapshots, MetadataProtection protection)
    {
        if (!snapshots.HasLog)
        {
            return DescribeWithoutLog(location, snapshots, protection.Disks);
        }

        var survives = snapshots.Tolerance;
        return survives.Disks == 0
            ? $"It has one current copy, in {location}, and does not survive the loss of that disk."
            : $"It is stored in {location}, with snapshots and a log of every change on the disks. "
                + $"It {RedundancyText.Survives(survives.Disks, "disk")}, including its own.{DescribeSharing(survives)}";
    }

    private static string DescribeWithoutLog(string location, MetadataSnapshots snapshots, MetadataDisks disks)
    {
        if (snapshots.Error is not null)
        {
            return $"It has one current copy, in {location}. Snapshots are failing. "
                + "If the metadata disk is lost, all changes since the last snapshot are lost too.";
        }

        // Until the first snapshot has been written, describe the disks that will hold it.
        var copies = disks.Measure(
            snapshots.Latest?.Copies.Disks ?? disks.Choose(disks.Usable, taken: [], disks.Wanted, _ => 0)
        );
        var window = snapshots.Interval + snapshots.Duration;
        var seconds = (long)window.TotalSeconds + 1;
        var age =
            seconds < 120
                ? Plural.Count(seconds, "second")
                : Plural.Count((long)Math.Round(window.TotalMinutes), "minute");
        return copies.Disks == 0
            ? $"It has one copy, in {location}, and does not survive the loss of that disk. No disk with a snapshot is online."
            : $"It is stored in {location}, with snapshots on {Plural.Count(copies.Disks, "disk")}. storage.metadata_log is off, so if the "
                + $"metadata is lost, 'bleepstore disk restore-metadata' recovers it, except for about the last {age} of changes.{DescribeSharing(copies)}";
    }

    private static string DescribeSharing(MetadataTolerance survives) =>
        survives.Devices >= survives.Disks ? ""
        : survives.Devices == 0
            ? " All copies are on the same device as the metadata, so losing that device loses them all."
        : $" Some copies share a device, so the metadata {RedundancyText.Survives(survives.Devices, "device")}.";

    private static string[] IdsOf(IEnumerable<MetadataDisk> disks) =>
        [.. disks.Select(disk => disk.Id.ToString()).Order(StringComparer.Ordinal)];
}
