using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Inserts a version or delete marker from another server, preserving its ID, timestamp and position in the key's history. Applies no default
/// retention and publishes no event.
/// </summary>
internal sealed record AddImportedVersion : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required ObjectRecord Version { get; init; }

    /// <summary>
    /// Identifies a version to remove in the same transaction, by its <see cref="ObjectRecord.Order"/> (unique write timestamp). The
    /// command fails if that version is missing or locked.
    /// </summary>
    public long? Replaces { get; init; }

    /// <summary>True to keep the replaced version under another ID, if the bucket has versioning enabled. See <see cref="KeptVersions"/>.</summary>
    public bool KeepsReplaced { get; init; }

    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>The parts of a multipart object, already stored in the open upload <see cref="ObjectRecord.UploadId"/>.</summary>
    public ImmutableArray<PartRecord> Parts { get; init; } = [];

    /// <inheritdoc/>
    internal override bool IsUpload => true;

    public override int SizeBytes => 1024 + InlineBody.Length + (16 * Parts.Length);

    public override bool IsLarge => Parts.Length >= ManyRows;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Object(BucketId, Version.Key);
        rows.Version(BucketId, Version.Key, Version.VersionId);
    }

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var current = transaction.FindObject(BucketId, Version.Key);
        var replaced = Replaces is { } order ? transaction.FindAt(BucketId, Version.Key, order, current) : null;
        var keeps = KeepsReplaced && bucket.Versioning == VersioningState.Enabled;
        if (Check(transaction, bucket, current, replaced, keeps) is var status and not WriteStatus.Done)
        {
            return new WriteOutcome(status);
        }

        if (replaced is not null)
        {
            // A locked version keeps its ID too, so that the ID always names the protected content.
            if (keeps && !replaced.Lock.ForbidsRemoval(Time, bypassesGovernance: false))
            {
                transaction.Keep(bucket, replaced, isCurrent: ReferenceEquals(replaced, current), Time);
            }
            else if (!transaction.TryRemove(BucketId, replaced, current, Time, bypassesGovernance: false))
            {
                return new WriteOutcome(WriteStatus.ObjectLocked);
            }

            current = transaction.FindObject(BucketId, Version.Key);
        }

        // The replaced version, if any, has already been removed, so a failure here would lose it. Check() has therefore already ruled out
        // every reason to reject the insertion.
        var outcome = new RestoreVersion
        {
            Time = Time,
            Bucket = bucket,
            Version = Version,
            Mode = RestoreMode.Original,
            LatestOrder = (current ?? transaction.FindNewestVersion(BucketId, Version.Key))?.Order,
            InlineBody = InlineBody,
            Parts = Parts,
            IsQuotaChecked = true,
        }.Apply(transaction);
        if (replaced is not null)
        {
            transaction.ReplicateRemoval(bucket, [replaced], Time);
        }

        return outcome;
    }

    private WriteStatus Check(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord? current,
        ObjectRecord? replaced,
        bool keeps
    )
    {
        if (bucket.Versioning == VersioningState.Unversioned && (!Version.IsNull || Version.IsDeleteMarker))
        {
            return WriteStatus.VersioningRequired;
        }

        if (Version.Lock.ForbidsRemoval(Time, bypassesGovernance: false) && !bucket.ObjectLockEnabled)
        {
            return WriteStatus.BucketNotLocked;
        }

        var sameId =
            current?.VersionId == Version.VersionId
                ? current
                : transaction.FindVersion(BucketId, Version.Key, Version.VersionId);
        var sameOrder = transaction.FindAt(BucketId, Version.Key, Version.Order, current);
        if (
            replaced?.Order != Replaces
            || (sameId is not null && sameId.Order != Replaces)
            || (sameOrder is not null && (keeps || sameOrder.Order != Replaces))
        )
        {
            return WriteStatus.ObjectChanged;
        }

        if (Version.UploadId is not { } uploadId)
        {
            return Version.IsDeleteMarker
                ? WriteStatus.Done
                : transaction.GetRemainingQuota(bucket).Plus(keeps ? null : replaced).Decide(1, Version.Size);
        }

        // A multipart version needs no quota check here, because its parts were checked when they were stored.
        return
            transaction.FindUpload(BucketId, Version.Key, uploadId) is null
            || !CompleteUpload
                .DigestParts(transaction.ListParts(uploadId, after: 0))
                .AsSpan()
                .SequenceEqual(CompleteUpload.DigestParts(Parts))
            ? WriteStatus.PartChanged
            : WriteStatus.Done;
    }
}

