using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.Rules.Content;

namespace BleepStore.Api.Maintenance.Migration;

/// <summary>The progress of a bucket import.</summary>
internal sealed class ImportProgress
{
    private long _copied;
    private long _present;
    private long _bytes;

    /// <summary>Versions and delete markers that were copied.</summary>
    public long Copied => Interlocked.Read(ref _copied);

    /// <summary>Versions and delete markers that an earlier run already copied.</summary>
    public long Present => Interlocked.Read(ref _present);

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>One message for each object key or bucket setting that failed to copy.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    public void AddCopied(long bytes)
    {
        Interlocked.Increment(ref _copied);
        Interlocked.Add(ref _bytes, bytes);
    }

    public void AddPresent() => Interlocked.Increment(ref _present);
}

/// <summary>
/// Copies a bucket from an S3 server, preserving version order, metadata, tags, Object Lock settings and timestamps. Each copy is verified
/// against its source ETag, and versions that already exist are skipped. Multipart objects keep their part boundaries, so their ETags do
/// not change.
/// </summary>
internal sealed class BucketImport
{
    private const int MaxConcurrentKeys = 8;
    private const long MaxBufferBytes = 16 << 20;

    private readonly AmazonS3Client _source;
    private readonly AmazonS3Client _target;
    private readonly string _from;
    private readonly string _to;
    private readonly ImportProgress _progress;
    private readonly ConcurrentDictionary<AmazonWebServiceRequest, DateTime> _times = new();
    private bool _targetExists = true;

    /// <summary>Prepares an import.</summary>
    /// <param name="source">A client for the source server.</param>
    /// <param name="target">A client for this server, with root credentials.</param>
    /// <param name="from">The source bucket.</param>
    /// <param name="to">The target bucket, which is created if needed.</param>
    /// <param name="progress">Receives counts and failures.</param>
    public BucketImport(AmazonS3Client source, AmazonS3Client target, string from, string to, ImportProgress progress)
    {
        (_source, _target, _from, _to, _progress) = (source, target, from, to, progress);
        target.BeforeRequestEvent += (_, arguments) =>
        {
            if (arguments is WebServiceRequestEventArgs request && _times.TryGetValue(request.Request, out var time))
            {
                request.Headers[OriginalTime.Header] = time.ToUniversalTime().ToString("O", CultureInfo.InvariantCulture);
            }
        };
    }

    /// <summary>Whether to count the versions that would be copied without writing anything.</summary>
    public bool IsDryRun { get; init; }

