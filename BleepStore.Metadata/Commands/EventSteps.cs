using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Adds a command's events to the outbox (the queue of undelivered events), with the targets that exist when the command is applied (ADR 19).
/// A null intent adds nothing.
/// </summary>
internal static class EventSteps
{
    public const string ObjectCreated = "object.created";
    public const string ObjectDeleted = "object.deleted";
    public const string ObjectsDeleted = "objects.deleted";
    public const string VersionDeleted = "object.version.deleted";

    private const string Removal = "s3:ObjectRemoved";

    /// <summary>Adds an event about a bucket or, given a key, about an upload.</summary>
    public static void EnqueueEvent(
        this IMetadataTransaction transaction,
        EventIntent? intent,
        BucketRecord bucket,
        long order,
        string key = "",
        long size = 0,
        string eTag = ""
    )
    {
        if (intent?.RoutedFor(bucket) is { } routed)
        {
            transaction.AddRows(routed, bucket.Name, key, order, versionId: "", size, eTag);
        }
    }

    /// <summary>Adds an event about a version.</summary>
    /// <param name="order">The event's sequencer, which must be newly taken.</param>
    public static void EnqueueEvent(
        this IMetadataTransaction transaction,
        EventIntent? intent,
        string bucket,
        ObjectRecord version,
        long order
    )
    {
        if (intent is not null && transaction.FindBucket(bucket) is { } found && intent.RoutedFor(found) is { } routed)
        {
            transaction.AddRows(routed, bucket, version, order);
        }
    }

    /// <summary>Reports that a version or delete marker has become the latest of its key.</summary>
    /// <param name="order">The event's sequencer, which must be newly taken.</param>
    public static void PublishLatest(
        this IMetadataTransaction transaction,
        EventIntent? intent,
        BucketRecord bucket,
        ObjectRecord latest,
        long order
    )
    {
        if (intent?.RoutedFor(bucket) is { } routed)
        {
            var change = latest.IsDeleteMarker ? AsRemoval(routed, "DeleteMarkerCreated") : routed;
            transaction.AddRows(change, bucket.Name, latest, order);
        }
    }

    /// <summary>Reports a permanent deletion that has just been made, and what it did to the key's current object.</summary>
    /// <param name="before">The current object before the deletion.</param>
    /// <param name="order">The event's sequencer, which must be newly taken.</param>
    public static void PublishRemoval(
        this IMetadataTransaction transaction,
        EventIntent? intent,
        BucketRecord bucket,
        ObjectRecord removed,
        ObjectRecord? before,
        long order
    )
    {
        if (intent?.RoutedFor(bucket) is not { } routed)
        {
            return;
        }

        var isVersioned = bucket.Versioning != VersioningState.Unversioned;
        var after = isVersioned ? transaction.FindObject(bucket.BucketId, removed.Key) : null;
        var isGone = before is not null && after is null;
        var removal = AsRemoval(routed, "Delete");

        // The missing ID tells delivery that the command cannot have made another version of the key current.
        var reported = isVersioned ? removed : removed with { VersionId = "" };
        transaction.AddRows(isGone ? removal : removal with { Type = VersionDeleted }, bucket.Name, reported, order);
        if (after is not null && after.Order != before?.Order)
        {
            // S3 has no notification for a version that becomes current again, so the event has no name.
            var next = transaction.NextOrder(new DateTimeOffset(order, TimeSpan.Zero));
            transaction.AddRows(routed with { Type = ObjectCreated, Name = "" }, bucket.Name, after, next);
        }
    }

    // A restore or a promotion describes itself as a creation, although it can also add a delete marker or remove one.
    private static EventIntent AsRemoval(EventIntent intent, string result)
    {
        var family = intent.Name.StartsWith("s3:ObjectCreated:", StringComparison.Ordinal) ? Removal : intent.Name;
        return intent with
        {
            Type = intent.Type == ObjectsDeleted ? ObjectsDeleted : ObjectDeleted,
            Name = family.Length == 0 ? "" : $"{family}:{result}",
        };
    }

    private static EventIntent WithHeaders(EventIntent intent, ObjectRecord version) =>
        intent.Details is not { } details
            ? intent
            : intent with
            {
                Details = details
                    .SetItem("content-type", version.Headers.ContentType ?? "")
                    .SetItems(
                        version.UserMetadata.Select(pair => KeyValuePair.Create("x-amz-meta-" + pair.Key, pair.Value))
                    ),
            };

    private static void AddRows(
        this IMetadataTransaction transaction,
        EventIntent routed,
        string bucket,
        ObjectRecord version,
        long order
    ) =>
        transaction.AddRows(
            WithHeaders(routed, version),
            bucket,
            version.Key,
            order,
            version.VersionId,
            version.Size,
            version.ETag
        );

    private static void AddRows(
        this IMetadataTransaction transaction,
        EventIntent routed,
        string bucket,
        string key,
        long order,
        string versionId,
        long size,
        string eTag
    )
    {
        // Write one outbox row per target (broker or webhook), so that each target acknowledges the event independently. Distinct() is
        // needed because several notification rules can name the same target.
        var ruleTargets = routed
            .Rules.Where(rule => rule.Matches(routed.Name, key))
            .Select(rule => rule.Target)
            .Distinct(StringComparer.Ordinal);
        foreach (var target in routed.Targets.Concat(ruleTargets))
        {
            var row = routed with { Targets = [target], Rules = [], Router = null };
            transaction.AddEvent(row, bucket, key, order, versionId, size, eTag);
            routed.Router?.OnQueued(target);
        }
    }
}
