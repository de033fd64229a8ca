using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>The lifecycle action to apply to an object version.</summary>
internal enum ExpirationKind
{
    /// <summary>Deletes the current object. In a versioned bucket, this creates a delete marker.</summary>
    Current,

    /// <summary>Permanently deletes a noncurrent version or delete marker.</summary>
    Noncurrent,

    /// <summary>Removes a delete marker whose key has no other versions.</summary>
    Marker,
}

/// <summary>An object version that is due to expire.</summary>
/// <param name="Kind">The action to apply.</param>
/// <param name="Version">The version as it was when the rules were evaluated.</param>
/// <param name="KeptNewer">The number of newer noncurrent versions that must exist for this one to expire.</param>
internal sealed record Expiration(ExpirationKind Kind, ObjectRecord Version, int KeptNewer = 0)
{
    /// <summary>
    /// The version that triggered a rule that deletes all versions of a key, or null for other rules. The trigger is always the key's
    /// newest version. If the trigger has been replaced or retagged since the rule was evaluated, this expiration is skipped. The trigger
    /// itself is removed last, and only if no other version is left. The expiration that removes the trigger has the kind
    /// <see cref="ExpirationKind.Marker"/>.
    /// </summary>
    public ObjectRecord? Trigger { get; init; }
}

/// <summary>
/// Applies a batch of lifecycle expirations, each with its own outcome. Rejects the whole batch if the lifecycle rules have changed since
/// they were evaluated. Skips versions that were overwritten or retagged, are protected by Object Lock, are retained by
/// NewerNoncurrentVersions, have yet to be replicated, or are under the <see cref="LeftOutHold"/>.
/// </summary>
internal sealed record ExpireObjects : MetadataCommand<ImmutableArray<WriteOutcome>>
{
    /// <summary>The name of the bucket configuration (S3 subresource) that holds the lifecycle rules.</summary>
    public const string Configuration = "lifecycle";

    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The lifecycle configuration that was evaluated.</summary>
    public required string Rules { get; init; }

    public required ImmutableArray<Expiration> Expirations { get; init; }

    /// <summary>A random value used to generate the version ids of delete markers.</summary>
    public long VersionSalt { get; init; }

    /// <summary>
    /// True if the bucket was versioned when the rules were evaluated, so that expiring a current object is expected to add a delete
    /// marker. Used only to compute <see cref="FreesSpace"/>.
    /// </summary>
    public bool AddsMarkers { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>The timestamp of new delete markers, or null to use the command's time.</summary>
    internal DateTimeOffset? MarkerTime { get; init; }

    /// <summary>The number of the bucket's replication destinations. Used only to split the command.</summary>
    internal int ReplicationDestinations { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace =>
        !AddsMarkers || Expirations.All(expiration => expiration.Kind != ExpirationKind.Current);

    /// <inheritdoc/>
    public override int SizeBytes => 256 * Expirations.Length;

    /// <inheritdoc/>
    public override bool IsLarge => Expirations.Length >= ManyRows;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        foreach (var expiration in Expirations)
        {
            rows.Object(BucketId, expiration.Version.Key);
        }
    }

    /// <inheritdoc/>
    internal override CommandParts<ImmutableArray<WriteOutcome>>? Split(int rows) =>
        CommandParts.Of<Expiration, ImmutableArray<WriteOutcome>>(
            Expirations,
            rows
                / (
                    6 + ReplicationDestinations + (Expirations.Any(each => each.Version.ImportMark is not null) ? 2 : 0)
                ),
            Event,
            (part, intent) => this with { Expirations = part, Event = intent },
            CommandParts.Concat
        );

    /// <inheritdoc/>
    public override ImmutableArray<WriteOutcome> Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return RejectAll(WriteStatus.BucketMissing);
        }

