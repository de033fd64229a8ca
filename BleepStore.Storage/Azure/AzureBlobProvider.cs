using System.Globalization;
using System.Text;
using Azure;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Azure;

/// <summary>Stores blobs in an Azure Blob Storage container, optionally under a name prefix.</summary>
/// <param name="container">Returns the client for the current credentials. It must leave retries to <see cref="ProviderCalls"/>.</param>
internal sealed class AzureBlobProvider(Func<BlobContainerClient> container, string prefix) : IBlobProvider
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this provider.</summary>
    public const string BackendName = "azure";

    private const string VersionsProbe = "versions.probe";
    private const string CannotDeleteCurrentVersion = "OperationNotAllowedOnRootBlob";

    private static readonly BlobRequestConditions IfNotExists = new() { IfNoneMatch = ETag.All };
    private static readonly TimeSpan CopyPollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The storage classes of new objects, or null for the provider's default.</summary>
    public ProviderClasses? Classes { get; init; }

    public RotatingSecret? Secret { get; init; }

    public string Name => BackendName;

    public string Location { get; } = $"{container().Uri.GetLeftPart(UriPartial.Path)}/{prefix}".TrimEnd('/');

    public int MaximumParts => 50_000;

    /// <summary>
    /// Always false. Azure associates uncommitted blocks with a blob name rather than with an upload, and any write to that name discards
    /// them.
    /// </summary>
    public bool IsolatesUploads => false;

    /// <summary>Writes a probe blob, because only a write response shows whether versioning is enabled.</summary>
    public async Task<bool> IsVersioningEnabledAsync(CancellationToken cancellationToken)
    {
        var probe = new NewObject(VersionsProbe, MustBeNew: false);
        using var empty = new Part();
        var version = await PutAsync(probe, empty, cancellationToken);
        await DeleteAsync(new ObjectName(VersionsProbe, version), cancellationToken);
        return version.Length > 0;
    }

    public async Task<string> PutAsync(NewObject target, Part content, CancellationToken cancellationToken) => (
            await BlobOf(target.Name)
                .UploadAsync(
                    content,
                    new BlobUploadOptions
                    {
                        Conditions = target.MustBeNew ? IfNotExists : null,
                        Metadata = TagsOf(target),
                        AccessTier = AccessTierOf(target),
                        // Upload in a single request regardless of size.
                        TransferOptions = new StorageTransferOptions
                        {
                            InitialTransferSize = content.Length + 1,
                            MaximumConcurrency = 1,
                        },
                    },
                    cancellationToken
                )
        ).Value.VersionId ?? "";

    public Task<IProviderUpload> BeginUploadAsync(NewObject target, CancellationToken cancellationToken) =>
        Task.FromResult<IProviderUpload>(new Upload(this, target));

    public async Task<ProviderContent> GetAsync(
        ObjectName name,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var response = (
            await BlobOf(name)
                .DownloadStreamingAsync(
                    new BlobDownloadOptions { Range = new HttpRange(offset, length) },
                    cancellationToken
                )
        ).Value;
        var total = response.Details.ContentRange is { } range
            ? long.Parse(range.AsSpan(range.LastIndexOf('/') + 1), NumberStyles.None, CultureInfo.InvariantCulture)
            : response.Details.ContentLength;
        return new ProviderContent(response.Content, total, response);
    }

    public async Task<ProviderObject> FindAsync(ObjectName name, CancellationToken cancellationToken)
    {
        var found = (await BlobOf(name).GetPropertiesAsync(cancellationToken: cancellationToken)).Value;
        return new ProviderObject(found.ContentLength, found.VersionId ?? "", TagOf(found.Metadata));
    }

    public async Task<string> CopyAsync(ObjectName source, NewObject target, CancellationToken cancellationToken)
    {
        var blob = BlobOf(target.Name);
        var options = new BlobCopyFromUriOptions { Metadata = TagsOf(target), AccessTier = AccessTierOf(target) };
        var copy = await blob.StartCopyFromUriAsync(BlobOf(source).Uri, options, cancellationToken);
        var headers = copy.GetRawResponse().Headers;
        if (headers.TryGetValue("x-ms-copy-status", out var status) && status == "success")
        {
            return headers.TryGetValue("x-ms-version-id", out var version) ? version : "";
        }

        while (true)
        {
            // Another writer may have overwritten the target. Compare the copy id to verify that these properties describe this copy.
            var current = (await blob.GetPropertiesAsync(cancellationToken: cancellationToken)).Value;
            if (current.CopyId != copy.Id || current.BlobCopyStatus is not (CopyStatus.Pending or CopyStatus.Success))
            {
                throw new IOException(
                    $"The copy to {target.Name} failed or was overwritten. {current.CopyStatusDescription}"
                );
            }

            if (current.BlobCopyStatus == CopyStatus.Success)
            {
                return current.VersionId ?? "";
            }

            await Task.Delay(CopyPollInterval, cancellationToken);
        }
    }

    /// <summary>
    /// Deletes one version. If no version is given, deletes the blob and its snapshots. Azure cannot delete the current version by id, so
    /// this method first deletes the blob by name, which makes that version noncurrent. It then deletes the version by id. The delete by
    /// name is conditional, so it has no effect if the blob has been overwritten in the meantime.
    /// </summary>
    public async Task DeleteAsync(ObjectName name, CancellationToken cancellationToken)
    {
        if (name.Version.Length == 0)
        {
            await BlobOf(name)
                .DeleteAsync(DeleteSnapshotsOption.IncludeSnapshots, cancellationToken: cancellationToken);
            return;
        }

        var version = BlobOf(name);
        try
        {
            await version.DeleteAsync(cancellationToken: cancellationToken);
        }
        catch (RequestFailedException e) when (e.ErrorCode == CannotDeleteCurrentVersion)
        {
            var tag = (await version.GetPropertiesAsync(cancellationToken: cancellationToken)).Value.ETag;
            try
            {
                await BlobOf(name.Name)
                    .DeleteAsync(
                        DeleteSnapshotsOption.IncludeSnapshots,
                        new BlobRequestConditions { IfMatch = tag },
                        cancellationToken
                    );
            }
            catch (RequestFailedException gone) when (gone.Status is 404 or 412)
            {
                // The blob was deleted or overwritten concurrently.
            }

            await version.DeleteAsync(cancellationToken: cancellationToken);
        }
    }

    public async Task<ProviderPage> ListAsync(string? next, CancellationToken cancellationToken)
    {
        var pages = container().GetBlobsAsync(new GetBlobsOptions { Prefix = prefix }, cancellationToken).AsPages(next);
        await foreach (var page in pages)
        {
            return new ProviderPage(
                [.. page.Values.Select(item => (item.Name[prefix.Length..], item.Properties.ContentLength ?? 0))],
                string.IsNullOrEmpty(page.ContinuationToken) ? null : page.ContinuationToken
            );
        }

        return new ProviderPage([], Next: null);
    }

    public async Task<ProviderVersions> ListVersionsAsync(string? next, CancellationToken cancellationToken)
    {
        var options = new GetBlobsOptions
        {
            States = BlobStates.Version,
            Traits = BlobTraits.Metadata,
            Prefix = prefix,
        };
        await foreach (var page in container().GetBlobsAsync(options, cancellationToken).AsPages(next))
        {
            return new ProviderVersions(
                [
                    .. page.Values.Select(item =>
                        (
                            new ObjectName(item.Name[prefix.Length..], item.VersionId ?? ""),
                            new ProviderObject(
                                item.Properties.ContentLength ?? 0,
                                item.VersionId ?? "",
                                TagOf(item.Metadata)
                            )
                        )
                    ),
                ],
                string.IsNullOrEmpty(page.ContinuationToken) ? null : page.ContinuationToken
            );
        }

        return new ProviderVersions([], Next: null);
    }

    /// <summary>Does nothing. Azure discards uncommitted blocks after a week, and finding them sooner would require listing every blob.</summary>
    public Task<string?> AbortUploadsAsync(
        Func<string, DateTimeOffset?, bool> isAbandoned,
        string? next,
        CancellationToken cancellationToken
    ) => Task.FromResult<string?>(null);

    public ProviderFault Classify(Exception exception) =>
        exception switch
        {
            RequestFailedException { Status: > 0 } e => new ProviderFault(
                KindOf(e),
                $"{e.ErrorCode ?? e.Status.ToString(CultureInfo.InvariantCulture)}: {FirstLine(e.Message)}"
            ),
            // The SDK throws XmlException for an error response without an XML body, such as one from a proxy.
            System.Xml.XmlException
            or RequestFailedException
            or AggregateException
            or HttpRequestException
            or IOException
            or OperationCanceledException
            or TimeoutException => new ProviderFault(
                FaultKind.Transient,
                FirstLine((exception.InnerException ?? exception).Message)
            ),
            _ => new ProviderFault(FaultKind.Rejected, FirstLine(exception.Message)),
        };

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static FaultKind KindOf(RequestFailedException e) =>
        e.Status switch
        {
            404 when e.ErrorCode == BlobErrorCode.ContainerNotFound => FaultKind.Rejected,
            404 => FaultKind.NotFound,
            409 when e.ErrorCode == BlobErrorCode.BlobAlreadyExists => FaultKind.Exists,
            409 when e.ErrorCode == BlobErrorCode.BlobArchived || e.ErrorCode == BlobErrorCode.BlobBeingRehydrated =>
                FaultKind.Archived,
            409 when e.ErrorCode == BlobErrorCode.PendingCopyOperation => FaultKind.Throttled,
            412 when e.ErrorCode == BlobErrorCode.LeaseIdMissing => FaultKind.Rejected,
            412 => FaultKind.Exists,
            416 => FaultKind.OutOfRange,
            429 or 503 => FaultKind.Throttled,
            408 or >= 500 and not 501 => FaultKind.Transient,
            400 when e.ErrorCode == BlobErrorCode.Md5Mismatch => FaultKind.Transient,
            _ => FaultKind.Rejected,
        };

    // In an SDK error message, the first line is followed by all response headers. Keep only the first line.
    private static string FirstLine(string message) => message.Split('\n')[0].TrimEnd();

    private static BlobId? TagOf(IDictionary<string, string>? metadata) =>
        NewObject.ReadTag(metadata?.TryGetValue(NewObject.BlobTag, out var tag) == true ? tag : null);

    private static Dictionary<string, string>? TagsOf(NewObject target) =>
        target.Blob is { } blob ? new Dictionary<string, string> { [NewObject.BlobTag] = blob.ToString() } : null;

    private AccessTier? AccessTierOf(NewObject target) =>
        Classes is null ? default(AccessTier?) : new AccessTier(Classes.Of(target));

    private BlockBlobClient BlobOf(ObjectName name)
    {
        var blob = container().GetBlockBlobClient(prefix + name.Name);
        return name.Version.Length == 0 ? blob : blob.WithVersion(name.Version);
    }

    private sealed class Upload(AzureBlobProvider provider, NewObject target) : IProviderUpload
    {
        private readonly SortedDictionary<int, string> _blocks = [];

        // The credentials can change during an upload.
        private BlockBlobClient Blob => provider.BlobOf(target.Name);

        public async Task AddAsync(int number, Part part, bool isLast, CancellationToken cancellationToken)
        {
            // All block ids in a blob must have the same length.
            var id = Convert.ToBase64String(
                Encoding.ASCII.GetBytes(number.ToString("D6", CultureInfo.InvariantCulture))
            );
            await Blob.StageBlockAsync(id, part, cancellationToken: cancellationToken);
            _blocks[number] = id;
        }

        public async Task<string> CompleteAsync(CancellationToken cancellationToken) => (
                await Blob.CommitBlockListAsync(
                    _blocks.Values,
                    new CommitBlockListOptions
                    {
                        Conditions = target.MustBeNew ? IfNotExists : null,
                        Metadata = TagsOf(target),
                        AccessTier = provider.AccessTierOf(target),
                    },
                    cancellationToken
                )
            ).Value.VersionId ?? "";

        /// <summary>Commits an empty blob and then deletes it. This discards the uncommitted blocks, which Azure would otherwise keep for a week.</summary>
        public async Task AbortAsync(CancellationToken cancellationToken)
        {
            try
            {
                var empty = await Blob.CommitBlockListAsync(
                    [],
                    new CommitBlockListOptions { Conditions = IfNotExists },
                    cancellationToken
                );
                await provider.DeleteAsync(new ObjectName(target.Name, empty.Value.VersionId ?? ""), cancellationToken);
            }
            catch (RequestFailedException e) when (e.Status is 404 or 409 or 412)
            {
                // Either a committed blob with this name exists and must be kept, or there is nothing left to delete.
            }
        }
    }
}