    public async Task RunAsync(string prefix, CancellationToken cancellationToken)
    {
        if (IsDryRun)
        {
            _targetExists = await Amazon.S3.Util.AmazonS3Util.DoesS3BucketExistV2Async(_target, _to).WaitAsync(cancellationToken);
        }
        else
        {
            await new BucketSettingsImport(_source, _target, _from, _to, _progress).RunAsync(cancellationToken);
        }

        await Parallel.ForEachAsync(
            ReadKeysAsync(_source, _from, prefix, cancellationToken), new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentKeys, CancellationToken = cancellationToken }, CopyKeyAsync);
    }

    /// <summary>Lists versions grouped by key, oldest first.</summary>
    private static async IAsyncEnumerable<List<S3ObjectVersion>> ReadKeysAsync(
        AmazonS3Client client, string bucket, string prefix, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new ListVersionsRequest { BucketName = bucket, Prefix = prefix };
        var versions = new List<S3ObjectVersion>();
        for (var hasMore = true; hasMore;)
        {
            var page = await client.ListVersionsAsync(request, cancellationToken);
            foreach (var version in page.Versions ?? [])
            {
                if (versions.Count > 0 && versions[0].Key != version.Key)
                {
                    yield return InOrder(versions);
                    versions = [];
                }

                versions.Add(version);
            }

            hasMore = page.IsTruncated == true;
            (request.KeyMarker, request.VersionIdMarker) = (page.NextKeyMarker, page.NextVersionIdMarker);
        }

        if (versions.Count > 0)
        {
            yield return InOrder(versions);
        }

        // S3 lists the newest version first.
        static List<S3ObjectVersion> InOrder(List<S3ObjectVersion> versions)
        {
            versions.Reverse();
            return versions;
        }
    }

    private async ValueTask CopyKeyAsync(List<S3ObjectVersion> versions, CancellationToken cancellationToken)
    {
        var key = versions[0].Key;
        try
        {
            var present = new HashSet<(DateTime?, bool)>();
            if (_targetExists && await ReadKeysAsync(_target, _to, key, cancellationToken).FirstOrDefaultAsync(cancellationToken) is { } existing)
            {
                present.UnionWith(existing.Where(version => version.Key == key).Select(IdentityOf));
            }

            foreach (var version in versions)
            {
                if (present.Contains(IdentityOf(version)))
                {
                    _progress.AddPresent();
                }
                else if (IsDryRun)
                {
                    _progress.AddCopied(version.Size ?? 0);
                }
                else if (version.IsDeleteMarker == true)
                {
                    await WithTimeAsync(new DeleteObjectRequest { BucketName = _to, Key = key }, version.LastModified, request => _target.DeleteObjectAsync(request, cancellationToken));
                    _progress.AddCopied(0);
                }
                else
                {
                    await CopyVersionAsync(version, cancellationToken);
                    _progress.AddCopied(version.Size ?? 0);
                }
            }
        }
        catch (Exception e) when (e is AmazonS3Exception or AmazonClientException or HttpRequestException or IOException or InvalidDataException)
        {
            _progress.Failures.Enqueue($"{key}: {e.Message}");
        }

        static (DateTime?, bool) IdentityOf(S3ObjectVersion version) => (version.LastModified?.ToUniversalTime(), version.IsDeleteMarker == true);
    }

    private async Task CopyVersionAsync(S3ObjectVersion version, CancellationToken cancellationToken)
    {
        var parts = version.ETag?.Trim('"').Split('-') is [_, var count] && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
        var eTag = parts > 0 ? await CopyInPartsAsync(version, parts, cancellationToken) : await CopyWholeAsync(version, cancellationToken);
        if (version.ETag is { } expected && expected.Trim('"') != eTag.Trim('"'))
        {
            throw new InvalidDataException($"the copy has ETag {eTag}, but the source has {expected}. Objects encrypted with SSE-C or SSE-KMS cannot be verified by ETag.");
        }
    }

    private async Task<string> CopyWholeAsync(S3ObjectVersion version, CancellationToken cancellationToken)
    {
        using var found = await _source.GetObjectAsync(new GetObjectRequest { BucketName = _from, Key = version.Key, VersionId = IdOf(version) }, cancellationToken);
        await using var body = await BufferAsync(found.ResponseStream, found.ContentLength, cancellationToken);
        var request = new PutObjectRequest { BucketName = _to, Key = version.Key, InputStream = body, AutoCloseStream = false };
        CopyHeaders(found, request.Headers, request.Metadata);
        request.TagSet = await TagsOfAsync(version, found.TagCount, cancellationToken);
        request.WebsiteRedirectLocation = found.WebsiteRedirectLocation;
        if (found.ObjectLockMode is not null)
        {
            (request.ObjectLockMode, request.ObjectLockRetainUntilDate) = (found.ObjectLockMode, found.ObjectLockRetainUntilDate);
        }

        request.ObjectLockLegalHoldStatus = found.ObjectLockLegalHoldStatus;
        return (await WithTimeAsync(request, version.LastModified, put => _target.PutObjectAsync(put, cancellationToken))).ETag;
    }

    private async Task<string> CopyInPartsAsync(S3ObjectVersion version, int parts, CancellationToken cancellationToken)
    {
        string? uploadId = null;
        var sent = new List<PartETag>();
        for (var number = 1; number <= parts; number++)
        {
            using var found = await _source.GetObjectAsync(
                new GetObjectRequest { BucketName = _from, Key = version.Key, VersionId = IdOf(version), PartNumber = number }, cancellationToken);
            if (uploadId is null)
            {
                var begin = new InitiateMultipartUploadRequest { BucketName = _to, Key = version.Key, TagSet = await TagsOfAsync(version, found.TagCount, cancellationToken) };
                CopyHeaders(found, begin.Headers, begin.Metadata);
                uploadId = (await _target.InitiateMultipartUploadAsync(begin, cancellationToken)).UploadId;
            }

            await using var body = await BufferAsync(found.ResponseStream, found.ContentLength, cancellationToken);
            var part = await _target.UploadPartAsync(
                new UploadPartRequest { BucketName = _to, Key = version.Key, UploadId = uploadId, PartNumber = number, InputStream = body, PartSize = body.Length }, cancellationToken);
            sent.Add(new PartETag(number, part.ETag));
        }

        var complete = new CompleteMultipartUploadRequest { BucketName = _to, Key = version.Key, UploadId = uploadId, PartETags = sent };
        return (await WithTimeAsync(complete, version.LastModified, request => _target.CompleteMultipartUploadAsync(request, cancellationToken))).ETag;
    }

    private static string? IdOf(S3ObjectVersion version) => version.VersionId is null or "null" ? null : version.VersionId;

    private static void CopyHeaders(GetObjectResponse found, HeadersCollection headers, MetadataCollection metadata)
    {
        headers.ContentType = found.Headers.ContentType;
        headers.ContentEncoding = found.Headers.ContentEncoding;
        headers.ContentDisposition = found.Headers.ContentDisposition;
        headers.CacheControl = found.Headers.CacheControl;
        if (found.ContentLanguage is { Length: > 0 } language)
        {
            headers["Content-Language"] = language;
        }

        if (found.ExpiresString is { Length: > 0 } expires)
        {
            headers["Expires"] = expires;
        }

        foreach (var name in found.Metadata.Keys)
        {
            metadata[name] = found.Metadata[name];
        }
    }

    /// <summary>Buffers a body in memory or in a temporary file, so that the upload can be retried.</summary>
    private static async Task<Stream> BufferAsync(Stream body, long length, CancellationToken cancellationToken)
    {
        Stream kept = length <= MaxBufferBytes
            ? new MemoryStream((int)length)
            : new FileStream(Path.GetTempFileName(), FileMode.Create, FileAccess.ReadWrite, FileShare.None, 1 << 16, FileOptions.DeleteOnClose | FileOptions.Asynchronous);
        await body.CopyToAsync(kept, cancellationToken);
        kept.Position = 0;
        return kept.Length == length ? kept : throw new IOException($"Received only {kept.Length} of {length} bytes.");
    }

    private async Task<List<Tag>?> TagsOfAsync(S3ObjectVersion version, int? count, CancellationToken cancellationToken)
        => count is > 0
            ? (await _source.GetObjectTaggingAsync(new GetObjectTaggingRequest { BucketName = _from, Key = version.Key, VersionId = IdOf(version) }, cancellationToken)).Tagging
            : null;

    private async Task<TAnswer> WithTimeAsync<TRequest, TAnswer>(TRequest request, DateTime? time, Func<TRequest, Task<TAnswer>> send)
        where TRequest : AmazonWebServiceRequest
    {
        if (time is { } original)
        {
            _times[request] = original;
        }

        try
        {
            return await send(request);
        }
        finally
        {
            _times.TryRemove(request, out _);
        }
    }
}

