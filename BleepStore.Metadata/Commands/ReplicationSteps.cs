using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Queues replication work in the transaction that causes it. The methods that return a version have marked it as pending, and the caller
/// must store that version. Nothing is read or written for a bucket without rules.
/// </summary>
internal static class ReplicationSteps
{
    /// <summary>Queues a version that is new to the bucket. Discards the state that it had at other destinations.</summary>
    /// <param name="mayExist">True for an imported or restored version, which may have been replicated before.</param>
    public static ObjectRecord ReplicateNew(
        this IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord version, DateTimeOffset time, bool mayExist = false)
    {
        if (version.Replication is { Copies.IsEmpty: false } state)
        {
            version = version with { Replication = state.IsReplica ? state with { Copies = [] } : null };
        }

        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            if (destination.Select(version) is not null)
            {
                version = transaction.Queue(new ReplicationQueue(bucket.BucketId, destination.Id), version, time, before: null, mayExist);
            }
        }

        return version;
    }

    /// <summary>Queues a change to a version's tags, ACL or lock. As in S3, only destinations that already have the version receive it.</summary>
    public static ObjectRecord ReplicateChange(this IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord version, DateTimeOffset time)
    {
        foreach (var copy in FollowersOf(version))
        {
            if (copy.Status != ReplicationStatus.LeftOut && ReplicationPlan.Of(bucket)?.Find(copy.DestinationId)?.FindByKey(version.Key) is not null)
            {
                version = transaction.Queue(new ReplicationQueue(bucket.BucketId, copy.DestinationId), version, time, copy);
            }
        }

        return version;
    }

    /// <summary>Queues the permanent deletion of a version for the destinations whose rule asks for it.</summary>
    public static void ReplicateRemoval(this IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord version, DateTimeOffset time)
    {
        foreach (var copy in FollowersOf(version))
        {
            if (ReplicationPlan.Of(bucket)?.Find(copy.DestinationId)?.Match(version) is { ReplicatesDeletes: true })
            {
                transaction.AddTask(
                    new ReplicationQueue(bucket.BucketId, copy.DestinationId),
                    new ReplicationTask(ReplicationTaskKind.Delete, transaction.Sequence, time, version.Key, version.Order, version.VersionId)
                    {
                        Copy = copy,
                        IsDeleteMarker = version.IsDeleteMarker,
                    });
            }
        }
    }

    /// <summary>Queues a version for one destination.</summary>
    /// <param name="before">The version's state at that destination, or null if it has never been queued for it.</param>
    /// <param name="mayExist">True if the destination may have received the version in another way.</param>
    public static ObjectRecord Queue(
        this IMetadataTransaction transaction, ReplicationQueue queue, ObjectRecord version, DateTimeOffset time, ReplicaCopy? before, bool mayExist = false)
    {
        transaction.AddTask(
            queue,
            new ReplicationTask(ReplicationTaskKind.Version, transaction.Sequence, time, version.Key, version.Order, version.VersionId)
            {
                Size = before is null || (mayExist && !before.IsDelivered) ? version.Size : 0,
                IsRepeat = before is not null,
                MayExist = mayExist,
            });
        var copy = before ?? new ReplicaCopy(queue.DestinationId, ReplicationStatus.Pending, Change: 0);
        return ReplicationState.With(version, copy with { Status = ReplicationStatus.Pending, Change = transaction.Sequence });
    }

    public static void AddTask(this IMetadataTransaction transaction, ReplicationQueue queue, ReplicationTask task)
        => transaction.AddProperty(queue.NameOf(task), task.Format());

    public static ReplicationProgress? FindProgress(this IMetadataTransaction transaction, ReplicationQueue queue)
        => ReplicationProgress.Parse(transaction.FindProperty(queue.Progress));

    /// <summary>Marks a destination that the bucket no longer has, so that the worker deletes its queue.</summary>
    public static void Retire(this IMetadataTransaction transaction, BucketRecord bucket, ReplicationDestination destination)
        => transaction.PutProperty(
            new ReplicationQueue(bucket.BucketId, destination.Id).Progress, new ReplicationProgress(bucket.Name, Home: "") { IsRemoved = true }.Format());

    /// <summary>Applies a change to the current object, noncurrent version or delete marker with the given order, if it exists.</summary>
    /// <param name="change">Returns the changed version, or null to leave it as it is.</param>
    public static bool TryChange(this IMetadataTransaction transaction, long bucketId, string key, long order, Func<ObjectRecord, ObjectRecord?> change)
    {
        var current = transaction.FindObject(bucketId, key);
        if (transaction.FindAt(bucketId, key, order, current) is not { } version || change(version) is not { } changed)
        {
            return false;
        }

        if (ReferenceEquals(version, current))
        {
            transaction.PutObject(bucketId, changed);
        }
        else
        {
            transaction.PutVersion(bucketId, changed);
        }

        return true;
    }

    // A change to a replica goes nowhere, even if the replica itself was sent on. Otherwise, two sites could exchange changes forever.
    private static ImmutableArray<ReplicaCopy> FollowersOf(ObjectRecord version) => version.Replication is { IsReplica: false } state ? state.Copies : [];
}