        return bucket.Configurations.GetValueOrDefault(Configuration) == Rules
            ? [.. Expirations.Select(expiration => Expire(transaction, bucket, expiration))]
            : RejectAll(WriteStatus.PreconditionFailed);
    }

    private static bool IsKeptForReplication(BucketRecord bucket, ObjectRecord version, ExpirationKind kind)
    {
        if (ReplicationState.IsUnfinished(bucket, version))
        {
            return true;
        }

        var onlyAddsMarker = kind == ExpirationKind.Current && bucket.Versioning == VersioningState.Enabled;
        return !onlyAddsMarker && LeftOutHold.ListHolders(bucket, version).Any();
    }

    private ImmutableArray<WriteOutcome> RejectAll(WriteStatus status) =>
        [.. Expirations.Select(_ => new WriteOutcome(status))];

    private WriteOutcome Expire(IMetadataTransaction transaction, BucketRecord bucket, Expiration expiration)
    {
        var key = expiration.Version.Key;
        var order = expiration.Version.Order;
        var current = transaction.FindObject(BucketId, key);
        var newest = current ?? transaction.FindNewestVersion(BucketId, key);
        var isNewest = newest?.Order == order;
        if (
            ReplicationPlan.Of(bucket) is not null
            && transaction.FindAt(BucketId, key, order, current) is { } stored
            && IsKeptForReplication(bucket, stored, expiration.Kind)
        )
        {
            return new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        if (expiration.Trigger is { } trigger)
        {
            if (newest?.Order != trigger.Order || !newest.Tags.SequenceEqual(trigger.Tags))
            {
                return new WriteOutcome(WriteStatus.PreconditionFailed);
            }

            if (isNewest)
            {
                // Remove the newest version only if no other version is left. An older version may remain, for example because it is
                // locked, and removing the newest version would make that older version current.
                var isAlone =
                    transaction.CountNewerVersions(BucketId, key, order: 0, limit: 2) == (current is null ? 1 : 0);
                var outcome = isAlone
                    ? Remove(transaction, bucket, newest, current, newest)
                    : new WriteOutcome(WriteStatus.PreconditionFailed);
                transaction.ReviewChange(bucket, key, outcome.IsDone ? current : null, after: null);
                return outcome;
            }
        }

        if (expiration.Kind == ExpirationKind.Current)
        {
            return current is not null && isNewest && current.Tags.SequenceEqual(expiration.Version.Tags)
                ? Delete(transaction, bucket, current)
                : new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        // A delete marker expires only if it is the key's only version. The marker was the only version when the rules were evaluated. Any
        // version written since then would be newer than the marker, so it is enough to check that the marker is still the newest version.
        var version = transaction.FindVersion(BucketId, key, order);
        if (
            version is null
            || isNewest != (expiration.Kind == ExpirationKind.Marker)
            || !version.Tags.SequenceEqual(expiration.Version.Tags)
        )
        {
            return new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        // Count the newer versions again, because some may have been deleted. If the key has no current object, its newest version is a delete
        // marker. CountNewerVersions includes that marker but KeptNewer does not, so add one to the required count.
        var needed = expiration.KeptNewer + (current is null ? 1 : 0);
        if (expiration.KeptNewer > 0 && transaction.CountNewerVersions(BucketId, key, order, needed) < needed)
        {
            return new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        return Remove(transaction, bucket, version, current, newest!);
    }

    private WriteOutcome Delete(IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord current)
    {
        if (bucket.Versioning != VersioningState.Unversioned)
        {
            var needsRecord = current.ImportMark is not null && bucket.Versioning == VersioningState.Suspended;
            var replaced =
                needsRecord && !current.IsNull
                    ? transaction.FindVersion(BucketId, current.Key, ObjectRecord.NullVersion)
                    : current;
            var marker = transaction.PutMarker(
                bucket,
                current.Key,
                bucket.OwnerId,
                current,
                VersionSalt,
                MarkerTime ?? Time,
                Event,
                isExpiration: true
            );
            if (needsRecord)
            {
                transaction.LogNullMarker(BucketId, marker, replaced, Time);
            }

            return new WriteOutcome(
                WriteStatus.Done,
                marker.Order,
                marker.VersionId,
                marker.LastModified,
                IsDeleteMarker: true
            );
        }

        return Remove(transaction, bucket, current, current, newest: current) with
        {
            VersionId = null,
        };
    }

    private WriteOutcome Remove(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        ObjectRecord? current,
        ObjectRecord newest
    )
    {
        if (transaction.TryDelete(bucket, version, current, Time, Event, bypassesGovernance: false) is not { } order)
        {
            return new WriteOutcome(WriteStatus.ObjectLocked);
        }

        transaction.LogExpiry(BucketId, version, newest, Time);
        return new WriteOutcome(WriteStatus.Done, order, version.VersionId, IsDeleteMarker: version.IsDeleteMarker);
    }
}
