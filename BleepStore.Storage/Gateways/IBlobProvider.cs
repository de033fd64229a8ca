namespace BleepStore.Storage.Gateways;

/// <summary>
/// The operations that <see cref="GatewayObjectStorage"/> needs from a storage provider such as S3. Implementations are thread-safe and do
/// not retry. They throw the provider SDK's exceptions, which <see cref="Classify"/> maps to a fault kind.
/// </summary>
internal interface IBlobProvider : IAsyncDisposable
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this provider.</summary>
    string Name { get; }

    /// <summary>The location shown in messages, such as <c>s3://bucket/prefix</c>.</summary>
    string Location { get; }

    /// <summary>The free space in bytes, or null if unlimited or unknown.</summary>
    long? FreeBytes => null;

    /// <summary>The secret that each request reads its credentials from. Null if the SDK manages them.</summary>
    RotatingSecret? Secret => null;

    /// <summary>The maximum number of parts in an upload.</summary>
    int MaximumParts { get; }

    /// <summary>Whether a multipart upload is unaffected by other writes to the same object name.</summary>
    bool IsolatesUploads => true;

    /// <summary>
    /// Returns false if this provider may be unable to store an object with this name. The name has already passed the general checks in
    /// <see cref="KeyNames"/>.
    /// </summary>
    bool CanStore(string name) => true;

    /// <summary>Returns whether object versioning is enabled.</summary>
    Task<bool> IsVersioningEnabledAsync(CancellationToken cancellationToken) => Task.FromResult(false);

    /// <summary>Uploads a complete object and returns its version id, which is empty without versioning.</summary>
    Task<string> PutAsync(NewObject target, Part content, CancellationToken cancellationToken);

    /// <summary>Starts a multipart upload.</summary>
    Task<IProviderUpload> BeginUploadAsync(NewObject target, CancellationToken cancellationToken);

    /// <summary>Streams a nonempty byte range of an object.</summary>
    Task<ProviderContent> GetAsync(ObjectName name, long offset, long length, CancellationToken cancellationToken);

    /// <summary>Gets an object's metadata.</summary>
    Task<ProviderObject> FindAsync(ObjectName name, CancellationToken cancellationToken);

    /// <summary>Performs a server-side copy and returns the new version id, which is empty without versioning.</summary>
    Task<string> CopyAsync(ObjectName source, NewObject target, CancellationToken cancellationToken);

    /// <summary>Deletes an object. For a missing object, either succeeds or fails with <see cref="FaultKind.NotFound"/>.</summary>
    Task DeleteAsync(ObjectName name, CancellationToken cancellationToken);

    /// <summary>Lists one page of objects.</summary>
    /// <param name="next">The continuation token, or null for the first page.</param>
    Task<ProviderPage> ListAsync(string? next, CancellationToken cancellationToken);

    /// <summary>Lists one page of object versions. Requires versioning support.</summary>
    /// <param name="next">The continuation token, or null for the first page.</param>
    Task<ProviderVersions> ListVersionsAsync(string? next, CancellationToken cancellationToken) =>
        throw new NotSupportedException($"{Location} does not support versioning.");

    /// <summary>
    /// Lists one page of multipart uploads and aborts the abandoned ones. Returns the continuation token, or null after the last page.
    /// </summary>
    /// <param name="isAbandoned">Decides whether an upload is abandoned, given its object name and its start time if known.</param>
    /// <param name="next">The continuation token, or null for the first page.</param>
    Task<string?> AbortUploadsAsync(
        Func<string, DateTimeOffset?, bool> isAbandoned,
        string? next,
        CancellationToken cancellationToken
    );

    /// <summary>Classifies an SDK exception.</summary>
    ProviderFault Classify(Exception exception);
}

/// <summary>A multipart upload in progress. The object is not visible until the upload completes.</summary>
internal interface IProviderUpload
{
    /// <summary>Uploads a part. Part numbers start at 1. Safe to retry.</summary>
    /// <param name="isLast">
    /// True for the final part. All of the blob's data has been read and verified by then, so the provider may make the object visible.
    /// </param>
    Task AddAsync(int number, Part part, bool isLast, CancellationToken cancellationToken);

