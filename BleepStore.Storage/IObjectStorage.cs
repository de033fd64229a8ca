namespace BleepStore.Storage;

/// <summary>
/// Identifies a blob to write. A backend may derive the blob's name from the id or from the bucket and key. The local backend uses only the id.
/// </summary>
/// <param name="Bucket">The destination bucket. Never used in a local path.</param>
/// <param name="Key">The destination object key. Never used in a local path.</param>
/// <param name="Id">A new, unused blob id.</param>
/// <param name="IsPart">True for a part of a multipart upload.</param>
internal readonly record struct BlobAddress(string Bucket, string Key, BlobId Id, bool IsPart = false)
{
    /// <summary>Whether BleepStore has encrypted the data, making it unreadable to other programs.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>The name of the tier to write to, or null for primary storage.</summary>
    internal string? Tier { get; init; }

    /// <summary>Whether the caller reads the blob back and compares it before using it, which makes a check in transit redundant.</summary>
    internal bool IsReadBack { get; init; }

    /// <summary>For compressed data, the length of its content. Otherwise 0. Data that could be linked before compression stays linkable.</summary>
    internal long ExpandedLength { get; init; }
}

/// <summary>A reference to a stored blob. It is kept in the metadata and has everything the backend needs to locate the blob.</summary>
/// <param name="Id">The blob's id.</param>
/// <param name="Backend">The backend name, such as <c>local</c> or <c>memory</c>.</param>
/// <param name="Locator">A backend-specific location, or empty if the id is sufficient.</param>
/// <param name="Length">The data length in bytes.</param>
/// <param name="StoredLength">The size at the backend in bytes, including checksums and headers.</param>
internal readonly record struct StoredBlob(BlobId Id, string Backend, string Locator, long Length, long StoredLength);

/// <summary>
/// Stores immutable blobs. A write that has not returned may leave a blob in the listing after a crash, but a read never returns partial
/// data. All members are thread-safe.
/// </summary>
internal interface IObjectStorage : IAsyncDisposable
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this backend.</summary>
    string Name { get; }

    /// <summary>Whether blobs survive a restart. If false, the server does not scan for unreferenced blobs at startup.</summary>
    bool IsDurable { get; }

    /// <summary>
    /// Reads <paramref name="content"/> to the end and durably stores it as one blob. If the data has the wrong length or digest, the
    /// <paramref name="content"/> stream throws from its last read. In that case, or on cancellation, nothing is stored.
    /// </summary>
    /// <param name="length">
    /// The declared length in bytes, or null if unknown. It is used for preallocation. The <paramref name="content"/> stream is responsible
    /// for checking the actual length.
    /// </param>
    /// <exception cref="StorageFullException">There is not enough free space. Nothing is stored.</exception>
    ValueTask<StoredBlob> WriteAsync(
        BlobAddress address,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Opens a range of a blob, or returns null if the blob does not exist. The stream verifies all data before returning it. The caller must dispose
    /// the stream.
    /// </summary>
    /// <exception cref="BlobCorruptException">The stored data is corrupt. Reads from the stream can also throw this.</exception>
    ValueTask<Stream?> OpenAsync(StoredBlob blob, long offset, long length, CancellationToken cancellationToken);

    /// <summary>Durably copies a range of an existing blob into a new blob. The copied data remains protected by checksums.</summary>
    /// <exception cref="FileNotFoundException">The source blob does not exist.</exception>
    ValueTask<StoredBlob> CopyAsync(
        StoredBlob source,
        long offset,
        long length,
        BlobAddress address,
        CancellationToken cancellationToken
    );

    /// <summary>Returns true if <see cref="TryLinkAsync"/> is worth trying for a blob. Performs no I/O.</summary>
    bool CanLink(StoredBlob source) => false;

    /// <summary>
    /// Verifies a whole blob and durably creates a new blob that shares its stored data. Deleting or repairing either blob does not affect the
    /// other. Returns null, and creates nothing, if the data cannot be shared or is damaged. The caller then copies it.
    /// </summary>
    /// <param name="id">The result of <see cref="BlobIdSource.NextLink"/> for the source.</param>
    ValueTask<StoredBlob?> TryLinkAsync(StoredBlob source, BlobId id, CancellationToken cancellationToken) =>
        ValueTask.FromResult<StoredBlob?>(null);

    /// <summary>Durably deletes a blob. Succeeds if the blob does not exist.</summary>
    ValueTask DeleteAsync(StoredBlob blob, CancellationToken cancellationToken);

    /// <summary>
    /// Lists all blobs in no particular order, for fsck, scrub and the scan for unreferenced blobs. Blobs written or deleted concurrently
    /// may or may not appear.
    /// </summary>
    IAsyncEnumerable<StoredBlob> ListAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Cleans up incomplete writes from earlier boots (earlier runs of the server), such as pending multipart uploads at a cloud provider.
    /// <see cref="ListAsync"/> does not return such writes. A backend does not need to implement this method if it already cleans up at
    /// startup.
    /// </summary>
    ValueTask RemoveUnfinishedAsync(uint node, uint boot, CancellationToken cancellationToken) =>
        ValueTask.CompletedTask;

    /// <summary>Bytes free for blobs, or null when unbounded or unknown.</summary>
    long? FreeBytes { get; }

    /// <summary>Throws if the backend cannot currently serve blobs.</summary>
    ValueTask CheckHealthAsync(CancellationToken cancellationToken);
}

/// <summary>Thrown when the storage backend is out of space. Maps to HTTP 507.</summary>
internal sealed class StorageFullException(string message, Exception? innerException = null)
    : IOException(message, innerException);

/// <summary>Thrown when the storage provider is unavailable. Maps to HTTP 503.</summary>
internal sealed class StorageUnavailableException(
    string message,
    bool isThrottled = false,
    Exception? innerException = null
) : IOException(message, innerException)
{
    /// <summary>Whether the provider is throttling requests.</summary>
    public bool IsThrottled { get; } = isThrottled;

    /// <summary>True if retrying cannot help, for example because the credentials are wrong or the bucket does not exist.</summary>
    internal bool IsPermanent { get; init; }

    /// <summary>True if the provider has moved the object to an offline storage class.</summary>
    internal bool IsArchived { get; init; }

    /// <summary>True if a read was cut short because its tier is unreachable. That says nothing about the blob.</summary>
    internal bool IsTierOutage { get; init; }

    /// <summary>
    /// True if <see cref="IObjectStorage.ListAsync"/> returned the blobs on all online disks, but had to skip offline disks.
    /// </summary>
    internal bool IsPartialListing { get; init; }
}

/// <summary>Thrown when a stored blob fails checksum verification, is truncated, is missing, or is on a bad sector.</summary>
internal sealed class BlobCorruptException(BlobId blob, string detail, bool isAbsent = false)
    : IOException($"Blob {blob} is corrupt: {detail}")
{
    /// <summary>A description of the corruption, without the blob id.</summary>
    public string Detail { get; } = detail;

    /// <summary>Whether the referenced blob is missing entirely.</summary>
    public bool IsAbsent { get; } = isAbsent;

    /// <summary>The id of the corrupt blob.</summary>
    public BlobId Blob { get; } = blob;

    /// <summary>True if the missing data belongs in the metadata store.</summary>
    internal bool IsInline { get; init; }

    /// <summary>True if a working device cannot read the data.</summary>
    internal bool IsMediaError { get; init; }
}