/// <summary>Creates the target bucket and copies the source bucket's settings.</summary>
internal sealed class BucketSettingsImport(AmazonS3Client source, AmazonS3Client target, string from, string to, ImportProgress progress)
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var lockIsOn = (await TryAsync(() => source.GetObjectLockConfigurationAsync(new GetObjectLockConfigurationRequest { BucketName = from }, cancellationToken)))
            ?.ObjectLockConfiguration?.ObjectLockEnabled is not null;
        try
        {
            await target.PutBucketAsync(new PutBucketRequest { BucketName = to, ObjectLockEnabledForBucket = lockIsOn }, cancellationToken);
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "BucketAlreadyOwnedByYou")
        {
        }

        if ((await source.GetBucketVersioningAsync(from, cancellationToken)).VersioningConfig?.Status is { } status && status != VersionStatus.Off)
        {
            // Versioning must be enabled to copy noncurrent versions, even if the source has suspended it.
            await target.PutBucketVersioningAsync(new PutBucketVersioningRequest { BucketName = to, VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled } }, cancellationToken);
        }

        await CopyAsync(
            "tags",
            () => source.GetBucketTaggingAsync(new GetBucketTaggingRequest { BucketName = from }, cancellationToken),
            found => found.TagSet is { Count: > 0 } tags ? target.PutBucketTaggingAsync(to, tags, cancellationToken) : Task.CompletedTask);
        await CopyAsync(
            "CORS rules",
            () => source.GetCORSConfigurationAsync(from, cancellationToken),
            found => found.Configuration?.Rules is { Count: > 0 } ? target.PutCORSConfigurationAsync(to, found.Configuration, cancellationToken) : Task.CompletedTask);
        await CopyAsync(
            "lifecycle rules",
            () => source.GetLifecycleConfigurationAsync(from, cancellationToken),
            found => found.Configuration?.Rules is { Count: > 0 } ? target.PutLifecycleConfigurationAsync(to, found.Configuration, cancellationToken) : Task.CompletedTask);
        await CopyAsync(
            "policy",
            () => source.GetBucketPolicyAsync(from, cancellationToken),
            found => found.Policy is [.., _] policy && policy.TrimStart().StartsWith('{') ? target.PutBucketPolicyAsync(to, policy.Replace($":::{from}", $":::{to}", StringComparison.Ordinal), cancellationToken) : Task.CompletedTask);
    }

    private static async Task<T?> TryAsync<T>(Func<Task<T>> read)
        where T : class
    {
        try
        {
            return await read();
        }
        catch (AmazonS3Exception e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.NotImplemented or HttpStatusCode.Forbidden or HttpStatusCode.MethodNotAllowed)
        {
            // The setting is absent, unsupported, or not readable with these credentials.
            return null;
        }
    }

    private async Task CopyAsync<T>(string name, Func<Task<T>> read, Func<T, Task> write)
        where T : class
    {
        try
        {
            if (await TryAsync(read) is { } found)
            {
                await write(found);
            }
        }
        catch (AmazonS3Exception e)
        {
            progress.Failures.Enqueue($"bucket {name}: {e.Message}");
        }
    }
}
