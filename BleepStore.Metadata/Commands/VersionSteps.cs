using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Maintains a key's version history. The current object is always the newest version; older versions and delete markers are stored
/// separately. If a key has no current object, its newest version is a delete marker. A step that takes an
/// <see cref="EventIntent"/> publishes the events of its change.
/// </summary>
internal static class VersionSteps
{
    /// <summary>
    /// Stores a new current object and updates the bucket's counters. Links the new blobs to the object and queues replaced data for
    /// garbage collection. Keeps the previous object as a noncurrent version if the bucket's versioning state requires it.
    /// </summary>
    /// <param name="record">The object. This method assigns its <see cref="ObjectRecord.Order"/>, version id and modification time.</param>
    /// <param name="inlineBody">The object's data if it is stored in the metadata; otherwise empty.</param>
    /// <param name="before">The current object; null when there is none.</param>
    /// <param name="salt">A random value used to generate the version id.</param>
    /// <param name="time">The command's timestamp.</param>
    /// <param name="isAccepted">See <see cref="TransactionSteps.AttachData"/>.</param>
    public static ObjectRecord PutCurrent(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord record,
        ReadOnlyMemory<byte> inlineBody,
        ObjectRecord? before,
        long salt,
        DateTimeOffset time,
        EventIntent? intent = null,
        bool isAccepted = false
    )
    {
        var order = transaction.NextOrder(time);
        var isNull = bucket.Versioning != VersioningState.Enabled;
        var versionId = isNull ? ObjectRecord.NullVersion : VersionIds.Of(order, salt);
        var stored = record with
        {
            Order = order,
            LastModified = time,
            VersionId = versionId,
            IsNull = isNull,
            ImportMark = null,
            RestoreExpiry = null,
            Replication = null,
            Rank = InheritRank(before, order),
        };
        if (bucket.DefaultRetention is { } retention)
        {
            stored = stored with { Lock = retention.ApplyTo(stored.Lock, time) };
        }

        stored = transaction.ReplicateNew(bucket, stored, time);
        transaction.ReviewChange(bucket, stored.Key, before, stored);
        var freedBytes = transaction.SupersedeCurrent(bucket, record.Key, before);
        transaction.PutObject(bucket.BucketId, stored);
        transaction.AttachData(
            stored.Segments,
            inlineBody,
            new BlobOwner(BlobId: 0, bucket.BucketId, stored.Key, stored.Order, UploadId: null, PartNumber: 0),
            isAccepted
        );
        transaction.AddToCounters(bucket.BucketId, before is null ? 1 : 0, stored.Size - freedBytes);
        transaction.PublishLatest(intent, bucket, stored, order);
        return stored;
    }

    /// <summary>Adds a delete marker, leaving the key without a current object.</summary>
    /// <param name="isExpiration">True for a lifecycle action, which S3 does not replicate.</param>
    public static ObjectRecord PutMarker(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        string key,
        string ownerId,
        ObjectRecord? before,
        long salt,
        DateTimeOffset time,
        EventIntent? intent = null,
        bool isExpiration = false
    )
    {
        var order = transaction.NextOrder(time);
        var isNull = bucket.Versioning != VersioningState.Enabled;
        var marker = new ObjectRecord
        {
            Key = key,
            Order = order,
            LastModified = time,
            VersionId = isNull ? ObjectRecord.NullVersion : VersionIds.Of(order, salt),
            IsNull = isNull,
            IsDeleteMarker = true,
            Acl = new AccessControlList(ownerId, []),

            // An expiration concerns one version. A newer one that arrives late must become current.
            Rank =
                isExpiration && !isNull && before is not null
                    ? AddReplica.OriginalOrderOf(before)
                    : InheritRank(before, order),
        };
        marker =
            isExpiration && ReplicationPlan.Of(bucket) is not null
                ? marker with
                {
                    Replication = ReplicationState.Expiration,
                }
                : transaction.ReplicateNew(bucket, marker, time);
        transaction.ReviewChange(bucket, key, before, marker);
        var freedBytes = transaction.SupersedeCurrent(bucket, key, before);
        if (before is not null)
        {
            transaction.DeleteObject(bucket.BucketId, key);
        }

        transaction.AddNoncurrent(bucket.BucketId, marker);
        transaction.AddToCounters(bucket.BucketId, before is null ? 0 : -1, -freedBytes);
        transaction.PublishLatest(intent, bucket, marker, order);
        return marker;
    }

