using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>The delete marker that keeps an older version from becoming current when all newer ones are lost.</summary>
internal static class LossMarker
{
    public static bool IsOlderVersion(SnapshotRow row) =>
        row is { Kind: SnapshotRowKind.Version, Record: ObjectRecord { IsDeleteMarker: false } };

    /// <summary>
    /// Returns a marker directly above a version, so that a lost version becomes current if it is restored later. It never replicates, because
    /// a replica may be the only copy of that version.
    /// </summary>
    public static SnapshotRow Above(SnapshotRow row, DateTimeOffset now)
    {
        var version = (ObjectRecord)row.Record;
        var marker = new ObjectRecord
        {
            Key = version.Key,
            Order = version.Order + 1,
            Rank = AddReplica.OriginalOrderOf(version),
            VersionId = VersionIds.Of(version.Order + 1, salt: 0),
            IsNull = false,
            IsDeleteMarker = true,
            LastModified = now,
            Acl = new AccessControlList(version.Acl.OwnerId, []),
            Replication = ReplicationState.Expiration,
        };
        return new SnapshotRow(SnapshotRowKind.Version, marker) { BucketId = row.BucketId };
    }

    public static Finding ToFinding(string bucket, string key) =>
        new(
            FindingKind.RecordMissing,
            new ObjectLocation(bucket, key),
            "the latest version was not restored, so a new delete marker keeps the older versions noncurrent"
        );
}
