using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Records the result of an attempt at a replication task: in the queue, in the version's status and in the destination's counters. Returns
/// false if the task has ended in the meantime.
/// </summary>
internal sealed record SettleReplicationTask(ReplicationQueue Queue, ReplicationTask Task) : MetadataCommand<bool>
{
    /// <summary>The task as it must be retried, or null if it is finished.</summary>
    public ReplicationTask? Retry { get; init; }

    /// <summary>
    /// The version's new state, or null to leave it as it is. Its <see cref="ReplicaCopy.Change"/> names the change that was sent. A version
    /// that has changed since stays pending.
    /// </summary>
    public ReplicaCopy? Copy { get; init; }

    /// <summary>The state of the version that the attempt has sent, if any.</summary>
    public ObjectRecord? Sent { get; init; }

    /// <summary>Schedules a recheck of the key, which holds the recovery point at the task's time.</summary>
    public DateTimeOffset? RecheckAt { get; init; }

    /// <summary>The reason that the version was left out, if it was.</summary>
    public string? LeftOut { get; init; }

    /// <summary>For a deletion that has arrived, why the destination still serves an object under the key, if it does.</summary>
    public string? Difference { get; init; }

    /// <summary>What the destination did not keep of a delivered version, if anything.</summary>
    public string? Note { get; init; }

    public int Duplicates { get; init; }

    /// <summary>The notification of a failure, with the name of the source bucket and the version that failed.</summary>
    public (EventIntent Intent, string Bucket, ObjectRecord Version)? Event { get; init; }

    // A full disk must not stop replication, because lifecycle rules cannot free the space of pending versions.
    public override bool FreesSpace => true;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        if (Copy is not null || Difference is not null)
        {
            rows.Object(Queue.BucketId, Task.Key);
        }

        if (Task.Failure is not null)
        {
            rows.Property(Queue.NameOf(Task));
        }
    }

    public override bool Apply(IMetadataTransaction transaction)
    {
        // An operator can skip a failed task while it runs. The later of the two results counts only if it is a delivery.
        var isDelivery = Retry is null && LeftOut is null && Copy is null or { Status: ReplicationStatus.Completed };
        if (Task.Failure is not null && transaction.FindProperty(Queue.NameOf(Task)) is null && !isDelivery)
        {
            ScheduleRecheck(transaction);
            return false;
        }

        transaction.DiscardProperty(Queue.NameOf(Task));
        if (Retry is not null)
        {
            transaction.AddTask(
                Queue,
                Retry.Kind == ReplicationTaskKind.Recheck && RecheckAt > Retry.DueAt
                    ? Retry with
                    {
                        DueAt = RecheckAt,
                    }
                    : Retry
            );
        }

        if (Copy is { } copy)
        {
            transaction.TryChange(Queue.BucketId, Task.Key, Task.Order, version => Update(version, copy));
        }

        if (
            Copy is { Status: ReplicationStatus.LeftOut } or { Reason: not null }
            && transaction.FindProgress(Queue) is { } source
        )
        {
            new ReviewKeys(source.Bucket, Queue, [Task.Key]) { Time = Time }.Apply(transaction);
        }

        if (
            LeftOut is not null
            && Task.Kind == ReplicationTaskKind.Delete
            && transaction.FindLatest(Queue.BucketId, Task.Key) is null
        )
        {
            transaction.AddProperty(Queue.MissedOf(Task), KeyDifference.OfLeftOut(Task, LeftOut).Format());
        }

        if (isDelivery && Task.Kind == ReplicationTaskKind.Delete)
        {
            RecordServed(transaction);
        }

        ScheduleRecheck(transaction);
        if (Event is var (intent, bucket, failed))
        {
            transaction.EnqueueEvent(intent, bucket, failed, transaction.NextOrder(Time));
        }

        if (
            (LeftOut is not null || Note is not null || Duplicates > 0)
            && transaction.FindProgress(Queue) is { } progress
        )
        {
            progress = LeftOut is null ? progress : progress.WithLeftOut(LeftOut, Task.Key);
            progress = Note is null ? progress : progress.WithNote(Note, Task.Key);
            transaction.PutProperty(
                Queue.Progress,
                (progress with { Duplicates = progress.Duplicates + Duplicates }).Format()
            );
        }

        return true;
    }

    private ObjectRecord? Update(ObjectRecord version, ReplicaCopy copy)
    {
        if (version.Replication?.Find(copy.DestinationId) is not { } stored)
        {
            return null;
        }

        var isDelivery = copy.Status == ReplicationStatus.Completed;
        if (stored.Change == copy.Change)
        {
            var settled = copy with { Changes = stored.Changes, Relayed = stored.Relayed };
            settled = isDelivery ? settled with { Changes = null, Relayed = VersionAttributes.None } : settled;
            return ReplicationState.With(version, settled);
        }

        var pending = stored with
        {
            IsDelivered = copy.IsDelivered,
            RemoteVersionId = copy.RemoteVersionId,
            Changes = isDelivery && Sent is not null ? UnsentChanges.After(Sent, version, stored) : stored.Changes,
        };
        return ReplicationState.With(version, pending);
    }

    // A late request can bring back only the attributes that it carried.
    private VersionAttributes? FindChangesToRecheck()
    {
        if (Task.Kind == ReplicationTaskKind.Recheck)
        {
            return Task.Changes;
        }

        return Copy is null ? VersionAttributes.None : Copy.Changes;
    }

    // Only the last of a key's deletions shows what remains, so each replaces the result of the one before.
    private void RecordServed(IMetadataTransaction transaction)
    {
        if (Difference is not null && transaction.FindLatest(Queue.BucketId, Task.Key) is null)
        {
            transaction.AddProperty(Queue.ServedOf(Task.Key), KeyDifference.OfServed(Task, Difference).Format());
        }
        else
        {
            transaction.DiscardProperty(Queue.ServedOf(Task.Key));
        }
    }

    private void ScheduleRecheck(IMetadataTransaction transaction)
    {
        // A recheck that must be retried is already in the queue.
        if (RecheckAt is { } dueAt && Retry is not { Kind: ReplicationTaskKind.Recheck })
        {
            var recheck = new ReplicationTask(
                ReplicationTaskKind.Recheck,
                Task.Sequence,
                Task.Time,
                Task.Key,
                Task.Order,
                Task.VersionId
            )
            {
                DueAt = dueAt,
                Copy = Copy ?? Task.Copy,
                Changes = FindChangesToRecheck(),
                IsDeleteMarker = Task.IsDeleteMarker,
                StaysDeleted = Task.StaysDeleted,
                FollowsDeletion = Task.Kind == ReplicationTaskKind.Delete || Task.FollowsDeletion,
            };
            transaction.AddTask(Queue, recheck);
        }
    }
}

