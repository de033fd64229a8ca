using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Aws;

/// <summary>Stores blobs in an Amazon S3 or S3-compatible bucket, optionally under a key prefix.</summary>
/// <param name="client">A client with retries disabled, because <see cref="ProviderCalls"/> handles retries. This instance takes
/// ownership of the client.</param>
internal sealed class S3BlobProvider(IAmazonS3 client, string bucket, string prefix) : IBlobProvider
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this provider.</summary>
    public const string BackendName = "aws";

    /// <summary>
    /// How much of a body the client should send at once. The SDK's default of 8 KiB halves the TLS records, and so doubles the system calls.
    /// Much more could take longer than a stall on a slow line.
    /// </summary>
    public const int SendBytes = 32 << 10;

    private const int MaxKeyBytes = 1024;

    // The page size for listing uploads. It is small because aborting each upload takes a separate request.
    private const int UploadsPerPage = 50;

    // The page size for listing versions. It is limited because each version may need a separate HEAD request.
    private const int VersionsPerPage = 500;
    private const int MaxConcurrentRequests = 32;
    private const int LookupAttempts = 8;

    private readonly S3WriteConditions _conditions = new(client, bucket);

    /// <summary>The storage classes of new objects, or null for the provider's default.</summary>
    public ProviderClasses? Classes { get; init; }

    public RotatingSecret? Secret { get; init; }

    public string Name => BackendName;

    public string Location => $"s3://{bucket}/{prefix}".TrimEnd('/');

    public int MaximumParts => 10_000;

    // A proxy can hide the server's identity, so treat every custom endpoint as possibly MinIO.
    private bool MayBeMinio => !string.IsNullOrEmpty(client.Config.ServiceURL);

    public bool CanStore(string name) =>
        Encoding.UTF8.GetByteCount(prefix + name) <= MaxKeyBytes && (!MayBeMinio || MinioNames.IsValid(prefix + name));

    public async Task<bool> IsVersioningEnabledAsync(CancellationToken cancellationToken) =>
        (await client.GetBucketVersioningAsync(bucket, cancellationToken)).VersioningConfig?.Status
        == VersionStatus.Enabled;

    public Task<string> PutAsync(NewObject target, Part content, CancellationToken cancellationToken) =>
        _conditions.WriteAsync(
            prefix + target.Name,
            target.MustBeNew,
            ifNoneMatch => PutAsync(target, content, ifNoneMatch, cancellationToken),
            cancellationToken
        );

    public async Task<IProviderUpload> BeginUploadAsync(NewObject target, CancellationToken cancellationToken)
    {
        var request = new InitiateMultipartUploadRequest
        {
            BucketName = bucket,
            Key = prefix + target.Name,
            StorageClass = ClassOf(target),
        };
        Tag(request.Metadata, target);
        var initiated = await client.InitiateMultipartUploadAsync(request, cancellationToken);
        return new Upload(client, _conditions, bucket, prefix + target.Name, initiated.UploadId, target.MustBeNew)
        {
            IsUnsigned = IsUnsigned(target),
        };
    }

    public async Task<ProviderContent> GetAsync(
        ObjectName name,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var response = await client.GetObjectAsync(
            new GetObjectRequest
            {
                BucketName = bucket,
                Key = prefix + name.Name,
                VersionId = VersionOf(name),
                ByteRange = new ByteRange(offset, offset + length - 1),
            },
            cancellationToken
        );
        var total =
            response.ContentRange is { } range && long.TryParse(range.AsSpan(range.LastIndexOf('/') + 1), out var whole)
                ? whole
                : response.ContentLength;
        return new ProviderContent(response.ResponseStream, total, response);
    }

    public async Task<ProviderObject> FindAsync(ObjectName name, CancellationToken cancellationToken)
    {
        var found = await client.GetObjectMetadataAsync(
            new GetObjectMetadataRequest
            {
                BucketName = bucket,
                Key = prefix + name.Name,
                VersionId = VersionOf(name),
            },
            cancellationToken
        );
        return new ProviderObject(
            found.ContentLength,
            found.VersionId ?? "",
            NewObject.ReadTag(found.Metadata[NewObject.BlobTag])
        );
    }

    public async Task<string> CopyAsync(ObjectName source, NewObject target, CancellationToken cancellationToken)
    {
        var request = new CopyObjectRequest
        {
            SourceBucket = bucket,
            SourceKey = prefix + source.Name,
            SourceVersionId = VersionOf(source),
            DestinationBucket = bucket,
            DestinationKey = prefix + target.Name,
            MetadataDirective = target.Blob is null ? S3MetadataDirective.COPY : S3MetadataDirective.REPLACE,
            StorageClass = ClassOf(target),
        };
        Tag(request.Metadata, target);
        return (await client.CopyObjectAsync(request, cancellationToken)).VersionId ?? "";
    }

    public Task DeleteAsync(ObjectName name, CancellationToken cancellationToken) =>
        client.DeleteObjectAsync(
            new DeleteObjectRequest
            {
                BucketName = bucket,
                Key = prefix + name.Name,
                VersionId = VersionOf(name),
            },
            cancellationToken
        );

    public async Task<ProviderPage> ListAsync(string? next, CancellationToken cancellationToken)
    {
        var page = await client.ListObjectsV2Async(
            new ListObjectsV2Request
            {
                BucketName = bucket,
                Prefix = prefix,
                ContinuationToken = next,
            },
            cancellationToken
        );
        return new ProviderPage(
            [.. (page.S3Objects ?? []).Select(item => (item.Key[prefix.Length..], item.Size ?? 0))],
            page.IsTruncated == true ? page.NextContinuationToken : null
        );
    }

    public async Task<ProviderVersions> ListVersionsAsync(string? next, CancellationToken cancellationToken)
    {
        var (key, version) = Split(next);
        var page = await client.ListVersionsAsync(
            new ListVersionsRequest
            {
                BucketName = bucket,
                Prefix = prefix,
                KeyMarker = key,
                VersionIdMarker = version,
                MaxKeys = VersionsPerPage,
            },
            cancellationToken
        );
        var found = new ConcurrentBag<(ObjectName, ProviderObject)>();
        // An object's name is either its blob id or the client's S3 key. In the second case, read the blob id from the object's metadata.
        await Parallel.ForEachAsync(
            (page.Versions ?? []).Where(item => item.IsDeleteMarker != true),
            new ParallelOptions
            {
                MaxDegreeOfParallelism = MaxConcurrentRequests,
                CancellationToken = cancellationToken,
            },
            async (item, token) =>
            {
                var name = new ObjectName(item.Key[prefix.Length..], item.VersionId ?? "");
                try
                {
                    found.Add(
                        (
                            name,
                            BlobId.TryParse(name.Name, out _)
                                ? new ProviderObject(item.Size ?? 0)
                                : await LookUpAsync(name, token)
                        )
                    );
                }
                catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound) { }
            }
        );
        return new ProviderVersions(
            [.. found],
            page.IsTruncated == true ? $"{page.NextKeyMarker}\0{page.NextVersionIdMarker}" : null
        );
    }

    public async Task<string?> AbortUploadsAsync(
        Func<string, DateTimeOffset?, bool> isAbandoned,
        string? next,
        CancellationToken cancellationToken
    )
    {
        var (key, upload) = Split(next);
        var page = await client.ListMultipartUploadsAsync(
            new ListMultipartUploadsRequest
            {
                BucketName = bucket,
                Prefix = prefix,
                KeyMarker = key,
                UploadIdMarker = upload,
                MaxUploads = UploadsPerPage,
            },
            cancellationToken
        );
        var uploads = page.MultipartUploads ?? [];
        if (uploads.Count == 0 && next is null && prefix.Length > 0 && MayBeMinio)
        {
            uploads = await ListUploadsWithoutPrefixAsync(cancellationToken);
        }

        foreach (var abandoned in uploads.Where(item => isAbandoned(item.Key[prefix.Length..], item.Initiated)))
        {
            await new Upload(
                client,
                _conditions,
                bucket,
                abandoned.Key,
                abandoned.UploadId,
                mustBeNew: true
            ).AbortAsync(cancellationToken);
        }

        return page.IsTruncated == true ? $"{page.NextKeyMarker}\0{page.NextUploadIdMarker}" : null;
    }

    public ProviderFault Classify(Exception exception) =>
        exception switch
        {
            AmazonS3Exception e => new ProviderFault(KindOf(e), $"{e.ErrorCode}: {e.Message}"),
            AmazonClientException
            or AmazonServiceException { InnerException: not null }
            or SocketException
            or HttpRequestException
            or IOException
            or OperationCanceledException
            or TimeoutException => new ProviderFault(
                FaultKind.Transient,
                (exception.InnerException ?? exception).Message
            ),
            _ => new ProviderFault(FaultKind.Rejected, exception.Message),
        };

    public ValueTask DisposeAsync()
    {
        client.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string? VersionOf(ObjectName name) => name.Version.Length == 0 ? null : name.Version;

    private static void Tag(MetadataCollection metadata, NewObject target)
    {
        if (target.Blob is { } blob)
        {
            metadata[NewObject.BlobTag] = blob.ToString();
        }
    }

    // A continuation token has two fields: an object key, and either a version id or an upload id. The separator is NUL, which cannot appear in a key.
    private static (string? Key, string? Id) Split(string? next) =>
        next?.Split('\0') is [var key, var id] ? (key, id.Length == 0 ? null : id) : (null, null);

    private static FaultKind KindOf(AmazonS3Exception e) =>
        (e.StatusCode, e.ErrorCode) switch
        {
            (_, "NoSuchBucket") => FaultKind.Rejected,
            (_, "InvalidObjectState") => FaultKind.Archived,
            var (status, code) when code is "EntityTooLarge" || RetryableErrors.IsFull(status, code) => FaultKind.Full,
            (HttpStatusCode.NotFound, _) or (HttpStatusCode.OK, "NoSuchKey" or "NoSuchUpload") => FaultKind.NotFound,
            (HttpStatusCode.PreconditionFailed, _) or (HttpStatusCode.OK, "PreconditionFailed") => FaultKind.Exists,
            (HttpStatusCode.RequestedRangeNotSatisfiable, _) => FaultKind.OutOfRange,

            // No response was received.
            (< HttpStatusCode.Continue, _) => FaultKind.Transient,
            var (status, code) => RetryableErrors.Classify(status, code) switch
            {
                TransferFault.Permanent => FaultKind.Rejected,
                TransferFault.Throttled => FaultKind.Throttled,
                _ => FaultKind.Transient,
            },
        };

    // A page needs hundreds of lookups, so it would never finish if one throttled lookup repeated all of them.
    private Task<ProviderObject> LookUpAsync(ObjectName name, CancellationToken cancellationToken)
    {
        var limits = TransferLimits.Background with { Attempts = LookupAttempts };
        return new TransferPolicy(limits, TimeProvider.System).RunAsync(
            _ => FindAsync(name, cancellationToken),
            e => Classify(e).Kind == FaultKind.Throttled ? TransferFault.Failed : TransferFault.Permanent,
            cancellationToken
        );
    }

    private S3StorageClass? ClassOf(NewObject target) =>
        Classes is null ? null : S3StorageClass.FindValue(Classes.Of(target));

    // Signing costs both sides a SHA-256 of the data. Without TLS, it is the only protection against tampering.
    private bool IsUnsigned(NewObject target) =>
        target.IsReadBack && client.Config.ServiceURL?.StartsWith("http:", StringComparison.OrdinalIgnoreCase) != true;

    private async Task<string> PutAsync(
        NewObject target,
        Part content,
        string? ifNoneMatch,
        CancellationToken cancellationToken
    )
    {
        content.Position = 0;
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = prefix + target.Name,
            InputStream = content,
            AutoCloseStream = false,
            // Sign the whole payload instead of each chunk, because every S3 server verifies a whole-payload signature.
            UseChunkEncoding = false,
            DisablePayloadSigning = IsUnsigned(target),
            StorageClass = ClassOf(target),
            IfNoneMatch = ifNoneMatch,
        };
        Tag(request.Metadata, target);
        return (await client.PutObjectAsync(request, cancellationToken)).VersionId ?? "";
    }

    /// <summary>
    /// Finds this store's multipart uploads on MinIO. MinIO treats the prefix in ListMultipartUploads as an exact key, so this method sends
    /// no prefix. MinIO then returns all uploads in one page, and this method filters them.
    /// </summary>
    private async Task<List<MultipartUpload>> ListUploadsWithoutPrefixAsync(CancellationToken cancellationToken)
    {
        try
        {
            var page = await client.ListMultipartUploadsAsync(
                new ListMultipartUploadsRequest { BucketName = bucket },
                cancellationToken
            );
            return page.MultipartUploads?.FindAll(item => item.Key.StartsWith(prefix, StringComparison.Ordinal)) ?? [];
        }
        catch (AmazonS3Exception e) when (e.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized)
        {
            // Credentials that are limited to the store's prefix cannot list the uploads of the whole bucket. Return an empty list in that
            // case.
            return [];
        }
    }

    private sealed class Upload(
        IAmazonS3 client,
        S3WriteConditions conditions,
        string bucket,
        string key,
        string id,
        bool mustBeNew
    ) : IProviderUpload
    {
        private readonly List<PartETag> _parts = [];

        public bool IsUnsigned { get; init; }

        public async Task AddAsync(int number, Part part, bool isLast, CancellationToken cancellationToken)
        {
            var response = await client.UploadPartAsync(
                new UploadPartRequest
                {
                    BucketName = bucket,
                    Key = key,
                    UploadId = id,
                    PartNumber = number,
                    InputStream = part,
                    PartSize = part.Length,
                    UseChunkEncoding = false,
                    DisablePayloadSigning = IsUnsigned,
                },
                cancellationToken
            );
            _parts.Add(new PartETag(number, response.ETag));
        }

        public Task<string> CompleteAsync(CancellationToken cancellationToken) =>
            conditions.WriteAsync(
                key,
                mustBeNew,
                ifNoneMatch => CompleteAsync(ifNoneMatch, cancellationToken),
                cancellationToken
            );

        private async Task<string> CompleteAsync(string? ifNoneMatch, CancellationToken cancellationToken)
        {
            var request = new CompleteMultipartUploadRequest
            {
                BucketName = bucket,
                Key = key,
                UploadId = id,
                PartETags = _parts,
                IfNoneMatch = ifNoneMatch,
            };
            return (await client.CompleteMultipartUploadAsync(request, cancellationToken)).VersionId ?? "";
        }

        public async Task AbortAsync(CancellationToken cancellationToken)
        {
            try
            {
                await client.AbortMultipartUploadAsync(bucket, key, id, cancellationToken);
            }
            catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound) { }
        }
    }
}
