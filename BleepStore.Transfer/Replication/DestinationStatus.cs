using BleepStore.Metadata.Records;

namespace BleepStore.Transfer.Replication;

/// <summary>The replication status of one destination of a bucket, as the admin API returns it.</summary>
/// <param name="Destination">The destination's ARN.</param>
/// <param name="State">The first of these that applies: <c>paused</c>, <c>outage</c>, <c>failing</c>, <c>scanning</c> or <c>active</c>.</param>
/// <param name="Reason">Why replication is paused or waiting, or why there is no recovery point.</param>
/// <param name="RecoveryPoint">
/// Every selected change that was committed before this time has arrived or is counted in <paramref name="LeftOut"/>. Null if no such time
/// is known.
/// </param>
/// <param name="Pending">The number of changes that have not arrived, including the failed ones.</param>
/// <param name="IsCounted">False if the numbers may be too low, because a count or a scan has yet to finish.</param>
/// <param name="OldestSequence">The lowest commit sequence number in the backlog, or null if it is empty.</param>
/// <param name="Failures">The first failures.</param>
/// <param name="Rechecks">The number of unknown outcomes that wait for their recheck.</param>
/// <param name="Scanned">The number of versions that the running scan has examined, or null if there is none.</param>
/// <param name="IsDisabled">True if every rule for the destination is disabled, so the recovery point covers no new change.</param>
internal sealed record DestinationStatus(
    string Bucket,
    string Destination,
    string State,
    string? Reason,
    DateTimeOffset? RecoveryPoint,
    long Pending,
    long PendingBytes,
    bool IsCounted,
    long? OldestSequence,
    long Failed,
    ReplicationFailure[] Failures,
    long Rechecks,
    long LeftOut,
    LeftOutVersions[] LeftOutReasons,
    long Duplicates,
    long? Scanned,
    string[] Limitations,
    bool IsDisabled);

/// <summary>A task whose last attempt failed.</summary>
/// <param name="Operation"><c>version</c>, <c>delete</c> or <c>recheck</c>.</param>
internal sealed record ReplicationFailure(
    string Destination, string Key, string VersionId, string Operation, string Reason, int Attempts, DateTimeOffset ChangedAt, DateTimeOffset? RetryAt)
{
    public static ReplicationFailure Of(string arn, ReplicationTask task) => new(
        arn,
        task.Key,
        task.VersionId,
        task.Kind switch
        {
            ReplicationTaskKind.Version => "version",
            ReplicationTaskKind.Delete => "delete",
            _ => "recheck",
        },
        task.Failure ?? "",
        task.Attempts,
        task.Time,
        task.DueAt);
}