/// <summary>Moves tasks out of the arrival order, to wait behind an earlier task of their key.</summary>
internal sealed record ParkReplicationTasks(ReplicationQueue Queue, ImmutableArray<ReplicationTask> Tasks)
    : MetadataCommand<bool>
{
    public override bool FreesSpace => true;

    public override int SizeBytes => 512 * Tasks.Length;

    internal override CommandParts<bool>? Split(int rows) =>
        CommandParts.Of<ReplicationTask, bool>(Tasks, rows / 2, tasks => this with { Tasks = tasks }, _ => true);

    public override bool Apply(IMetadataTransaction transaction)
    {
        foreach (var task in Tasks)
        {
            transaction.DiscardProperty(Queue.NameOf(task));
            transaction.AddTask(Queue, task with { IsParked = true });
        }

        return true;
    }
}

/// <summary>Queues the permanent deletions that a destination has missed, if its rules still ask for them.</summary>
/// <param name="Tasks">The <see cref="KeyDifference.Deletion"/> of stored rows.</param>
internal sealed record ReplayDeletions(string Bucket, ReplicationQueue Queue, ImmutableArray<ReplicationTask> Tasks)
    : MetadataCommand<bool>
{
    public override int SizeBytes => 1024 * Tasks.Length;

    public override bool IsLarge => Tasks.Length >= ManyRows;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        foreach (var task in Tasks)
        {
            rows.Object(Queue.BucketId, task.Key);
            rows.Version(Queue.BucketId, task.Key, task.VersionId);
        }
    }

    internal override CommandParts<bool>? Split(int rows) =>
        CommandParts.Of<ReplicationTask, bool>(Tasks, rows / 3, tasks => this with { Tasks = tasks }, _ => true);

    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket, Queue.BucketId) is not { } bucket
            || ReplicationPlan.Of(bucket)?.Find(Queue.DestinationId) is not { } destination
        )
        {
            return false;
        }

        foreach (
            var task in Tasks.Where(task =>
                destination.ReplicatesDeletesOf(task.Key) || !destination.AsDisabled().ReplicatesDeletesOf(task.Key)
            )
        )
        {
            transaction.DiscardProperty(Queue.MissedOf(task));

            // A restore or an import may have brought the version back.
            var latest = transaction.FindLatest(Queue.BucketId, task.Key);
            if (
                destination.ReplicatesDeletesOf(task.Key)
                && latest?.VersionId != task.VersionId
                && transaction.FindVersion(Queue.BucketId, task.Key, task.VersionId) is null
            )
            {
                var time = task.Time < Time ? task.Time : Time;
                if (task.Release is { } release)
                {
                    transaction.AddTask(Queue, release with { Sequence = transaction.Sequence, Time = time });
                }

                transaction.AddTask(
                    Queue,
                    new ReplicationTask(
                        ReplicationTaskKind.Delete,
                        transaction.Sequence,
                        time,
                        task.Key,
                        task.Order,
                        task.VersionId
                    )
                    {
                        Copy = task.Copy,
                        IsDeleteMarker = task.IsDeleteMarker,
                        StaysDeleted = task.IsDeleteMarker ? latest is not { IsDeleteMarker: false } : latest is null,
                    }
                );
            }
        }

        return true;
    }
}
