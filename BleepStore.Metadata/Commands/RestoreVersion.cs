using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>How <see cref="RestoreVersion"/> adds a version to an object's history.</summary>
internal enum RestoreMode
{
    /// <summary>Inserts the version at its original position, with its original ID and timestamp. Removes nothing.</summary>
    Original,

    /// <summary>Writes the version as the current version, like PutObject.</summary>
    NewVersion,

    /// <summary>
    /// Replaces the corrupt data of an existing version. That version must match the backup's version in ETag, size and position in the
    /// object's history. Its Object Lock settings, tags and ACL are unchanged.
    /// </summary>
    Repair,
}

/// <summary>Restores one object version or delete marker from a backup into a live bucket. Its blobs must already be durable.</summary>
internal sealed record RestoreVersion : MetadataCommand<WriteOutcome>
{
    /// <summary>The destination bucket as the caller read it. The command fails if the bucket's versioning state has changed since.</summary>
    public required BucketRecord Bucket { get; init; }

    public required ObjectRecord Version { get; init; }

    public required RestoreMode Mode { get; init; }

    /// <summary>
    /// The <see cref="ObjectRecord.Order"/> (unique write timestamp) of the latest version that the caller saw for this key, or null if the
    /// key had no versions. The command fails if the key has been written since.
    /// </summary>
    public required long? LatestOrder { get; init; }

    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>The parts of a multipart object, already stored in the open upload <see cref="ObjectRecord.UploadId"/>.</summary>
    public ImmutableArray<PartRecord> Parts { get; init; } = [];

    public long VersionSalt { get; init; }

    /// <summary>Published only if the version becomes the latest of its key. A consumer would take any other for the current one.</summary>
    public EventIntent? Event { get; init; }

    /// <summary>Whether the calling command has already checked the bucket's quota.</summary>
    public bool IsQuotaChecked { get; init; }

    public override int SizeBytes => 1024 + InlineBody.Length + (16 * Parts.Length);

