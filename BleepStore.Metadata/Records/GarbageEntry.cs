using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>The kind of data that an entry in the garbage collection queue refers to. The numeric values are persisted.</summary>
internal enum GarbageKind
{
    /// <summary>One segment, a contiguous piece of object data.</summary>
    Segment = 1,

    /// <summary>
    /// All parts of a multipart upload, and its part list. Used when the upload is aborted or the resulting object is deleted.
    /// </summary>
    Upload = 2,

    /// <summary>Parts that were uploaded but left out of the CompleteMultipartUpload request.</summary>
    UnlistedParts = 3,

    /// <summary>The open uploads of a deleted bucket.</summary>
    Bucket = 4,
}

/// <summary>Unreferenced data that can be deleted once no reader is using it.</summary>
/// <param name="Sequence">
/// The sequence number of the command that deleted the data. Readers that started before that command may still need the data, so garbage
/// collection waits for them.
/// </param>
/// <param name="Ordinal">The entry's index among the entries that the command queued.</param>
/// <param name="Segment">The segment, for <see cref="GarbageKind.Segment"/>.</param>
/// <param name="UploadId">The upload, for Upload and UnlistedParts entries, and for the former segment of a part that has moved.</param>
/// <param name="BucketId">The bucket, for <see cref="GarbageKind.Bucket"/> and for a segment that was compressed or expanded.</param>
internal sealed record GarbageEntry(
    long Sequence,
    int Ordinal,
    GarbageKind Kind,
    Segment? Segment = null,
    string? UploadId = null,
    long BucketId = 0
)
{
    /// <summary>Creates an entry that a command adds to the queue. The collector deletes whatever the entry names.</summary>
    internal static GarbageEntry Create(
        long sequence,
        int ordinal,
        GarbageKind kind,
        Segment? segment,
        string? uploadId,
        long bucketId
    )
    {
        Invariant.Check(
            (kind == GarbageKind.Segment) == (segment is not null),
            "A garbage entry must name a segment exactly if it deletes one."
        );
        Invariant.Check(
            kind is not (GarbageKind.Upload or GarbageKind.UnlistedParts) || uploadId is not null,
            "A garbage entry for parts must name their upload."
        );
        return new GarbageEntry(sequence, ordinal, kind, segment, uploadId, bucketId);
    }
}

/// <summary>
/// Maps a blob to the single object version or part that owns it. Small objects whose data is stored inline, in the metadata store, have no
/// such record.
/// </summary>
/// <param name="BlobId">The blob.</param>
/// <param name="BucketId">Bucket of the object; 0 for a part.</param>
/// <param name="Key">Key of the object; null for a part.</param>
/// <param name="Order">The version's <see cref="ObjectRecord.Order"/>; 0 for a part.</param>
/// <param name="UploadId">Upload of the part; null for an object.</param>
/// <param name="PartNumber">Number of the part; 0 for an object.</param>
internal sealed record BlobOwner(
    UInt128 BlobId,
    long BucketId,
    string? Key,
    long Order,
    string? UploadId,
    int PartNumber
)
{
    /// <summary>Name of the storage backend that holds the blob.</summary>
    public string Backend { get; init; } = "";

    /// <summary>The stored size of a blob in a tier, which deleting the row subtracts from the tier's usage. It is 0 for other blobs.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long TierBytes { get; init; }

    /// <summary>True for a blob in a tier that is not the first segment of its version or part, and so does not count as a version.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsContinuation { get; init; }

    /// <summary>True if the blob counts toward <see cref="BackendCounters.CompressedBlobs"/>.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsCompressed { get; init; }

    /// <summary>Returns the row for a segment's blob.</summary>
    /// <param name="isFirst">Whether the blob is the first segment of its version or part.</param>
    internal BlobOwner StoredAs(Segment segment, bool isFirst) =>
        StoredAs(segment.Backend, segment.StoredLength, isFirst) with
        {
            BlobId = segment.BlobId,
            IsCompressed = segment.Compression is not null,
        };

    /// <summary>Returns the row for a blob that occupies <paramref name="storedBytes"/> in <paramref name="backend"/>.</summary>
    /// <param name="isFirst">Whether the blob is the first segment of its version or part.</param>
    internal BlobOwner StoredAs(string backend, long storedBytes, bool isFirst)
    {
        var isTiered = Segment.TierOf(backend) is not null;
        return this with
        {
            Backend = backend,
            TierBytes = isTiered ? storedBytes : 0,
            IsContinuation = isTiered && !isFirst,
        };
    }
}

/// <summary>A record of one node startup.</summary>
/// <param name="Node">The node number. Every server uses 0; see <c>BlobId.Node</c>.</param>
/// <param name="Boot">The number of this startup. Later startups have higher numbers.</param>
/// <param name="Swept">True once cleanup has handled any blobs that the node wrote during this run but left unreferenced.</param>
internal readonly record struct BootRecord(uint Node, uint Boot, bool Swept);
