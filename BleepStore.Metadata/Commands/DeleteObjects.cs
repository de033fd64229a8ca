using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>An entry in a <see cref="DeleteObjects"/> command.</summary>
/// <param name="Key">The key.</param>
/// <param name="IfMatch">The unquoted ETag that the object must have, <c>*</c> for any ETag, or null for no condition.</param>
/// <param name="VersionId">The version to delete permanently, or null to delete the key according to the bucket's versioning state.</param>
internal sealed record ObjectToDelete(string Key, string? IfMatch = null, string? VersionId = null)
{
    /// <summary>If set, an existing object is deleted only if it has this size.</summary>
    public long? IfSize { get; init; }

    /// <summary>If set, an existing object is deleted only if it has this modification time, at second or millisecond precision.</summary>
    public DateTimeOffset? IfLastModified { get; init; }

    /// <summary>If set, an existing object is deleted only if this account owns it.</summary>
    public string? OnlyOf { get; init; }

    public WriteCondition Condition =>
        new(IfMatch, IfNoneMatch: false)
        {
            IfSize = IfSize,
            IfLastModified = IfLastModified,
            OnlyOf = OnlyOf,
        };
}

/// <summary>
/// Deletes up to 1,000 keys or versions independently; a failed condition affects only its own entry. In a versioned bucket, an entry without a
/// version id creates a delete marker. Deleting a missing key or version succeeds.
/// </summary>
internal sealed record DeleteObjects : MetadataCommand<ImmutableArray<WriteOutcome>>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required ImmutableArray<ObjectToDelete> Keys { get; init; }

    /// <summary>The caller's canonical id, which becomes the owner of any delete markers.</summary>
    public string OwnerId { get; init; } = "";

    /// <summary>A random value used to generate the version ids of delete markers.</summary>
    public long VersionSalt { get; init; }

    /// <summary>
    /// True if the bucket was versioned when the request was made, so that entries without a version id are expected to add delete markers.
    /// Used only to compute <see cref="FreesSpace"/>.
    /// </summary>
    public bool AddsMarkers { get; init; }

    /// <summary>True if the caller asked to bypass governance retention and is authorized to do so.</summary>
    public bool BypassesGovernance { get; init; }

    /// <summary>
    /// The idempotency key for a conditional delete of one object. Null unless the request has an AWS SDK invocation id, which stays the
    /// same across retries.
    /// </summary>
    public RetryIdentity? Retry { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>The timestamp of new delete markers, or null to use the command's time.</summary>
    internal DateTimeOffset? MarkerTime { get; init; }

    /// <summary>True to delete versions only here, whatever the bucket's replication rules say.</summary>
    internal bool KeepsReplicas { get; init; }

    /// <summary>The number of the bucket's replication destinations. Used only to split the command.</summary>
    internal int ReplicationDestinations { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => !AddsMarkers || Keys.All(key => key.VersionId is not null);

    /// <inheritdoc/>
    public override int SizeBytes => 256 * Keys.Length;

    /// <inheritdoc/>
    public override bool IsLarge => Keys.Length >= ManyRows;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        foreach (var key in Keys)
        {
            rows.Object(BucketId, key.Key);
            if (key.VersionId is { } versionId)
            {
                rows.Version(BucketId, key.Key, versionId);
            }
        }
    }

    // Each key can change up to five rows: the object, a version, a garbage collection entry, and one or two events. A
    // permanent deletion adds one, and each replication destination up to three.

    /// <inheritdoc/>
    internal override CommandParts<ImmutableArray<WriteOutcome>>? Split(int rows) =>
        Retry is not null
            ? null
            : CommandParts.Of<ObjectToDelete, ImmutableArray<WriteOutcome>>(
                Keys,
                rows / ((Keys.Any(key => key.VersionId is not null) ? 7 : 6) + (3 * ReplicationDestinations)),
                Event,
                (keys, intent) => this with { Keys = keys, Event = intent },
                CommandParts.Concat
            );

    /// <inheritdoc/>
    public override ImmutableArray<WriteOutcome> Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return [.. Keys.Select(_ => new WriteOutcome(WriteStatus.BucketMissing))];
        }

        if (
            Retry is not null
            && transaction.FindOperation(Retry.Id) is { } remembered
            && remembered.Fingerprint.Span.SequenceEqual(Retry.Fingerprint.Span)
        )
        {
            return [remembered.Outcome];
        }

        var outcomes = ImmutableArray.CreateBuilder<WriteOutcome>(Keys.Length);
        var removed = KeepsReplicas || ReplicationPlan.Of(bucket) is null ? null : new List<ObjectRecord>();
        foreach (var key in Keys)
        {
            outcomes.Add(Delete(transaction, bucket, key, removed));
        }

        foreach (var versions in removed?.GroupBy(version => version.Key, StringComparer.Ordinal) ?? [])
        {
            transaction.ReplicateRemoval(bucket, [.. versions], Time);
        }

        if (Retry is not null && outcomes[0] is { IsDone: true } done)
        {
            transaction.ForgetOperations((Time - RetryIdentity.Memory).UtcTicks, limit: 2);
            transaction.PutOperation(new RememberedOperation(Retry.Id, Retry.Fingerprint, done.Order, done));
        }

        return outcomes.DrainToImmutable();
    }

    private WriteOutcome Delete(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectToDelete key,
        List<ObjectRecord>? removed
    )
    {
        // Conditions apply to the current object, even when deleting an older version.
        var current = transaction.FindObject(BucketId, key.Key);
        var decision = key.Condition.Decide(current);
        if (decision != WriteStatus.Done)
        {
            return new WriteOutcome(decision);
        }

        if (key.VersionId is { } versionId)
        {
            return DeleteVersion(transaction, bucket, key.Key, versionId, current, removed);
        }

        if (bucket.Versioning != VersioningState.Unversioned)
        {
            var marker = transaction.PutMarker(
                bucket,
                key.Key,
                OwnerId,
                current,
                VersionSalt,
                MarkerTime ?? Time,
                Event
            );
            return new WriteOutcome(
                WriteStatus.Done,
                marker.Order,
                marker.VersionId,
                marker.LastModified,
                IsDeleteMarker: true
            );
        }

        var order = transaction.NextOrder(Time);
        if (current is null)
        {
            return new WriteOutcome(WriteStatus.Done, order);
        }

        transaction.ReleaseData(current);
        transaction.DeleteObject(BucketId, key.Key);
        transaction.AddToCounters(BucketId, -1, -current.Size);
        transaction.PublishRemoval(Event, bucket, current, current, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }

    private WriteOutcome DeleteVersion(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        string key,
        string versionId,
        ObjectRecord? current,
        List<ObjectRecord>? removed
    )
    {
        var version =
            current is not null && current.VersionId == versionId
                ? current
                : transaction.FindVersion(BucketId, key, versionId);
        if (version is null)
        {
            return new WriteOutcome(WriteStatus.Done, transaction.NextOrder(Time), versionId);
        }

        if (transaction.TryDelete(bucket, version, current, Time, Event, BypassesGovernance) is not { } order)
        {
            return new WriteOutcome(WriteStatus.ObjectLocked);
        }

        removed?.Add(version);
        transaction.LogRemoval(bucket, version, Time);
        return new WriteOutcome(WriteStatus.Done, order, versionId, IsDeleteMarker: version.IsDeleteMarker);
    }
}
