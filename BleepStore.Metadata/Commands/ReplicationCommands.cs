using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Replaces or deletes a bucket's replication rules. A destination that stays in the rules keeps its queue and its state.</summary>
internal sealed record SetBucketReplication : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The new rules, or null to delete them. This command assigns the destination IDs.</summary>
    public required ReplicationPlan? Plan { get; init; }

    /// <summary>The <see cref="ReplicationProgress.Home"/> of new destinations.</summary>
    public required string Home { get; init; }

    /// <summary>Returns whether two ARNs name the same destination.</summary>
    public Func<string, string, bool> IsSameArn { get; init; } = (one, other) => one == other;

    public override bool FreesSpace => Plan is null;

    public override int SizeBytes => 1024 + (4 * (Plan?.Document.Length ?? 0));

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (Plan is not null && bucket.Versioning != VersioningState.Enabled)
        {
            return new WriteOutcome(WriteStatus.VersioningRequired);
        }

        var before = ReplicationPlan.Of(bucket)?.Destinations ?? [];
        ImmutableArray<ReplicationDestination> after =
        [
            .. (Plan?.Destinations ?? []).Select(destination => Identify(transaction, destination, before)),
        ];
        foreach (var removed in before.Where(old => !after.Any(destination => destination.Id == old.Id)))
        {
            transaction.Retire(bucket, removed);
        }

        transaction.PutBucket(
            bucket with
            {
                Configurations = Plan is null
                    ? bucket.Configurations.Remove(ReplicationPlan.Configuration)
                    : bucket.Configurations.SetItem(
                        ReplicationPlan.Configuration,
                        (Plan with { Destinations = after }).Format()
                    ),
            }
        );
        return new WriteOutcome(WriteStatus.Done, transaction.NextOrder(Time));
    }

    private ReplicationDestination Identify(
        IMetadataTransaction transaction,
        ReplicationDestination destination,
        ImmutableArray<ReplicationDestination> before
    )
    {
        var kept = before.FirstOrDefault(old =>
            IsSameArn(old.Arn, destination.Arn) && old.LocalBucketId == destination.LocalBucketId
        );
        var queue = new ReplicationQueue(
            BucketId,
            kept?.Id ?? transaction.NextOrder(Time).ToString("x", CultureInfo.InvariantCulture)
        );

        // A restored bucket has no progress record. It gets none here, so that it stays paused.
        if ((kept is null ? new ReplicationProgress(Bucket, Home) : transaction.FindProgress(queue)) is { } progress)
        {
            var startsBackfill = destination.Rules.Any(rule =>
                rule.ReplicatesExisting && kept?.Rules.Any(rule.IsSameAs) != true
            );
            progress = startsBackfill
                ? progress.WithScan(scan => scan with { FollowsRules = true })
                : progress with
                {
                    Generation = progress.Generation + 1,
                };
            transaction.PutProperty(
                queue.Progress,
                (kept?.HasRulesOf(destination) == true ? progress : progress with { Survey = null }).Format()
            );
        }

        return destination with
        {
            Id = queue.DestinationId,
            Origin = kept?.Origin,
        };
    }
}

/// <summary>Selects the versions that <see cref="QueueVersions"/> queues.</summary>
[Flags]
internal enum QueueMode
{
    None = 0,

    /// <summary>Versions that a rule selects and that were never queued, or that changed while no rule covered them.</summary>
    Missing = 1,

    /// <summary>Pending and failed versions, whose tasks may have been lost with the queue.</summary>
    Unfinished = 2,

    /// <summary>Every selected version. The destination's copy is updated.</summary>
    Attributes = 4,

    /// <summary>Every selected version. The destination's copy is assumed to be lost.</summary>
    Data = 8,

    /// <summary>Rules also select replicas, to refill a site from the one that survived.</summary>
    Replicas = 16,
}

