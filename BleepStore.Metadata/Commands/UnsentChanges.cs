using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Tracks which attributes of a version each replication destination has yet to receive, so that no other attribute is sent.</summary>
/// <remarks>
/// A state without a list asks for all attributes. If a version changes during a delivery,
/// the attributes that arrived with their present values leave the list. A change returns to the site that sent it only if the same
/// attribute is unsent here.
/// </remarks>
internal static class UnsentChanges
{
    /// <summary>Adds changes to those that are unsent.</summary>
    /// <param name="isRelayed">True if the changes count as <see cref="ReplicaCopy.Relayed"/>, unless they crossed a client's.</param>
    public static ReplicaCopy Accumulate(this ReplicaCopy copy, VersionAttributes changes, bool isRelayed = false)
    {
        // The changes of a version that was left out are not tracked.
        var unsent = copy switch
        {
            { Status: ReplicationStatus.LeftOut } => null,
            { Status: ReplicationStatus.Completed, IsStale: false } => VersionAttributes.None,
            _ => copy.Changes,
        };
        var tracked = unsent | changes;
        var local = (unsent & ~copy.Relayed) | (isRelayed ? VersionAttributes.None : changes);
        return copy with { Changes = tracked, Relayed = (tracked & ~local) ?? VersionAttributes.None };
    }

    /// <summary>Returns what to send for a version that is new to the bucket, if the destination turns out to have it.</summary>
    /// <param name="mayExist">True for an imported or restored version. Its lack of a lock is no release.</param>
    public static VersionAttributes OfNew(ObjectRecord version, bool mayExist, DateTimeOffset now) =>
        mayExist
            ? VersionAttributes.Tags | VersionAttributes.Acl | AttributeChanges.Protecting(version.Lock, now)
            : VersionAttributes.None;

    /// <summary>Returns the changes that remain after the delivery of an earlier state of the version.</summary>
    public static VersionAttributes? After(ObjectRecord sent, ObjectRecord version, ReplicaCopy copy)
    {
        var delivered = sent.Replication?.Find(copy.DestinationId)?.Changes ?? VersionAttributes.None;
        return copy.Changes & ~(delivered & ~AttributeChanges.Between(sent, version));
    }

    /// <summary>
    /// Returns the task that sends a deleted version's released hold or changed retention, or null if neither is unsent. The tasks that were
    /// queued for it find no version to describe.
    /// </summary>
    public static ReplicationTask? FindRelease(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord deleted,
        ReplicaCopy copy,
        DateTimeOffset time
    )
    {
        var unsent = copy.Accumulate(VersionAttributes.None).Changes;
        var released = AttributeChanges.Releasing(unsent, deleted.Lock);
        if (released == VersionAttributes.None)
        {
            return null;
        }

        // An import can put another version in its place, whose task would have the same name.
        var current = transaction.FindObject(bucketId, deleted.Key);
        if (transaction.FindAt(bucketId, deleted.Key, deleted.Order, current) is not null)
        {
            return null;
        }

        return new ReplicationTask(
            ReplicationTaskKind.Version,
            transaction.Sequence,
            time,
            deleted.Key,
            deleted.Order,
            deleted.VersionId
        )
        {
            IsRepeat = true,
            Copy = copy,
            Changes = released,
            Released = deleted with { Segments = [], Encryption = null },
        };
    }
}
