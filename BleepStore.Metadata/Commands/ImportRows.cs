using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Metadata.Commands;

/// <summary>A row from another store's export.</summary>
/// <param name="Bucket">The name of the row's bucket, or empty if it has none.</param>
/// <param name="Row">The row, with the source store's bucket ids.</param>
public readonly record struct ImportedRow(string Bucket, SnapshotRow Row);

/// <summary>Merges rows from another store and returns the number imported.</summary>
public sealed record ImportRows : MetadataCommand<int>
{
    public required ImmutableArray<ImportedRow> Rows { get; init; }

    /// <summary>True to overwrite existing rows; false to keep them.</summary>
    public bool Replaces { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => Rows.Sum(row => 512 + row.Row.InlineBody.Length);

    /// <inheritdoc/>
    public override bool IsLarge => Rows.Length >= ManyRows;

    /// <inheritdoc/>
    internal override CommandParts<int>? Divide(int rows)
        => CommandParts.Of<ImportedRow, int>(Rows, rows / 6, part => this with { Rows = part }, counts => counts.Sum());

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
            case IdentityRecord identity when Replaces || transaction.FindIdentity(identity.AccountId, identity.Kind, identity.Name) is null:
                transaction.PutIdentity(identity);
                return true;
            case StoreKeyRecord key when transaction.FindStoreKey(key.Id) is null:
                transaction.PutStoreKey(key.Id, key.WrappedKey);
                return true;
            case SnapshotNumbers numbers:
                transaction.NextOrder(new DateTimeOffset(numbers.LastOrder, TimeSpan.Zero));
                return true;
            case BucketRecord bucket: return TryImport(transaction, bucket);
            case ManifestChunk chunk:
                transaction.PutManifestChunk(chunk);
                return true;
            case ObjectRecord or UploadRecord or PartRecord or CompletedUploadRecord:
                return transaction.FindBucket(imported.Bucket) is { } there && TryImport(transaction, imported.Row, there.BucketId);
            default:
                return false;
        }
    }

    private bool TryImport(IMetadataTransaction transaction, BucketRecord bucket)
    {
        var present = transaction.FindBucket(bucket.Name);
        if (present is not null && !Replaces)
        {
            return false;
        }

        transaction.PutBucket(bucket with { BucketId = present?.BucketId ?? transaction.NextBucketId() });
        return true;
    }

    private bool TryImport(IMetadataTransaction transaction, SnapshotRow row, long bucketId)
    {
        switch (row.Record)
        {
            case UploadRecord upload when transaction.FindUpload(bucketId, upload.Key, upload.UploadId) is null:
                transaction.PutUpload(upload with { BucketId = bucketId });
                return true;
            case PartRecord part when transaction.FindPart(part.UploadId, part.PartNumber) is null:
                transaction.PutPart(bucketId, row.Key, part);
                transaction.PutBytes(part.Segments, row.InlineBody, new BlobOwner(BlobId: 0, BucketId: 0, Key: null, Order: 0, part.UploadId, part.PartNumber));
                return true;
            case CompletedUploadRecord completed:
                transaction.PutCompletedUpload(completed with { BucketId = bucketId });
                return true;
            case ObjectRecord version:
                return TryImport(transaction, row, bucketId, version);
            default:
                return false;
        }
    }

    private bool TryImport(IMetadataTransaction transaction, SnapshotRow row, long bucketId, ObjectRecord version)
    {
        var newest = transaction.FindObject(bucketId, version.Key) ?? transaction.FindNewestVersion(bucketId, version.Key);
        var isCurrent = row.Kind == SnapshotRowKind.CurrentObject;
        if (newest is not null && (newest.Order == version.Order || transaction.FindVersion(bucketId, version.Key, version.Order) is not null))
        {
            return false;
        }

        // The newest row determines a key's current state, so only older versions can be added without replacing it.
        if (newest is not null && version.Order > newest.Order)
        {
            if (!Replaces || newest.IsDeleteMarker || !isCurrent)
            {
                return false;
            }

            transaction.DropBytes(newest);
            transaction.DeleteObject(bucketId, newest.Key);
            transaction.AddToCounters(bucketId, -1, -newest.Size);
            newest = null;
        }

        isCurrent &= newest is null;
        if (isCurrent)
        {
            transaction.PutObject(bucketId, version);
        }
        else if (newest is null && !version.IsDeleteMarker)
        {
            return false;
        }
        else
        {
            transaction.PutVersion(bucketId, version);
        }

        transaction.PutBytes(version.Segments, row.InlineBody, new BlobOwner(BlobId: 0, bucketId, version.Key, version.Order, UploadId: null, PartNumber: 0));
        transaction.AddToCounters(bucketId, isCurrent ? 1 : 0, version.Size);
        return true;
    }
}
