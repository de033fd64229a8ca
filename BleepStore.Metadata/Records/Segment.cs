namespace BleepStore.Metadata.Records;

/// <summary>Where a segment's data is stored. The numeric values are persisted.</summary>
public enum SegmentKind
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
public sealed record Segment(SegmentKind Kind, UInt128 BlobId, string Backend, string Locator, long Length, long StoredLength)
{
    /// <summary>
    /// The salt used to derive the segment's encryption key, followed by a check value that detects a wrong key. Empty if the segment is
    /// unencrypted. When a bucket is restored from a backup, encrypted data is copied to a new blob. The original blob ID is then appended
    /// to this value, because decryption needs that ID.
    /// </summary>
    public ReadOnlyMemory<byte> KeySalt { get; init; }
}
