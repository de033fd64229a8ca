using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Updates a version's metadata without changing its data, its position in the key's history or its modification time.</summary>
internal abstract record ObjectChange : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required string Key { get; init; }

    /// <summary>The version to update, or null for the current object.</summary>
    public string? VersionId { get; init; }

    /// <summary>
    /// The expected <see cref="ObjectRecord.Order"/> (unique write timestamp) of the version, or null to skip the check. The check makes
    /// the command fail if the object was replaced after the request was authorized.
    /// </summary>
    public long? ObjectOrder { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>Updates a version's Object Lock settings. The change is rejected if the callback returns null.</summary>
    private protected WriteOutcome UpdateLock(
        IMetadataTransaction transaction,
        VersionAttributes attribute,
        Func<ObjectLock, ObjectLock?> change
    ) =>
        transaction.FindBucket(Bucket, BucketId) is { ObjectLockEnabled: false }
            ? new WriteOutcome(WriteStatus.BucketNotLocked)
            : Update(transaction, attribute, version =>
                change(version.Lock) is { } changed ? version with { Lock = changed } : null
            );

    /// <summary>Updates the current or specified version. Returns ObjectLocked if the callback returns null.</summary>
    /// <param name="attribute">What the request sets. It is replicated even if it keeps its value, which may differ at a destination.</param>
    private protected WriteOutcome Update(
        IMetadataTransaction transaction,
        VersionAttributes attribute,
        Func<ObjectRecord, ObjectRecord?> change
    )
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var current = transaction.FindObject(BucketId, Key);
        var version =
            VersionId is not { } versionId || current?.VersionId == versionId
                ? current
                : transaction.FindVersion(BucketId, Key, versionId);
        if (version is null)
        {
            return new WriteOutcome(VersionId is null ? WriteStatus.KeyMissing : WriteStatus.VersionMissing);
        }

        if (version.IsDeleteMarker)
        {
            return new WriteOutcome(WriteStatus.IsDeleteMarker, VersionId: version.VersionId);
        }

        if (ObjectOrder is not null && ObjectOrder != version.Order)
        {
            return new WriteOutcome(WriteStatus.ObjectChanged);
        }

        if (change(version) is not { } changed)
        {
            return new WriteOutcome(WriteStatus.ObjectLocked);
        }

        changed = transaction.ReplicateChange(bucket, changed, attribute, Time);
        Invariant.Check(
            changed.Key == version.Key && changed.Order == version.Order && changed.Segments == version.Segments,
            "A change of tags, ACL or lock must keep the version and its data."
        );
        Invariant.Check(
            version.Lock.AllowsRetention(changed.Lock.Mode, changed.Lock.RetainUntil, Time, bypassesGovernance: true),
            "Compliance retention must never be shortened."
        );
        var changeOrder = transaction.NextOrder(Time);
        if (ReferenceEquals(version, current))
        {
            transaction.PutObject(BucketId, changed);
        }
        else
        {
            transaction.PutVersion(BucketId, changed);
        }

        var keepsAcl = attribute == VersionAttributes.Acl && changed.Acl.IsSameAs(version.Acl);
        transaction.EnqueueEvent(keepsAcl ? null : Event, Bucket, version, changeOrder);
        return WriteOutcome.Of(bucket, version) with { Order = changeOrder };
    }
}
