using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Makes a stored version the latest of its key, because it is the latest at a site that replicates here. The version keeps its ID, and no data
/// is removed. Fails with <see cref="WriteStatus.PreconditionFailed"/> if that would hide what others wrote.
/// </summary>
/// <param name="Origin">The sender's <see cref="ReplicationState.Origin"/>.</param>
internal sealed record PromoteReplica(string Bucket, long BucketId, string Key, string VersionId, string? Origin)
    : MetadataCommand<WriteOutcome>
{
    public const int MaxRemovedMarkers = 4;

    /// <summary>The IDs of versions that the sender knows to be superseded or withdrawn, wherever they were written.</summary>
    public ImmutableArray<string> Supersedes { get; init; } = [];

    /// <summary>
    /// Delete markers above the version that were written by this time are removed, so that both sites keep the same history. A later one has
    /// overtaken the request, and still exists at the sender. Null keeps all markers.
    /// </summary>
    public DateTimeOffset? RemovesMarkersUntil { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>Returns whether a version is a replica from a sender. A BleepStore replica whose origin was not recorded counts for every sender.</summary>
    public static bool IsFrom(string? origin, ObjectRecord version) =>
        version.Replication is { IsReplica: true } replica
        && (
            replica.Origin is null
                ? version.IsNull || VersionIds.CouldBeGiven(version.VersionId)
                : replica.Origin == origin
        );

    /// <summary>Returns whether a version is a delete marker that a lifecycle rule added.</summary>
    public static bool IsExpiration(ObjectRecord version) =>
        version is { IsDeleteMarker: true, Replication: not { IsReplica: true } }
        && (version.Replication is { Copies.IsEmpty: true } || (version.Rank != 0 && version.Rank < version.Order));

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Object(BucketId, Key);
        rows.Version(BucketId, Key, VersionId);
    }

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (
            transaction.FindLatest(BucketId, Key) is not { } hiding
            || (hiding.VersionId == VersionId ? hiding : transaction.FindVersion(BucketId, Key, VersionId))
                is not { } version
        )
        {
            return new WriteOutcome(WriteStatus.VersionMissing);
        }

        if (hiding.Order == version.Order || (hiding.IsDeleteMarker && version.IsDeleteMarker))
        {
            return new WriteOutcome(WriteStatus.Done);
        }

        if (!MayHide(hiding))
        {
            return new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        // A marker that was written before the version belongs to the history of both sites.
        var latest = hiding;
        for (
            var left = MaxRemovedMarkers;
            left > 0
                && latest.IsDeleteMarker
                && latest.LastModified >= version.LastModified
                && latest.LastModified <= RemovesMarkersUntil
                && MayHide(latest);
            left--
        )
        {
            transaction.RemoveFromHistory(BucketId, latest, current: null);
            transaction.LogRemoval(bucket, latest, Time);
            transaction.PublishRemoval(Event, bucket, latest, before: null, transaction.NextOrder(Time));
            latest = transaction.FindLatest(BucketId, Key)!;
        }

        var promoted = latest.Order == version.Order ? version : Move(transaction, bucket, version, latest);
        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            promoted = transaction.QueueCurrent(bucket, destination, promoted, hiding, Time, Origin);
        }

        transaction.TryChange(BucketId, Key, promoted.Order, _ => promoted);
        transaction.ReviewChange(bucket, Key, hiding, promoted);
        return new WriteOutcome(WriteStatus.Done);
    }

    // The ID "null" does not identify a version.
    private bool MayHide(ObjectRecord version) =>
        IsFrom(Origin, version)
        || IsExpiration(version)
        || (!version.IsNull && Supersedes.Contains(version.VersionId, StringComparer.Ordinal));

    private ObjectRecord Move(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        ObjectRecord latest
    )
    {
        transaction.RemoveNoncurrent(BucketId, version);
        if (!latest.IsDeleteMarker)
        {
            transaction.DeleteObject(BucketId, Key);
            transaction.AddNoncurrent(BucketId, latest);
        }

        var moved = version with { Order = transaction.NextOrder(Time), Rank = AddReplica.OriginalOrderOf(version) };
        if (moved.IsDeleteMarker)
        {
            transaction.AddNoncurrent(BucketId, moved);
        }
        else
        {
            transaction.PutObject(BucketId, moved);
        }

        foreach (var segment in moved.Segments.Where(segment => segment.Kind != SegmentKind.Inline))
        {
            if (transaction.FindBlobOwner(segment.BlobId) is { } owner)
            {
                transaction.PutBlobOwner(owner with { Order = moved.Order });

                // A scan that has read the old owner row takes the blob for deleted.
                transaction.IndexChange(before: null, segment);
            }
        }

        transaction.AddToCounters(BucketId, (moved.IsDeleteMarker ? 0 : 1) - (latest.IsDeleteMarker ? 0 : 1), bytes: 0);
        transaction.PublishLatest(Event, bucket, moved, moved.Order);
        return moved;
    }
}
