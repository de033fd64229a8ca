using System.Text.Json;
using BleepStore.Metadata.RecordEncoding;

namespace BleepStore.Metadata.Records;

/// <summary>
/// A key that a rule's filter matches, and whose current object the destination will not serve even after the backlog has drained. It follows
/// from the key's latest version and the rules. It is also stored, so that the status need not read the bucket.
/// </summary>
/// <param name="Cause">One of the constants of this type.</param>
/// <param name="IsDeleteMarker">A write does not read the marker that it supersedes, so the row of a marker may be outdated.</param>
internal sealed record KeyDifference(
    string Key,
    string VersionId,
    long Order,
    bool IsDeleteMarker,
    string Cause,
    string Reason
)
{
    public const string NotSent = "not_sent";
    public const string SseKms = "sse_kms";
    public const string Replica = "replica";
    public const string LeftOut = "left_out";
    public const string NotCurrent = "not_current";

    private const string NeedsBackfill =
        "The key was written or changed while no enabled rule selected it. Run 'bleepstore replication backfill'.";

    public const string NeedsKms =
        "The rule skips SSE-KMS versions. Enable SseKmsEncryptedObjects in it, and run 'bleepstore replication backfill'.";

    private const string NeedsReplicas =
        "The version is a replica from another bucket, and rules do not send replicas on. "
        + "Run 'bleepstore replication backfill --replicas'.";

    private const string NeedsDeletion =
        "The key was permanently deleted while its rule was disabled. "
        + "Run 'bleepstore replication backfill' to delete it at the destination.";

    /// <summary>
    /// A permanent deletion that the destination has missed, for a backfill to send. Each has its own row, because no version remains to
    /// hold that fact. The row counts only while its key has no version at all.
    /// </summary>
    public ReplicationTask? Deletion { get; init; }

    /// <summary>Describes a permanent deletion that only a disabled rule replicates.</summary>
    public static KeyDifference OfDeferred(ReplicationTask task) =>
        new(task.Key, task.VersionId, task.Order, task.IsDeleteMarker, NotSent, NeedsDeletion) { Deletion = task };

    /// <summary>Describes the deletion of a key's last version that the destination did not follow.</summary>
    public static KeyDifference OfLeftOut(ReplicationTask task, string reason) =>
        OfDeferred(task) with
        {
            Cause = LeftOut,
            Reason = $"{reason} To try the deletion again, run 'bleepstore replication backfill'.",
        };

    /// <summary>
    /// Describes a key that the destination still serves although the deletion of its last version has arrived. A backfill repeats that
    /// deletion to look again, without the receipt, whose ID may name another version by then.
    /// </summary>
    public static KeyDifference OfServed(ReplicationTask task, string reason) =>
        new(task.Key, task.VersionId, task.Order, IsDeleteMarker: false, NotCurrent, reason)
        {
            Deletion = task with { Copy = null },
        };

    /// <summary>Judges a key by its latest version. Returns null if it matches, is in the backlog, or was deleted in a way that the rule ignores.</summary>
    public static KeyDifference? Of(ReplicationDestination destination, ObjectRecord? latest)
    {
        if (latest is null || destination.Match(latest) is not { } rule)
        {
            return null;
        }

        return latest.Replication?.Find(destination.Id) switch
        {
            { IsStale: true } => Because(NotSent, NeedsBackfill),
            { Status: ReplicationStatus.LeftOut } copy => Because(
                LeftOut,
                copy.Reason ?? "The destination cannot hold the version."
            ),
            { Status: ReplicationStatus.Completed, Reason: { } reason } => Because(NotCurrent, reason),
            not null => null,
            _ when destination.IsSourceOf(latest)
                    || (latest.IsDeleteMarker && destination.Select(latest, includesReplicas: true) is null) => null,
            _ when latest.Encryption?.Mode == EncryptionMode.SseKms && !rule.ReplicatesKms => Because(SseKms, NeedsKms),
            _ => latest.Replication is { IsReplica: true }
                ? Because(Replica, NeedsReplicas)
                : Because(NotSent, NeedsBackfill),
        };

        KeyDifference Because(string cause, string text) =>
            new(latest.Key, latest.VersionId, latest.Order, latest.IsDeleteMarker, cause, text);
    }

    public static KeyDifference Parse(string text) =>
        JsonSerializer.Deserialize(text, RecordJsonContext.Default.KeyDifference)
        ?? throw new MetadataFormatException("A key difference is empty.");

    public string Format() => JsonSerializer.Serialize(this, RecordJsonContext.Default.KeyDifference);
}
