using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Corrects a bucket's counters by the differences that an offline check found.</summary>
internal sealed record AdjustCounters : MetadataCommand<bool>
{
    public required long BucketId { get; init; }

    /// <summary>The change in object count. May be negative.</summary>
    public required long Objects { get; init; }

    /// <summary>The change in total size. May be negative.</summary>
    public required long Bytes { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.AddToCounters(BucketId, Objects, Bytes);
        return true;
    }
}

/// <summary>Corrects a tier's counters by the difference that an offline check found.</summary>
internal sealed record AdjustTierUsage(string Tier, TierUsage Change) : MetadataCommand<bool>
{
    public override bool FreesSpace => true;

    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.AddToTier(Tier, Change);
        return true;
    }
}

/// <summary>Corrects the number of compressed blobs by the difference that an offline check found.</summary>
internal sealed record AdjustCompressedBlobs(long Change) : MetadataCommand<bool>
{
    public override bool FreesSpace => true;

    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.AddToBackend(BackendCounters.CompressedBlobs, Change);
        return true;
    }
}

/// <summary>
/// Recreates a missing owner row, which maps a blob to its object version or part. Returns false if the row already exists, or if that version or
/// part does not reference the blob.
/// </summary>
internal sealed record RestoreBlobOwner : MetadataCommand<bool>
{
    /// <summary>The row to create. The command fills in the storage backend name from the segment that refers to the blob.</summary>
    public required BlobOwner Owner { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            BlobHolder.Find(transaction, Owner) is not { Segment: { Kind: SegmentKind.Blob } named } holder
            || transaction.FindBlobOwner(Owner.BlobId) is not null
        )
        {
            return false;
        }

        transaction.PutBlobOwner(Owner.StoredAs(named, holder.IsFirst));
        if (transaction.NeedsRepair(named))
        {
            transaction.QueueRepair(named);
        }

        transaction.IndexChange(before: null, named);
        return true;
    }
}
