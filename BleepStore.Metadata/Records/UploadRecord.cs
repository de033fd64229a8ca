using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>An in-progress multipart upload and the attributes of the object it will create.</summary>
internal sealed record UploadRecord
{
    /// <summary>The upload id. It is opaque to clients and sorts by initiation time.</summary>
    public required string UploadId { get; init; }

    public required long BucketId { get; init; }

    public required string Key { get; init; }

    public DateTimeOffset InitiatedAt { get; init; }

    /// <summary>Canonical id of the account that initiated it.</summary>
    public required string InitiatorId { get; init; }

    public ContentHeaders Headers { get; init; } = new();

    public ImmutableArray<KeyValuePair<string, string>> UserMetadata { get; init; } = [];

    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    public required AccessControlList Acl { get; init; }

    public string StorageClass { get; init; } = "STANDARD";

    /// <summary>The requested checksum algorithm (see <see cref="ChecksumRecord"/>), or 0 if none.</summary>
    public int ChecksumAlgorithm { get; init; }

    /// <summary>1 for full object, 2 for composite, or 0 if no algorithm was requested.</summary>
    public int ChecksumType { get; init; }

    /// <summary>The Object Lock settings for the completed object.</summary>
    public ObjectLock Lock { get; init; } = ObjectLock.None;

    /// <summary>The website redirect location, if any.</summary>
    public string? WebsiteRedirect { get; init; }

    /// <summary>The encryption parameters, or null if the upload is unencrypted.</summary>
    public EncryptionRecord? Encryption { get; init; }

    /// <summary>
    /// True if the upload started unencrypted, and got its <see cref="Encryption"/> when a part was copied from an encrypted object. It can
    /// then still have unencrypted parts, which must be encrypted before it completes.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool InheritsEncryption { get; init; }

    /// <summary>The unquoted ETag that the object must have at completion, <c>*</c> for any ETag, or null for no condition.</summary>
    public string? IfMatch { get; init; }

    /// <summary>True if the object must not exist at completion.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IfNoneMatch { get; init; }

    /// <summary>The precondition with which the upload was started.</summary>
    internal Commands.WriteCondition Condition => new(IfMatch, IfNoneMatch);
}

/// <summary>An uploaded part. After the upload completes, this record remains and is still looked up by upload id.</summary>
internal sealed record PartRecord
{
    public required string UploadId { get; init; }

    /// <summary>The part number, from 1 to 10,000.</summary>
    public required int PartNumber { get; init; }

    /// <summary>The plaintext size in bytes.</summary>
    public long Size { get; init; }

    /// <summary>The unquoted ETag. This is the part's MD5 unless it uses SSE-KMS or SSE-C.</summary>
    public string ETag { get; init; } = "";

    public DateTimeOffset LastModified { get; init; }

    /// <summary>The checksum reported to clients, if the client sent one or the upload specifies an algorithm.</summary>
    public ChecksumRecord? Checksum { get; init; }

    /// <summary>
    /// The part's CRC64NVME. The values of all parts are combined into the object's default checksum. Null if the upload specifies an
    /// algorithm.
    /// </summary>
    public ChecksumRecord? WholeChecksum { get; init; }

    public ImmutableArray<Segment> Segments { get; init; } = [];

    /// <summary>A copy of the upload's encryption parameters, so that the part can be verified independently.</summary>
    public EncryptionRecord? Encryption { get; init; }
}

/// <summary>An entry in a completed upload's manifest, the list of parts that make up the object.</summary>
/// <param name="PartNumber">The part number, from 1 to 10,000.</param>
/// <param name="Size">The plaintext size in bytes.</param>
internal readonly record struct ManifestPart(int PartNumber, long Size);

/// <summary>Up to 1,000 consecutive entries of a manifest. Manifests are chunked so that locating a byte offset or a part reads only one row.</summary>
/// <param name="UploadId">The completed upload.</param>
/// <param name="Chunk">0-based number of the chunk.</param>
/// <param name="Offset">Offset in the object of the chunk's first byte.</param>
/// <param name="Parts">The listed parts in order.</param>
internal sealed record ManifestChunk(string UploadId, int Chunk, long Offset, ImmutableArray<ManifestPart> Parts)
{
    /// <summary>Parts per chunk.</summary>
    public const int PartsPerChunk = 1000;

    /// <summary>Returns whether this chunk contains the given object offset.</summary>
    public bool Holds(long offset) => offset >= Offset && offset - Offset < Parts.Sum(part => part.Size);
}

/// <summary>The result of a completed upload, retained for a day so that CompleteMultipartUpload is idempotent.</summary>
/// <param name="UploadId">The completed upload.</param>
/// <param name="PartListDigest">SHA-256 of the part list that was completed.</param>
/// <param name="CompletedAt">When the upload was completed.</param>
/// <param name="Outcome">The original result.</param>
/// <param name="ETag">The ETag of the resulting object.</param>
/// <param name="Checksum">The checksum of the resulting object, if any.</param>
internal sealed record CompletedUploadRecord(
    string UploadId,
    long BucketId,
    string Key,
    ReadOnlyMemory<byte> PartListDigest,
    DateTimeOffset CompletedAt,
    Commands.WriteOutcome Outcome,
    string ETag,
    ChecksumRecord? Checksum
);
