using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Queues replication work in the transaction that causes it. The methods that return a version have marked it as pending, and the caller
/// must store that version. Nothing is read or written for a bucket without rules.
/// </summary>
internal static class ReplicationSteps
{
    private const string ReplicaRemoved =
        "A newer version that came from the destination was permanently deleted here, and is still current there.";

    /// <summary>
    /// Queues a version that is new to the bucket. Discards the state that it had at other destinations. A restored replica is queued for
    /// the destinations that it had been sent on to, because its deletion may have followed it there.
    /// </summary>
    /// <param name="mayExist">True for an imported or restored version, which may have been replicated before.</param>
    public static ObjectRecord ReplicateNew(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        DateTimeOffset time,
        bool mayExist = false
    )
    {
        var earlier = version.Replication;
        if (earlier is { Copies.IsEmpty: false })
        {
            version = version with { Replication = earlier.IsReplica ? earlier with { Copies = [] } : null };
        }

        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            var wasSentOn =
                earlier is { IsReplica: true }
                && earlier.Find(destination.Id) is not null
                && !destination.IsSourceOf(version);
            if (destination.Select(version, includesReplicas: wasSentOn) is null)
            {
                continue;
            }

            var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
            version = transaction.Queue(queue, version, time, before: null, mayExist);

            // As in a backfill, a replica that the destination still has keeps its tags, ACL and lock.
            var changes = UnsentChanges.OfNew(version, mayExist && !wasSentOn, time);
            var copy = version.Replication!.Find(destination.Id)!;
            version = ReplicationState.With(version, copy with { IsAddOnly = wasSentOn, Changes = changes });
        }

