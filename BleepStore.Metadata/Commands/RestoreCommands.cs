using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Restores snapshot rows into a new store. Also rebuilds the bucket counters and the rows that map each blob to its object or part.
/// </summary>
internal sealed record RestoreRows : MetadataCommand<bool>
{
    /// <summary>The store property that holds <see cref="Position"/> while a restore writes its rows.</summary>
    internal const string PositionProperty = "restored_rows";

    public required ImmutableArray<SnapshotRow> Rows { get; init; }

    /// <summary>The number of rows that are restored once this command commits, or null not to record it.</summary>
    internal long? Position { get; init; }

    /// <summary>The names of the rows' buckets by ID, which the schedule of restore periods needs.</summary>
    internal ImmutableDictionary<long, string> BucketNames { get; init; } = ImmutableDictionary<long, string>.Empty;

    /// <inheritdoc/>
    public override int SizeBytes => Rows.Sum(row => 512 + row.InlineBody.Length);

    /// <inheritdoc/>
    public override bool IsLarge => Rows.Length >= ManyRows;

    /// <inheritdoc/>
    internal override CommandParts<bool>? Split(int rows) =>
        Position is not null
            ? null
            : CommandParts.Of<SnapshotRow, bool>(Rows, rows / 6, part => this with { Rows = part }, _ => true);

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        foreach (var row in Rows)
        {
            Restore(transaction, row);
        }

        if (Position is { } position)
        {
            transaction.PutProperty(PositionProperty, position.ToString(CultureInfo.InvariantCulture));
        }

        return true;
    }

    private void Restore(IMetadataTransaction transaction, SnapshotRow row)
    {
        switch (row.Record)
        {
            case AccountRecord account:
                transaction.PutAccount(account);
                break;
            case CredentialRecord credential:
                transaction.PutCredential(credential);
                break;
            case IdentityRecord identity:
                transaction.PutIdentity(identity);
                break;
            case StoreKeyRecord key:
                transaction.PutStoreKey(key.Id, key.WrappedKey);
                break;
            case BucketRecord bucket:
                transaction.PutBucket(bucket);
                break;
            case ObjectRecord version:
                RestoreVersion(transaction, row, version);
                break;
            case UploadRecord upload:
                transaction.PutUpload(upload);
                break;
            case PartRecord part:
                transaction.PutPart(row.BucketId, row.Key, part);
                transaction.AttachData(
                    part.Segments,
                    row.InlineBody,
                    new BlobOwner(BlobId: 0, BucketId: 0, Key: null, Order: 0, part.UploadId, part.PartNumber),
                    isAccepted: true
                );
                break;
            case ManifestChunk chunk:
                transaction.PutManifestChunk(chunk);
                break;
            case CompletedUploadRecord completed:
                transaction.PutCompletedUpload(completed);
                break;
            case SnapshotNumbers numbers:
                RestoreNumbers(transaction, numbers);
                break;
            default:
                throw new MetadataFormatException($"Unsupported record type in snapshot: {row.Record.GetType().Name}.");
        }
    }

    private void RestoreVersion(IMetadataTransaction transaction, SnapshotRow row, ObjectRecord version)
    {
        var isCurrent = row.Kind == SnapshotRowKind.CurrentObject;
        if (isCurrent)
        {
            transaction.PutObject(row.BucketId, version);
        }
        else
        {
            transaction.PutVersion(row.BucketId, version);
        }

        transaction.AttachData(
            version.Segments,
            row.InlineBody,
            new BlobOwner(BlobId: 0, row.BucketId, version.Key, version.Order, UploadId: null, PartNumber: 0),
            isAccepted: true
        );
        transaction.AddToCounters(row.BucketId, isCurrent ? 1 : 0, version.Size);
        if (BucketNames.TryGetValue(row.BucketId, out var bucket))
        {
            transaction.ScheduleRestoreEnd(bucket, row.BucketId, version);
        }
    }

    private static void RestoreNumbers(IMetadataTransaction transaction, SnapshotNumbers numbers)
    {
        transaction.NextOrder(new DateTimeOffset(numbers.LastOrder, TimeSpan.Zero));
        while (transaction.NextBucketId() < numbers.LastBucketId) { }
    }
}

/// <summary>The new storage location of a blob.</summary>
/// <param name="BlobId">The blob.</param>
/// <param name="Backend">Name of the storage backend.</param>
/// <param name="Locator">The blob's address within that backend.</param>
/// <param name="StoredLength">The size at the backend in bytes.</param>
internal readonly record struct BlobPlace(UInt128 BlobId, string Backend, string Locator, long StoredLength);

/// <summary>
/// Records the new location of each blob in the object or part that owns it. Skips blobs that have no owner. Returns the number of blobs
/// updated.
/// </summary>
internal sealed record MoveBlobs : MetadataCommand<int>
{
    public required ImmutableArray<BlobPlace> Places { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => 512 * Places.Length;

    /// <inheritdoc/>
    public override bool IsLarge => Places.Length >= ManyRows;

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<BlobPlace, int>(
            Places,
            rows / (Places.Any(place => place.Backend == PoolRows.Backend) ? 7 : 3),
            locations => this with { Places = locations },
            counts => counts.Sum()
        );

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction) =>
        Places.Count(location => TryMove(transaction, location));

    private static bool TryMove(IMetadataTransaction transaction, BlobPlace location)
    {
        var holder = BlobHolder.Find(transaction, location.BlobId);
        holder?.Move(transaction, location);
        return holder is not null;
    }
}
