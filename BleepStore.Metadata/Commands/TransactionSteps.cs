using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Transaction operations shared by several commands.</summary>
internal static class TransactionSteps
{
    /// <summary>Finds a bucket by name. Returns null if it was deleted or recreated after the command was authorized.</summary>
    public static BucketRecord? FindBucket(this IMetadataTransaction transaction, string name, long bucketId) =>
        transaction.FindBucket(name) is { } bucket && bucket.BucketId == bucketId ? bucket : null;

    /// <summary>
    /// Links data to an object or part. Inline data is stored in the metadata itself; each blob gets a row that names its owner. A blob in
    /// the disk pool is also queued for repair if <see cref="PoolSteps.NeedsRepair"/> returns true for it.
    /// </summary>
    /// <param name="isAccepted">True if the data was acknowledged earlier, so that it is linked wherever its shards are.</param>
    /// <param name="isContinuation">True if other segments of the version or part precede these.</param>
    public static void AttachData(
        this IMetadataTransaction transaction,
        ImmutableArray<Segment> segments,
        ReadOnlyMemory<byte> inlineBody,
        BlobOwner owner,
        bool isAccepted = false,
        bool isContinuation = false
    )
    {
        Invariant.Check(
            owner.Key is null || owner.UploadId is null,
            "A blob must belong to a version or to a part, not to both."
        );
        foreach (var segment in segments)
        {
            if (segment.Kind == SegmentKind.Inline)
            {
                transaction.PutInlineBody(segment.BlobId, inlineBody);
            }
            else
            {
                transaction.RequireAttachable(segment.BlobId);
                if (!isAccepted)
                {
                    transaction.RequireOpenDisks(segment);
                }

                var isFirst = !isContinuation && segment.BlobId == segments[0].BlobId;
                transaction.PutBlobOwner(owner.StoredAs(segment, isFirst));
                if (transaction.NeedsRepair(segment))
                {
                    transaction.QueueRepair(segment);
                }

                transaction.IndexIfLate(segment);
            }
        }
    }

    /// <summary>Queues a removed object's data for garbage collection.</summary>
    public static void ReleaseData(this IMetadataTransaction transaction, ObjectRecord record)
    {
        foreach (var segment in record.Segments)
        {
            transaction.AddGarbage(GarbageKind.Segment, segment);
        }

        if (record.UploadId is { } uploadId)
        {
            transaction.AddGarbage(GarbageKind.Upload, uploadId: uploadId);
        }
    }
}