    /// <summary>
    /// Makes the object visible, unless uploading the final part has already done so. Returns the version id, which is empty without
    /// versioning.
    /// </summary>
    Task<string> CompleteAsync(CancellationToken cancellationToken);

    /// <summary>Discards all uploaded parts.</summary>
    Task AbortAsync(CancellationToken cancellationToken);
}

/// <summary>Identifies an object at a provider.</summary>
/// <param name="Name">The object name, without the store's prefix.</param>
/// <param name="Version">The version id, or empty for the latest version.</param>
internal readonly record struct ObjectName(string Name, string Version = "")
{
    public static implicit operator ObjectName(string name) => new(name);

    public override string ToString() => Name;
}

/// <summary>Describes an object to create.</summary>
/// <param name="Name">The object name, without the store's prefix.</param>
/// <param name="MustBeNew">True to fail with <see cref="FaultKind.Exists"/> instead of overwriting.</param>
/// <param name="Blob">The blob id to store in the object's metadata. Set only if the object's name is not the blob id.</param>
internal readonly record struct NewObject(string Name, bool MustBeNew = true, BlobId? Blob = null)
{
    /// <summary>The object metadata key that holds <see cref="Blob"/>.</summary>
    public const string BlobTag = "bleepstore_blob";

    /// <inheritdoc cref="BlobAddress.IsReadBack"/>
    public bool IsReadBack { get; init; }

    /// <summary>Parses a <see cref="BlobTag"/> value. Returns null if it is missing or invalid.</summary>
    public static BlobId? ReadTag(string? value) => BlobId.TryParse(value, out var id) ? id : null;
}

/// <summary>The metadata of a provider object.</summary>
/// <param name="Length">The stored size in bytes.</param>
/// <param name="Version">The version id, or empty without versioning.</param>
/// <param name="Blob">The blob id from the object's metadata, if present.</param>
internal readonly record struct ProviderObject(long Length, string Version = "", BlobId? Blob = null);

/// <summary>A streaming response to a range request.</summary>
/// <param name="Stream">The requested bytes.</param>
/// <param name="TotalLength">The stored size of the entire object.</param>
/// <param name="Response">The SDK response, which this instance owns.</param>
internal sealed record ProviderContent(Stream Stream, long TotalLength, IDisposable Response) : IDisposable
{
    public void Dispose()
    {
        Stream.Dispose();
        Response.Dispose();
    }
}

/// <summary>A page of object names and stored sizes. The continuation token is null on the last page.</summary>
internal sealed record ProviderPage(IReadOnlyList<(string Name, long Length)> Objects, string? Next);

/// <summary>A page of object versions. The continuation token is null on the last page.</summary>
internal sealed record ProviderVersions(IReadOnlyList<(ObjectName Name, ProviderObject Object)> Objects, string? Next);

/// <summary>Classifies a failed provider request.</summary>
internal enum FaultKind
{
    /// <summary>The object does not exist.</summary>
    NotFound,

    /// <summary>The object already exists.</summary>
    Exists,

    /// <summary>The range starts past the end of the object.</summary>
    OutOfRange,

    /// <summary>The provider is throttling requests.</summary>
    Throttled,

    /// <summary>A temporary failure; a retry may succeed.</summary>
    Transient,

    /// <summary>The provider is out of space or a quota is exceeded.</summary>
    Full,

    /// <summary>The provider has moved the object to an offline storage class.</summary>
    Archived,

    /// <summary>A permanent failure that requires a configuration or permission change.</summary>
    Rejected,
}

/// <summary>A classified provider failure with the provider's error message.</summary>
internal readonly record struct ProviderFault(FaultKind Kind, string Message);

/// <summary>Thrown for provider failures that do not come from an SDK.</summary>
internal sealed class ProviderRequestException(FaultKind kind, string message) : IOException(message)
{
    public ProviderFault Fault { get; } = new(kind, message);
}
