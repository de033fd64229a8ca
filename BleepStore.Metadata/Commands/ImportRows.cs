using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Metadata.Commands;

/// <summary>A row from a metadata export.</summary>
/// <param name="Bucket">The name of the row's bucket, or empty if the row does not belong to a bucket.</param>
/// <param name="Row">The row. Any bucket id in it is ignored, because the bucket is looked up by name.</param>
internal readonly record struct ImportedRow(string Bucket, SnapshotRow Row);

/// <summary>
/// Imports rows from a metadata export and returns how many were written. A bucket's row must come before the rows of its contents, but the
/// versions of a key may arrive in any order. The command never schedules blobs for deletion, replaces a newer version, or weakens an
/// object lock.
/// </summary>
internal sealed record ImportRows : MetadataCommand<int>
{
    public required ImmutableArray<ImportedRow> Rows { get; init; }

    /// <summary>Whether imported rows overwrite existing ones.</summary>
    public bool Replaces { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => Rows.Sum(row => 512 + row.Row.InlineBody.Length);

    /// <inheritdoc/>
    public override bool IsLarge => Rows.Length >= ManyRows;

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<ImportedRow, int>(
            Rows,
            rows / ImportSteps.MaxChangesPerRow,
            part => this with { Rows = part },
            counts => counts.Sum()
        );

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction) => Rows.Count(row => TryImport(transaction, row));

    private bool TryImport(IMetadataTransaction transaction, ImportedRow imported)
    {
        switch (imported.Row.Record)
        {
            case AccountRecord account when Replaces || transaction.FindAccount(account.Id) is null:
                transaction.PutAccount(account);
                return true;
            case CredentialRecord credential when Replaces || transaction.FindCredential(credential.AccessKey) is null:
                transaction.PutCredential(credential);
                return true;
            case IdentityRecord identity
                when Replaces || transaction.FindIdentity(identity.AccountId, identity.Kind, identity.Name) is null:
                transaction.PutIdentity(identity);
                return true;
            case StoreKeyRecord key when transaction.FindStoreKey(key.Id) is null:
                transaction.PutStoreKey(key.Id, key.WrappedKey);
                return true;
            case SnapshotNumbers numbers:
                transaction.NextOrder(new DateTimeOffset(numbers.LastOrder, TimeSpan.Zero));
                return true;
            case BucketRecord bucket
                when transaction.FindBucket(bucket.Name) is var existing && (Replaces || existing is null):
                bucket = FormerLifecycle.Record(
                    existing,
                    ImportSteps.KeepReplication(ImportSteps.KeepProtection(bucket, existing), existing),
                    Time
                );
                transaction.PutBucket(bucket with { BucketId = existing?.BucketId ?? transaction.NextBucketId() });
                return true;
            case ManifestChunk chunk:
                transaction.PutManifestChunk(chunk);
                return true;
            case ObjectRecord or UploadRecord or PartRecord or CompletedUploadRecord:
                return transaction.FindBucket(imported.Bucket) is { } parent
                    && TryImport(transaction, imported.Row, parent);
            default:
                return false;
        }
    }

    private bool TryImport(IMetadataTransaction transaction, SnapshotRow row, BucketRecord bucket)
    {
        var bucketId = bucket.BucketId;
        switch (row.Record)
        {
            case UploadRecord upload when transaction.FindUpload(bucketId, upload.Key, upload.UploadId) is null:
                transaction.PutUpload(upload with { BucketId = bucketId });
                transaction.ResetUsage(bucketId);
                return true;
            case PartRecord part
                when transaction.FindPart(part.UploadId, part.PartNumber) is var existing
                    && (Replaces || existing is null):
                part = part with { Segments = ImportSteps.KeepLocations(part.Segments, existing?.Segments ?? []) };
                transaction.ReleaseSegments(existing?.Segments ?? []);
                transaction.PutPart(bucketId, row.Key, part);
                transaction.ResetUsage(bucketId);
                transaction.AttachData(
                    part.Segments,
                    row.InlineBody,
                    new BlobOwner(BlobId: 0, BucketId: 0, Key: null, Order: 0, part.UploadId, part.PartNumber),
                    isAccepted: true
                );
                transaction.QueueImportedBlobs(part.Segments);
                return true;
            case CompletedUploadRecord completed:
                transaction.PutCompletedUpload(completed with { BucketId = bucketId });
                return true;
            case ObjectRecord version:
                return TryImport(transaction, bucket, version, row.InlineBody);
            default:
                return false;
        }
    }

    private bool TryImport(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        ReadOnlyMemory<byte> inlineBody
    )
    {
        var bucketId = bucket.BucketId;
        var existing = transaction.FindSameVersion(bucketId, version);
        var current = transaction.FindObject(bucketId, version.Key);
        if (existing is not null)
        {
            var isSameWrite = existing.Order == version.Order;
            if (
                !Replaces
                || existing.Order > version.Order
                || (!isSameWrite && existing.Lock.ForbidsRemoval(Time, bypassesGovernance: false))
            )
            {
                return false;
            }

            version = ImportSteps.KeepProtection(version, existing, Time) with
            {
                Segments = ImportSteps.KeepLocations(version.Segments, existing.Segments),
            };
            transaction.UnlinkVersion(bucketId, existing);
        }

        transaction.InsertVersion(bucketId, Replicate(transaction, bucket, version, existing), inlineBody);
        if (ReplicationPlan.Of(bucket) is not null)
        {
            transaction.ReviewChange(bucket, version.Key, current, transaction.FindLatest(bucketId, version.Key));
        }

        transaction.QueueImportedBlobs(version.Segments);
        transaction.ScheduleRestoreEnd(bucket.Name, bucketId, version);
        return true;
    }

    private ObjectRecord Replicate(
        IMetadataTransaction transaction,
        BucketRecord bucket,
        ObjectRecord version,
        ObjectRecord? existing
    )
    {
        if (existing?.Order == version.Order)
        {
            var changed = version with { Replication = existing.Replication };
            return transaction.ReplicateChange(bucket, changed, AttributeChanges.Between(existing, changed), Time);
        }

        // Rules without a progress record came with the export, so the exported states belong to them. Resuming queues the unfinished versions.
        return
            ReplicationPlan.Of(bucket) is { } plan
            && !plan.Destinations.Any(destination =>
                transaction.FindProgress(new ReplicationQueue(bucket.BucketId, destination.Id)) is not null
            )
            ? version
            : transaction.ReplicateNew(bucket, version, Time, mayExist: true);
    }
}