    public override bool IsLarge => Parts.Length >= ManyRows;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket.Name);
        rows.Object(Bucket.BucketId, Version.Key);
    }

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket.Name, Bucket.BucketId) is not { } bucket
            || bucket.Versioning != Bucket.Versioning
        )
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var current = transaction.FindObject(bucket.BucketId, Version.Key);
        var existing =
            current?.Order == Version.Order
                ? current
                : transaction.FindVersion(bucket.BucketId, Version.Key, Version.Order);
        if (
            (current ?? transaction.FindNewestVersion(bucket.BucketId, Version.Key))?.Order != LatestOrder
            || !IsAllowed(transaction, current, existing)
        )
        {
            return new WriteOutcome(WriteStatus.ObjectChanged);
        }

        if (DecideQuota(transaction, bucket, current) is not WriteStatus.Done and var rejection)
        {
            return new WriteOutcome(rejection);
        }

        if (Version.UploadId is { } uploadId && !TryCompleteUpload(transaction, uploadId))
        {
            return new WriteOutcome(WriteStatus.PartChanged);
        }

        return WriteOutcome.Of(
            bucket,
            Mode switch
            {
                RestoreMode.Original => Insert(transaction, bucket, current),
                RestoreMode.Repair => Repair(transaction, existing!, isCurrent: ReferenceEquals(existing, current)),
                _ => transaction.PutCurrent(bucket, Version, InlineBody, current, VersionSalt, Time, Event),
            }
        );
    }

    private bool IsAllowed(IMetadataTransaction transaction, ObjectRecord? current, ObjectRecord? existing) =>
        Mode switch
        {
            RestoreMode.Original => existing is null
                && current?.VersionId != Version.VersionId
                && transaction.FindVersion(Bucket.BucketId, Version.Key, Version.VersionId) is null,
            RestoreMode.Repair => existing is not null
                && existing.ETag == Version.ETag
                && existing.Size == Version.Size,
            _ => true,
        };

    // A multipart version needs no quota check, because its parts were checked when they were stored.
    private WriteStatus DecideQuota(IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord? current) =>
        IsQuotaChecked || Mode == RestoreMode.Repair || Version.IsDeleteMarker || Version.UploadId is not null
            ? WriteStatus.Done
            : (
                Mode == RestoreMode.Original
                    ? transaction.GetRemainingQuota(bucket)
                    : transaction.GetRemainingQuota(bucket, Version.Key, current)
            ).Decide(1, Version.Size);

    private bool TryCompleteUpload(IMetadataTransaction transaction, string uploadId)
    {
        // The restored parts are staged in an ordinary multipart upload, so a client may have aborted that upload or replaced a part.
        if (
            transaction.FindUpload(Bucket.BucketId, Version.Key, uploadId) is not { } upload
            || !CompleteUpload
                .DigestParts(transaction.ListParts(uploadId, after: 0))
                .AsSpan()
                .SequenceEqual(CompleteUpload.DigestParts(Parts))
        )
        {
            return false;
        }

        CompleteUpload.WriteManifest(
            transaction,
            uploadId,
            [.. Parts.Select(part => new ManifestPart(part.PartNumber, part.Size))]
        );
        transaction.CloseUpload(upload, Parts.Sum(part => part.Size));
        return true;
    }

    private ObjectRecord Insert(IMetadataTransaction transaction, BucketRecord bucket, ObjectRecord? current)
    {
        // Later writes must sort after this version, even if the source store's clock was ahead.
        transaction.NextOrder(new DateTimeOffset(Version.Order, TimeSpan.Zero));
        var isLatest = LatestOrder is null || Version.Order > LatestOrder;
        var isCurrent = isLatest && !Version.IsDeleteMarker;
        var objects = isCurrent ? 1 : 0;
        if (isLatest && current is not null)
        {
            transaction.DeleteObject(Bucket.BucketId, current.Key);
            transaction.AddNoncurrent(Bucket.BucketId, current);
            objects--;
        }

        transaction.AddToCounters(Bucket.BucketId, objects, Version.Size);
        transaction.ForgetExpiry(Bucket.BucketId, Version);
        var version = transaction.ReplicateNew(bucket, Version, Time, mayExist: true);
        if (isLatest)
        {
            transaction.ReviewChange(bucket, version.Key, current, version);

            // The version's own order can be older than the key's last event.
            transaction.PublishLatest(Event, bucket, version, transaction.NextOrder(Time));
        }
        else
        {
            transaction.KeepLatest(bucket, version, Time);
        }

        return Put(transaction, version, isCurrent);
    }

    private ObjectRecord Repair(IMetadataTransaction transaction, ObjectRecord existing, bool isCurrent)
    {
        Invariant.Check(
            existing.Segments is not [var damaged, ..]
                || Version.Segments is not [var repaired, ..]
                || damaged.BlobId != repaired.BlobId,
            "A repair must not delete the data that it attaches."
        );
        transaction.ReleaseData(existing);
        return Put(
            transaction,
            existing with
            {
                Segments = Version.Segments,
                UploadId = Version.UploadId,
                PartCount = Version.PartCount,
                Checksum = Version.Checksum,
                Encryption = Version.Encryption,
            },
            isCurrent
        );
    }

    private ObjectRecord Put(IMetadataTransaction transaction, ObjectRecord version, bool isCurrent)
    {
        if (isCurrent)
        {
            transaction.PutObject(Bucket.BucketId, version);
        }
        else if (Mode == RestoreMode.Repair)
        {
            transaction.PutVersion(Bucket.BucketId, version);
        }
        else
        {
            transaction.AddNoncurrent(Bucket.BucketId, version);
        }

        transaction.AttachData(
            version.Segments,
            InlineBody,
            new BlobOwner(BlobId: 0, Bucket.BucketId, version.Key, version.Order, UploadId: null, PartNumber: 0)
        );
        return version;
    }
}
