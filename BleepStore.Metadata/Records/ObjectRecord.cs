using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>The standard headers that S3 stores with an object and returns unchanged. Headers that the client did not send are null.</summary>
internal sealed record ContentHeaders(
    string? ContentType = null,
    string? ContentEncoding = null,
    string? ContentLanguage = null,
    string? ContentDisposition = null,
    string? CacheControl = null,
    string? Expires = null
);

/// <summary>A stored checksum. The S3 layer defines the numeric values, which are persisted.</summary>
/// <param name="Algorithm">1 CRC32, 2 CRC32C, 3 CRC64NVME, 4 SHA1, 5 SHA256.</param>
/// <param name="Type">1 full object, 2 composite.</param>
/// <param name="Value">The raw digest, big-endian for CRCs.</param>
internal sealed record ChecksumRecord(int Algorithm, int Type, ReadOnlyMemory<byte> Value)
{
    /// <inheritdoc/>
    public bool Equals(ChecksumRecord? other) =>
        other is not null
        && Algorithm == other.Algorithm
        && Type == other.Type
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Algorithm, Type, Value.Length);
}

/// <summary>The metadata of one object version.</summary>
internal sealed record ObjectRecord
{
    public required string Key { get; init; }

    /// <summary>A store-assigned value that orders all versions; higher is newer. It is the time of the write in ticks, adjusted to be unique.</summary>
    public long Order { get; init; }

    /// <summary>The opaque version id, or the string <c>"null"</c> if <see cref="IsNull"/> is true.</summary>
    public string VersionId { get; init; } = NullVersion;

    /// <summary>True for the version that was written while versioning was off or suspended.</summary>
    public bool IsNull { get; init; } = true;

    public bool IsDeleteMarker { get; init; }

    /// <summary>The plaintext size in bytes.</summary>
    public long Size { get; init; }

    /// <summary>Entity tag without quotes.</summary>
    public string ETag { get; init; } = "";

    public DateTimeOffset LastModified { get; init; }

    public ContentHeaders Headers { get; init; } = new();

    /// <summary>User metadata: lower-case names without the <c>x-amz-meta-</c> prefix, in the order sent.</summary>
    public ImmutableArray<KeyValuePair<string, string>> UserMetadata { get; init; } = [];

    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    public required AccessControlList Acl { get; init; }

    public string StorageClass { get; init; } = "STANDARD";

    public ChecksumRecord? Checksum { get; init; }

    /// <summary>
    /// The object's segments (contiguous pieces of data), in order. Empty for a multipart object, whose data is in the parts of
    /// <see cref="UploadId"/>.
    /// </summary>
    public ImmutableArray<Segment> Segments { get; init; } = [];

    /// <summary>The completed upload that holds a multipart object's data; otherwise null.</summary>
    public string? UploadId { get; init; }

    /// <summary>The number of parts in a multipart object; otherwise 0.</summary>
    public int PartCount { get; init; }

    /// <summary>The Object Lock retention and legal hold.</summary>
    public ObjectLock Lock { get; init; } = ObjectLock.None;

    /// <summary>The website redirect location, if any.</summary>
    public string? WebsiteRedirect { get; init; }

    /// <summary>The encryption parameters, or null if the object is unencrypted.</summary>
    public EncryptionRecord? Encryption { get; init; }

    /// <summary>
    /// Digests of the values that <c>bleepstore import</c> last wrote to this version. A later import uses them to recognize local changes.
    /// Null for a version that was written locally. Only the S3 layer interprets the value.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ImportMark { get; init; }

    /// <summary>
    /// True if <see cref="ETag"/> was assigned by the server that the object was imported from, and cannot be recomputed from the data.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasForeignETag { get; init; }

    /// <summary>The version's replication state, or null if it is not a replica and no replication rule has selected it.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal ReplicationState? Replication { get; init; }

    /// <summary>The order with which arriving replicas are compared, or 0 if the version's ID or its <see cref="Order"/> gives it.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long Rank { get; init; }

    /// <summary>The time until which RestoreObject made the archived version readable, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal DateTimeOffset? RestoreExpiry { get; init; }

    /// <summary>If the object's data is stored inline (in the metadata store), its single segment; otherwise null.</summary>
    internal Segment? InlineSegment => Segments is [{ Kind: SegmentKind.Inline } only] ? only : null;

    /// <summary>The version id of objects written while versioning is off or suspended.</summary>
    public const string NullVersion = "null";
}