    /// <summary>Like <see cref="TryRemove"/>, but publishes the deletion. Returns its order, or null if Object Lock prevents it.</summary>
    public static long? TryDelete(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        ObjectRecord? current,
        DateTimeOffset time,
        EventIntent? intent,
        bool bypassesGovernance
    )
    {
        if (!transaction.TryRemove(bucket.BucketId, version, current, time, bypassesGovernance))
        {
            return null;
        }

        var order = transaction.NextOrder(time);
        transaction.PublishRemoval(intent, bucket, version, current, order);
        return order;
    }

    /// <summary>
    /// Permanently deletes a version or delete marker. If it was the key's newest version, the next older version takes its place. If
    /// Object Lock prevents the deletion, returns false and changes nothing. All version deletions must go through this method.
    /// </summary>
    public static bool TryRemove(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord version,
        ObjectRecord? current,
        DateTimeOffset time,
        bool bypassesGovernance
    )
    {
        if (version.Lock.ForbidsRemoval(time, bypassesGovernance))
        {
            return false;
        }

        transaction.ReleaseData(version);
        transaction.RemoveFromHistory(bucketId, version, current);
        return true;
    }

    /// <summary>
    /// Deletes a version's row. If that version was the newest, the next older version becomes the current object, unless it is a delete
    /// marker. The caller must check Object Lock and release the version's data.
    /// </summary>
    public static void RemoveFromHistory(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord version,
        ObjectRecord? current
    )
    {
        Invariant.Check(
            current is null || current.Key == version.Key,
            "A version must be removed from the history of its own key."
        );
        var objects = 0;
        if (current is not null && current.Order == version.Order)
        {
            transaction.DeleteObject(bucketId, version.Key);
            current = null;
            objects = -1;
        }
        else
        {
            transaction.RemoveNoncurrent(bucketId, version);
        }

        if (current is null && transaction.FindNewestVersion(bucketId, version.Key) is { IsDeleteMarker: false } next)
        {
            transaction.RemoveNoncurrent(bucketId, next);
            transaction.PutObject(bucketId, next);
            objects++;
        }

        transaction.AddToCounters(bucketId, objects, -version.Size);
    }

    // A write that follows a replica from a fast clock must stay above that replica's predecessors, which may arrive later.
    private static long InheritRank(ObjectRecord? before, long order) =>
        before is { Replication.IsReplica: true } or { Rank: not 0 }
        && AddReplica.OriginalOrderOf(before) is var rank
        && rank > order
            ? rank
            : 0;

    /// <summary>
    /// Makes the current object noncurrent or discards it, and returns the number of bytes discarded. No Object Lock check is needed: this
    /// method discards nothing while versioning is enabled, and a bucket with Object Lock always has versioning enabled.
    /// </summary>
    private static long SupersedeCurrent(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        string key,
        ObjectRecord? before
    )
    {
        Invariant.Check(before is null || before.Key == key, "A write must replace only an object with the same key.");
        if (bucket.Versioning != VersioningState.Enabled && before is { IsNull: true })
        {
            transaction.ReleaseData(before);
            return before.Size;
        }

        if (before is not null)
        {
            transaction.AddNoncurrent(bucket.BucketId, before);
        }

        // A key has at most one null version, and the caller is about to write a new one. Remove the old null version even if it is
        // noncurrent.
        if (
            bucket.Versioning == VersioningState.Suspended
            && transaction.FindVersion(bucket.BucketId, key, ObjectRecord.NullVersion) is { } replaced
        )
        {
            transaction.ReleaseData(replaced);
            transaction.RemoveNoncurrent(bucket.BucketId, replaced);
            return replaced.Size;
        }

        return 0;
    }
}
