using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>Where a segment's data is stored. The numeric values are persisted.</summary>
internal enum SegmentKind
{
    /// <summary>In a blob in the storage backend.</summary>
    Blob = 1,

    /// <summary>In the metadata store, keyed by blob id.</summary>
    Inline = 2,
}

/// <summary>A contiguous piece of an object's data. Each segment belongs to exactly one object version or part.</summary>
/// <param name="Kind">Whether the data is stored as a blob or inline (in the metadata).</param>
/// <param name="BlobId">The 16 bytes of the blob id as a number.</param>
/// <param name="Backend">The storage backend name. Startup fails if that backend is not configured.</param>
/// <param name="Locator">A backend-specific location, or empty if the id is sufficient.</param>
/// <param name="Length">The plaintext length in bytes. Encrypted data is larger when stored.</param>
/// <param name="StoredLength">Bytes occupied at the backend.</param>
internal sealed record Segment(
    SegmentKind Kind,
    UInt128 BlobId,
    string Backend,
    string Locator,
    long Length,
    long StoredLength
)
{
    /// <summary>Precedes the name of a tier in <see cref="Backend"/>.</summary>
    internal const string TierPrefix = "tier:";

    /// <summary>The most segments that a version or part has. The largest CopyObject of the smallest parts needs this many.</summary>
    internal const int MaxPerRecord = 1024;

    /// <summary>
    /// The salt used to derive the segment's encryption key, followed by a check value that detects a wrong key. Empty if the segment is
    /// unencrypted. When a bucket is restored from a backup, encrypted data is copied to a new blob. The original blob ID is then appended
    /// to this value, because decryption needs that ID.
    /// </summary>
    public ReadOnlyMemory<byte> KeySalt { get; init; }

    /// <summary>The ID under which the same data was first written, or null if that is <see cref="BlobId"/>.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal UInt128? OriginId { get; init; }

    /// <summary>Null unless the stored bytes are compressed. Only an unencrypted blob that is the sole segment of its record can be.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal SegmentCompression? Compression { get; init; }

    /// <summary>True if compression was tried, and saved too little space.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsIncompressible { get; init; }

    /// <summary>In the garbage entry of a blob that was compressed or expanded, the earliest time of its deletion.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal DateTimeOffset? KeptUntil { get; init; }

    /// <summary>True if the stored bytes are the content. Ask this before you copy, link, join or hash stored bytes as content.</summary>
    internal bool IsVerbatim => KeySalt.IsEmpty && Compression is null;

    /// <summary>The length after compression, or <see cref="Length"/> if the segment is not compressed.</summary>
    internal long CompressedLength => Compression?.Length ?? Length;

    /// <summary>By how much compression has shortened the segment.</summary>
    internal long SavedLength => Length - CompressedLength;

    /// <summary>Identifies the data. Unlike <see cref="BlobId"/>, it stays the same when the data moves or is compressed.</summary>
    internal UInt128 FirstBlobId => OriginId ?? BlobId;

    /// <summary>The name of the tier that holds the blob, or null for primary storage and inline data.</summary>
    internal string? Tier => TierOf(Backend);

    /// <summary>Returns the name of the tier that a <see cref="Backend"/> value refers to, or null.</summary>
    internal static string? TierOf(string backend) =>
        backend.StartsWith(TierPrefix, StringComparison.Ordinal) ? backend[TierPrefix.Length..] : null;
}