/// <summary>Queues existing versions for one destination, and returns the number queued.</summary>
internal sealed record QueueVersions : MetadataCommand<int>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required string DestinationId { get; init; }

    public required QueueMode Mode { get; init; }

    /// <summary>The versions, oldest first for each key.</summary>
    public required ImmutableArray<(string Key, long Order)> Versions { get; init; }

    public override int SizeBytes => 1024 * Versions.Length;

    public override bool IsLarge => Versions.Length >= ManyRows;

    /// <summary>Returns whether the command would queue a version.</summary>
    public static bool Selects(QueueMode mode, ReplicationDestination destination, ObjectRecord version) =>
        version.Replication?.Find(destination.Id) is not { } copy
            ? (mode & (QueueMode.Missing | QueueMode.Attributes | QueueMode.Data)) != QueueMode.None
                && destination.Select(version, mode.HasFlag(QueueMode.Replicas)) is not null
            : (mode & (QueueMode.Attributes | QueueMode.Data)) != QueueMode.None
                || (mode.HasFlag(QueueMode.Missing) && copy.IsStale && destination.FindByKey(version.Key) is not null)
                || (
                    mode.HasFlag(QueueMode.Unfinished)
                    && copy.Status is ReplicationStatus.Pending or ReplicationStatus.Failed
                );

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        foreach (var (key, _) in Versions)
        {
            rows.Object(BucketId, key);
        }
    }

    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<(string, long), int>(
            Versions,
            rows / 5,
            versions => this with { Versions = versions },
            counts => counts.Sum()
        );

    public override int Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket, BucketId) is not { } bucket
            || ReplicationPlan.Of(bucket)?.Find(DestinationId) is not { } destination
        )
        {
            return 0;
        }

        return Versions.Count(entry =>
            transaction.TryChange(BucketId, entry.Key, entry.Order, version =>
                Selects(Mode, destination, version) ? Queue(transaction, destination, version) : null
            )
        );
    }

    // The task has the version's own time, so the recovery point falls back to it until the version has arrived.
    private ObjectRecord Queue(
        IMetadataTransaction transaction,
        ReplicationDestination destination,
        ObjectRecord version
    )
    {
        var before = version.Replication?.Find(DestinationId);
        var queued = transaction.Queue(
            new ReplicationQueue(BucketId, DestinationId),
            version,
            version.LastModified < Time ? version.LastModified : Time,
            before is not null && Mode.HasFlag(QueueMode.Data)
                ? before with
                {
                    IsDelivered = false,
                    RemoteVersionId = null,
                }
                : before,
            mayExist: true
        );
        if (
            KeyDifference.Of(destination, version) is not null
            && transaction.FindLatest(BucketId, version.Key)?.Order == version.Order
        )
        {
            transaction.Review(BucketId, destination, version.Key, queued);
        }

        var isRepair = (Mode & (QueueMode.Attributes | QueueMode.Data)) != QueueMode.None;
        var isAddOnly = !isRepair && (before?.IsAddOnly ?? version.Replication is { IsReplica: true });
        var unsent = before is null && isAddOnly ? VersionAttributes.None : before?.Changes;
        var copy = queued.Replication!.Find(DestinationId)! with
        {
            IsAddOnly = isAddOnly,
            Changes = isRepair ? null : unsent,
        };
        return ReplicationState.With(queued, copy);
    }
}

/// <summary>
/// Changes the state of a destination that is still in its bucket's rules. Returns the previous state, or null if there was none.
/// </summary>
/// <param name="Change">A pure function from the stored state, which a restored bucket lacks, to the new one.</param>
internal sealed record UpdateReplicationProgress(
    string Bucket,
    ReplicationQueue Queue,
    Func<ReplicationProgress?, ReplicationProgress?> Change
) : MetadataCommand<ReplicationProgress?>
{
    /// <summary>The stored form that the bucket's rules must have, or null for any.</summary>
    public string? Rules { get; init; }

    public override bool FreesSpace => true;

    public override ReplicationProgress? Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket, Queue.BucketId) is not { } bucket
            || ReplicationPlan.Of(bucket)?.Find(Queue.DestinationId) is null
            || (Rules is not null && Rules != bucket.Configurations[ReplicationPlan.Configuration])
        )
        {
            return null;
        }

        var before = transaction.FindProgress(Queue);
        if (Change(before)?.Format() is { } after && after != before?.Format())
        {
            transaction.PutProperty(Queue.Progress, after);
        }

        return before;
    }
}