/// <summary>Updates or removes an imported version, provided that it is unchanged since the caller read it.</summary>
internal sealed record ChangeImportedVersion : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The version as the caller read it.</summary>
    public required ObjectRecord Expected { get; init; }

    /// <summary>A record with the new tags, ACL, lock and <see cref="ObjectRecord.ImportMark"/>, or null to remove the version.</summary>
    public required ObjectRecord? Changed { get; init; }

    /// <summary>The sender's <see cref="ReplicationState.Origin"/>, if replication makes the change.</summary>
    public string? Origin { get; init; }

    /// <summary>True if the removal must not bring an older replica from <see cref="Origin"/> back. A delete marker then hides that replica.</summary>
    public bool StaysDeleted { get; init; }

    /// <summary>The event of a removal that replication makes. An import has none.</summary>
    public EventIntent? Event { get; init; }

    public override bool FreesSpace => Changed is null;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Object(BucketId, Expected.Key);
    }

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var current = transaction.FindObject(BucketId, Expected.Key);
        if (
            transaction.FindAt(BucketId, Expected.Key, Expected.Order, current) is not { } version
            || !IsExpected(version)
        )
        {
            return new WriteOutcome(WriteStatus.ObjectChanged);
        }

        if (Changed is null)
        {
            if (!transaction.TryRemove(BucketId, version, current, Time, bypassesGovernance: false))
            {
                return new WriteOutcome(WriteStatus.ObjectLocked);
            }

            if (
                StaysDeleted
                && transaction.FindObject(BucketId, version.Key) is { } exposed
                && exposed.Order < version.Order
                && PromoteReplica.IsFrom(Origin, exposed)
            )
            {
                transaction.PutMarker(
                    bucket,
                    version.Key,
                    bucket.OwnerId,
                    exposed,
                    salt: version.Order,
                    Time,
                    Event,
                    isExpiration: true
                );
            }

            if (Origin is null)
            {
                transaction.HideKept(bucket, version, Time);
            }

            transaction.PublishRemoval(Event, bucket, version, current, transaction.NextOrder(Time));
            transaction.LogRemoval(bucket, version, Time);
            transaction.ReplicateRemoval(bucket, [version], Time, Origin);
            return new WriteOutcome(WriteStatus.Done);
        }

        if (Changed.Lock.ForbidsRemoval(Time, bypassesGovernance: false) && !bucket.ObjectLockEnabled)
        {
            return new WriteOutcome(WriteStatus.BucketNotLocked);
        }

        if (!version.Lock.AllowsRetention(Changed.Lock.Mode, Changed.Lock.RetainUntil, Time, bypassesGovernance: true))
        {
            return new WriteOutcome(WriteStatus.ObjectLocked);
        }

        var updated = version with
        {
            Tags = Changed.Tags,
            Acl = Changed.Acl,
            Lock = Changed.Lock,
            ImportMark = Changed.ImportMark,
        };
        updated = transaction.ReplicateChange(
            bucket,
            updated,
            AttributeChanges.Between(version, updated),
            Time,
            Origin
        );
        if (ReferenceEquals(version, current))
        {
            transaction.PutObject(BucketId, updated);
        }
        else
        {
            transaction.PutVersion(BucketId, updated);
        }

        return new WriteOutcome(WriteStatus.Done, version.Order);
    }

    private bool IsExpected(ObjectRecord version) =>
        version.ImportMark == Expected.ImportMark
        && version.Lock == Expected.Lock
        && version.Tags.SequenceEqual(Expected.Tags)
        && ImportedVersionSteps.AreEqual(version.Acl, Expected.Acl);
}

/// <summary>Replaces a bucket's settings, provided that they are unchanged since the caller read them. Publishes no event.</summary>
internal sealed record SetImportedSettings : MetadataCommand<WriteOutcome>
{
    /// <summary>The bucket as the caller read it.</summary>
    public required BucketRecord Expected { get; init; }

    public required BucketRecord Changed { get; init; }

    public override int SizeBytes => 1024 + (2 * Changed.Configurations.Values.Sum(document => document.Length));

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Expected.Name, Expected.BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (
            (bucket.Versioning, bucket.ObjectLockEnabled, bucket.DefaultRetention)
                != (Expected.Versioning, Expected.ObjectLockEnabled, Expected.DefaultRetention)
            || !ImportedVersionSteps.AreEqual(bucket.Acl, Expected.Acl)
            || !bucket.Configurations.SequenceEqual(Expected.Configurations)
        )
        {
            return new WriteOutcome(WriteStatus.ObjectChanged);
        }

        var changed = bucket with
        {
            Versioning = ReplicationPlan.Of(bucket) is null ? Changed.Versioning : VersioningState.Enabled,
            ObjectLockEnabled = Changed.ObjectLockEnabled,
            DefaultRetention = Changed.DefaultRetention,
            Acl = Changed.Acl,
            Configurations = Changed.Configurations,
        };
        transaction.PutBucket(FormerLifecycle.Record(bucket, changed, Time));
        return new WriteOutcome(WriteStatus.Done, transaction.NextOrder(Time));
    }
}

/// <summary>Lookups and comparisons shared by the bucket import commands.</summary>
internal static class ImportedVersionSteps
{
    /// <summary>Finds the current object, noncurrent version or delete marker with the given order (unique write timestamp).</summary>
    public static ObjectRecord? FindAt(
        this IMetadataTransaction transaction,
        long bucketId,
        string key,
        long order,
        ObjectRecord? current
    ) => current?.Order == order ? current : transaction.FindVersion(bucketId, key, order);

    public static bool AreEqual(AccessControlList one, AccessControlList other) =>
        one.OwnerId == other.OwnerId && one.Grants.SequenceEqual(other.Grants);
}