        return version;
    }

    /// <summary>
    /// Queues a change to a version's tags, ACL or lock. As in S3, only destinations that already have the version receive it. A change to a
    /// replica goes to the destinations whose rule asks for that.
    /// </summary>
    /// <param name="origin">The <see cref="ReplicationState.Origin"/> of the change, if it arrived by replication.</param>
    public static ObjectRecord ReplicateChange(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        VersionAttributes changes,
        DateTimeOffset time,
        string? origin = null
    )
    {
        if (changes.HasFlag(VersionAttributes.Hold))
        {
            version = ReplicationState.WithHoldOrigin(version, origin);
        }

        if (ReplicationPlan.Of(bucket) is not { } plan)
        {
            return version;
        }

        foreach (var destination in plan.Destinations)
        {
            // A change returns to its sender only if it crossed one from here. Otherwise, the two sites would keep each other's values.
            var isSender = destination.MayBe(origin);
            if (
                FindFollower(destination, version) is { Status: not ReplicationStatus.LeftOut } copy
                && (!isSender || (IsUnfinished(copy) && (copy.Changes & changes) != VersionAttributes.None))
            )
            {
                // A plain S3 server has no identity, so only the delivery can find out that the change came from there.
                var mayReturn =
                    origin is not null
                    && destination.Origin == ReplicationDestination.PlainOrigin
                    && (copy.IsAddOnly || !IsUnfinished(copy));
                var isRelayed = origin is not null && destination.Origin is null or ReplicationDestination.PlainOrigin;
                var queued = copy.Accumulate(isSender ? VersionAttributes.None : changes, isRelayed);
                queued = queued with { IsAddOnly = mayReturn };
                version = transaction.QueueOrDefer(bucket, destination, version, queued, time);
            }
        }

        if (transaction.FindObject(bucket.BucketId, version.Key) is { } current && current.Order == version.Order)
        {
            transaction.ReviewChange(bucket, version.Key, current, version);
        }

        return version;
    }

    /// <summary>
    /// Queues the permanent deletion of versions of one key for the destinations whose rule asks for it. If that made an older version the
    /// latest, queues that one for all destinations. Call it after the command's other changes to the key.
    /// </summary>
    /// <param name="origin">The <see cref="ReplicationState.Origin"/> of the deletion, if it arrived by replication.</param>
    public static void ReplicateRemoval(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        IReadOnlyCollection<ObjectRecord> removed,
        DateTimeOffset time,
        string? origin = null
    )
    {
        if (ReplicationPlan.Of(bucket) is not { } plan)
        {
            return;
        }

        var newest = removed.MaxBy(version => version.Order)!;
        var latest = transaction.FindLatest(bucket.BucketId, newest.Key);
        var wasLatest = latest is null || latest.Order < newest.Order;
        var changed = latest;
        foreach (var destination in plan.Destinations)
        {
            ReplicationTask? last = null;
            foreach (var version in removed)
            {
                var isNewest = ReferenceEquals(version, newest);
                var staysDeleted = version.IsDeleteMarker
                    ? latest is not { IsDeleteMarker: false }
                    : isNewest && latest is null;
                var release = transaction.QueueRelease(bucket, destination, version, time);
                var deletion = StaysHere(destination, version, origin)
                    ? null
                    : transaction.QueueDeletion(bucket, destination, version, time, staysDeleted, release);

                // The deletion must not run ahead of a release.
                last = isNewest && release is null ? deletion : last;
            }

            changed =
                wasLatest && changed is not null
                    ? transaction.QueueCurrent(bucket, destination, changed, newest, time, origin, last)
                    : changed;
        }

        if (!ReferenceEquals(changed, latest))
        {
            transaction.TryChange(bucket.BucketId, newest.Key, latest!.Order, _ => changed);
        }

        transaction.ReviewChange(bucket, newest.Key, newest, changed);
    }

    /// <summary>
    /// Queues a key's latest version after one that was inserted beneath it, if BleepStore destinations would take the inserted one for the
    /// newer. They compare IDs, and the ID of an imported version need not match its position.
    /// </summary>
    public static void KeepLatest(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord inserted,
        DateTimeOffset time
    )
    {
        if (
            inserted.Replication is not { Copies.IsEmpty: false } state
            || transaction.FindLatest(bucket.BucketId, inserted.Key) is not { } latest
            || AddReplica.OriginalOrderOf(inserted) < AddReplica.OriginalOrderOf(latest)
        )
        {
            return;
        }

        var changed = latest;
        foreach (
            var destination in (ReplicationPlan.Of(bucket)?.Destinations ?? []).Where(destination =>
                state.Find(destination.Id) is not null
            )
        )
        {
            changed = transaction.QueueCurrent(bucket, destination, changed, inserted, time, origin: null);
        }

        transaction.TryChange(bucket.BucketId, latest.Key, latest.Order, _ => changed);
        transaction.ReviewChange(bucket, latest.Key, latest, changed);
    }

    /// <summary>Queues a version that is the latest of its key again, so that it takes the place of <paramref name="withdrawn"/> at a destination.</summary>
    /// <param name="deletion">The task that deletes <paramref name="withdrawn"/> at the destination, if there is one.</param>
    public static ObjectRecord QueueCurrent(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ReplicationDestination destination,
        ObjectRecord latest,
        ObjectRecord withdrawn,
        DateTimeOffset time,
        string? origin,
        ReplicationTask? deletion = null
    )
    {
        var copy = latest.Replication?.Find(destination.Id);
        var other = withdrawn.Replication?.Find(destination.Id);
        var isStillDeleted =
            latest.IsDeleteMarker
            && withdrawn.IsDeleteMarker
            && copy is not null
            && other is { Status: ReplicationStatus.Completed, Reason: null, IsStale: false };
        copy ??= InferCopy();
        if (
            copy is null
            || (
                !IsUnfinished(copy)
                && (isStillDeleted || destination.MayBe(origin) || latest.Encryption?.Mode == EncryptionMode.SseC)
            )
        )
        {
            return latest;
        }

        // Cleaning up a standby must not change the data that the primary site serves.
        return
            !withdrawn.IsDeleteMarker
            && destination.IsSourceOf(withdrawn)
            && copy is { Status: ReplicationStatus.Completed, IsDelivered: true }
            ? ReplicationState.With(latest, copy with { Reason = ReplicaRemoved })
            : transaction.QueueOrDefer(
                bucket,
                destination,
                latest,
                copy.Accumulate(VersionAttributes.None) with
                {
                    Withdrawn = other?.Withdrawn ?? withdrawn.VersionId,
                },
                time,
                deletion
            );

        ReplicaCopy? InferCopy()
        {
            if (destination.IsSourceOf(latest))
            {
                return FindRule(destination, latest) is null ? null : CopyOfReplica(destination, latest);
            }

            if (destination.Select(latest) is null)
            {
                return null;
            }

            return new ReplicaCopy(destination.Id, ReplicationStatus.Completed, Change: 0);
        }
    }

    /// <summary>Queues a version for one destination.</summary>
    /// <param name="before">The version's state at that destination, or null if it has never been queued for it.</param>
    /// <param name="mayExist">True if the destination may have received the version in another way.</param>
    public static ObjectRecord Queue(
        this IMetadataTransaction transaction,
        ReplicationQueue queue,
        ObjectRecord version,
        DateTimeOffset time,
        ReplicaCopy? before,
        bool mayExist = false,
        ReplicationTask? deletion = null
    )
    {
        transaction.AddTask(
            queue,
            new ReplicationTask(
                ReplicationTaskKind.Version,
                transaction.Sequence,
                time,
                version.Key,
                version.Order,
                version.VersionId
            )
            {
                Size = before is null || (mayExist && !before.IsDelivered) ? version.Size : 0,
                IsRepeat = before is not null,
                MayExist = mayExist,
                Deletion = deletion,
            }
        );
        var copy = before ?? new ReplicaCopy(queue.DestinationId, ReplicationStatus.Pending, Change: 0);
        return ReplicationState.With(
            version,
            copy with
            {
                Status = ReplicationStatus.Pending,
                Change = transaction.Sequence,
                IsStale = false,
            }
        );
    }

    public static void AddTask(this IMetadataTransaction transaction, ReplicationQueue queue, ReplicationTask task) =>
        transaction.AddProperty(queue.NameOf(task), task.Format());

    public static ReplicationProgress? FindProgress(this IMetadataTransaction transaction, ReplicationQueue queue) =>
        ReplicationProgress.Parse(transaction.FindProperty(queue.Progress));

    /// <summary>Marks a destination that the bucket no longer has, so that the worker deletes its queue.</summary>
    public static void Retire(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ReplicationDestination destination
    ) =>
        transaction.PutProperty(
            new ReplicationQueue(bucket.BucketId, destination.Id).Progress,
            new ReplicationProgress(bucket.Name, Home: "") { IsRemoved = true, Arn = destination.Arn }.Format()
        );

    /// <summary>Applies a change to the current object, noncurrent version or delete marker with the given order, if it exists.</summary>
    /// <param name="change">Returns the changed version, or null to leave it as it is.</param>
    public static bool TryChange(
        this IMetadataTransaction transaction,
        long bucketId,
        string key,
        long order,
        Func<ObjectRecord, ObjectRecord?> change
    )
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

    private static bool IsUnfinished(ReplicaCopy copy) =>
        copy.Status is ReplicationStatus.Pending or ReplicationStatus.Failed;

    // A disabled rule counts too, so that a backfill can send what was changed before the rule is enabled again.
    private static ReplicationRule? FindRule(ReplicationDestination destination, ObjectRecord replica) =>
        destination.Select(replica, includesReplicas: true)
        ?? destination.AsDisabled().Select(replica, includesReplicas: true);

    private static ReplicaCopy CopyOfReplica(ReplicationDestination destination, ObjectRecord replica) =>
        new(destination.Id, ReplicationStatus.Completed, Change: 0)
        {
            IsDelivered = destination.IsSourceOf(replica),
            IsAddOnly = true,
        };

    private static ReplicaCopy? FindFollower(ReplicationDestination destination, ObjectRecord version) =>
        version.Replication switch
        {
            null => null,
            { IsReplica: false } state => state.Find(destination.Id),
            var state => FindRule(destination, version) is { ReplicatesReplicaChanges: true }
                ? state.Find(destination.Id) ?? CopyOfReplica(destination, version)
                : null,
        };

    // A version that is in the backlog is sent even if its rule has been disabled.
    private static ObjectRecord QueueOrDefer(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ReplicationDestination destination,
        ObjectRecord version,
        ReplicaCopy copy,
        DateTimeOffset time,
        ReplicationTask? deletion = null
    )
    {
        var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
        return destination.FindByKey(version.Key) is not null || IsUnfinished(copy)
            ? transaction.Queue(
                queue,
                version,
                time,
                copy,
                mayExist: !IsUnfinished(copy) && !copy.IsDelivered,
                deletion
            )
            : ReplicationState.With(version, copy with { IsStale = true });
    }

    // A replica's deletion neither returns to its sender, whose data a cleanup here must not destroy, nor passes through this bucket.
    private static bool StaysHere(ReplicationDestination destination, ObjectRecord deleted, string? origin) =>
        deleted.Replication is { IsReplica: true } && (origin is not null || destination.IsSourceOf(deleted));

    // A release that was made while the rule was disabled is only returned, and waits with the deletion.
    private static ReplicationTask? QueueRelease(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ReplicationDestination destination,
        ObjectRecord deleted,
        DateTimeOffset time
    )
    {
        if (deleted.Replication?.Find(destination.Id) is not { } copy)
        {
            return null;
        }

        var release = transaction.FindRelease(bucket.BucketId, deleted, copy, time);
        if (release is not null && (IsUnfinished(copy) || destination.Match(deleted) is not null))
        {
            transaction.AddTask(new ReplicationQueue(bucket.BucketId, destination.Id), release);
        }

        return release;
    }

    private static ReplicationTask? QueueDeletion(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        ReplicationDestination destination,
        ObjectRecord version,
        DateTimeOffset time,
        bool staysDeleted,
        ReplicationTask? release
    )
    {
        if (
            version.Replication?.Find(destination.Id) is not { } copy
            || (destination.Match(version) ?? destination.AsDisabled().Match(version))
                is not { ReplicatesDeletes: true }
        )
        {
            return null;
        }

        var task = new ReplicationTask(
            ReplicationTaskKind.Delete,
            transaction.Sequence,
            time,
            version.Key,
            version.Order,
            version.VersionId
        )
        {
            Copy = copy,
            IsDeleteMarker = version.IsDeleteMarker,
            StaysDeleted = staysDeleted,
        };
        var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
        if (destination.Match(version) is null)
        {
            var deferred = task with { Release = IsUnfinished(copy) ? null : release };
            transaction.AddProperty(queue.MissedOf(task), KeyDifference.OfDeferred(deferred).Format());
            return null;
        }

        transaction.AddTask(queue, task);
        return task;
    }
}
