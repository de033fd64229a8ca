using System.Net;
using System.Runtime.CompilerServices;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Common;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>A backup target in a bucket or prefix of any S3 server. Each file appears atomically.</summary>
internal sealed class S3Target : IBackupTarget
{
    public const string Scheme = "s3://";

    // Each chunk costs a system call and a restart of the stall timer, and the SDK's default is 8 KiB.
    private const int SendBufferBytes = 128 << 10;

    private readonly AmazonS3Client _client;
    private readonly S3Requests _requests;
    private readonly S3Uploads _uploads;
    private readonly string _bucket;
    private readonly string _prefix;

    /// <summary>Creates the client without sending a request.</summary>
    /// <param name="url"><c>s3://bucket/prefix</c>.</param>
    /// <exception cref="BackupTargetException">The URL has no bucket, or there are no credentials.</exception>
    public S3Target(string url, S3Access access, TransferLine? line = null)
    {
        var path = url[Scheme.Length..].TrimEnd('/');
        var slash = path.IndexOf('/', StringComparison.Ordinal);
        (_bucket, _prefix) = slash < 0 ? (path, "") : (path[..slash], path[(slash + 1)..] + "/");
        if (_bucket.Length == 0)
        {
            throw new BackupTargetException($"{url} has no bucket name. Use s3://BUCKET or s3://BUCKET/PREFIX.");
        }

        Name = url.TrimEnd('/');
        Line = line ?? new TransferLine(TransferLimits.Command, TimeProvider.System);
        _client = access.Connect(Timeout.InfiniteTimeSpan, retries: 0, bufferBytes: SendBufferBytes);
        _requests = new S3Requests(Line);
        _uploads = new S3Uploads(_client, _bucket, _requests);
        Locks = new S3Locks(_client, _bucket, _prefix, _requests);
    }

    public string Name { get; }

    public TransferLine Line { get; }

    public ILockableFiles Locks { get; }

    public (string Bucket, string Key)? ObjectOf(string name) => (_bucket, _prefix + name);

    public void GuardChanges(Func<CancellationToken, Task>? check) => _requests.Check = check;

    public async ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        await GuardAsync("written", name, UploadAsync, cancellationToken);

        async Task<bool> UploadAsync()
        {
            await _uploads.WriteAsync(_prefix + name, content, cancellationToken);
            return true;
        }
    }

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    ) =>
        buffer.IsEmpty
            ? 0
            : await GuardAsync(
                "read",
                name,
                () => DownloadAsync(name, offset, buffer, cancellationToken),
                cancellationToken
            );

    public async IAsyncEnumerable<BackupFile> ListAsync(
        string folder,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        string? next = null;
        do
        {
            var request = new ListObjectsV2Request
            {
                BucketName = _bucket,
                Prefix = $"{_prefix}{folder}/",
                ContinuationToken = next,
            };
            var page = await GuardAsync(
                "listed",
                folder,
                () => _requests.ReadAsync(token => _client.ListObjectsV2Async(request, token), cancellationToken),
                cancellationToken
            );
            foreach (var item in page.S3Objects ?? [])
            {
                yield return new BackupFile(item.Key[_prefix.Length..], item.Size ?? 0, item.ETag ?? "");
            }

            next = page.IsTruncated == true ? page.NextContinuationToken : null;
        } while (next is not null);
    }

    public ValueTask DeleteAsync(string name, CancellationToken cancellationToken) =>
        DeleteGuardedAsync(name, check: null, cancellationToken);

    public async ValueTask DeleteGuardedAsync(
        string name,
        Func<CancellationToken, Task>? check,
        CancellationToken cancellationToken
    ) =>
        await GuardAsync(
            "deleted",
            name,
            () =>
                _requests.ChangeAsync(
                    token => _client.DeleteObjectAsync(_bucket, _prefix + name, token),
                    cancellationToken,
                    check
                ),
            cancellationToken
        );

    public ValueTask DisposeAsync()
    {
        _uploads.Dispose();
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<int?> DownloadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        if (await _requests.ReadAsync(FindAsync, cancellationToken) is not { } first)
        {
            return null;
        }

        await using var content = new ResumableDownload(Line, first, OpenAsync);
        return await content.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);

        async Task<DownloadBody?> FindAsync(CancellationToken token)
        {
            try
            {
                return await OpenAsync(position: 0, token);
            }
            catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
            {
                return null;
            }
            catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
            {
                return new DownloadBody(Stream.Null, Start: 0, Version: null);
            }
        }

        async Task<DownloadBody> OpenAsync(long position, CancellationToken token)
        {
            var request = new GetObjectRequest
            {
                BucketName = _bucket,
                Key = _prefix + name,
                ByteRange = new ByteRange(offset + position, offset + buffer.Length - 1),
            };
            var response = await _client.GetObjectAsync(request, token);
            var isRange = response.HttpStatusCode == HttpStatusCode.PartialContent || response.ContentRange is not null;
            return new DownloadBody(response.ResponseStream, isRange ? position : -offset, response.ETag);
        }
    }

    private async Task<T> GuardAsync<T>(
        string action,
        string name,
        Func<Task<T>> work,
        CancellationToken cancellationToken
    )
    {
        var isLock = name.StartsWith(BackupLayout.Locks, StringComparison.Ordinal);
        using var scope = RequestScope.Begin(priority: isLock ? RequestPriority.Control : null);
        try
        {
            return await work();
        }
        catch (AmazonS3Exception e)
        {
            var message = $"{Name}/{name} cannot be {action}: {e.ErrorCode}: {e.Message}";
            var isFull = RetryableErrors.IsFull(e.StatusCode, e.ErrorCode);
            throw isFull ? BackupTargetException.Full(message, e) : new BackupTargetException(message, e);
        }
        catch (Exception e)
            when (e is not (BackupTargetException or CloudCredentialsException)
                && (e is TimeoutException || RemoteFailures.IsFailure(e, CancellationToken.None))
            )
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reason = e
                is OperationCanceledException
                    or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                ? RemoteFailures.Describe(e)
                : (e.InnerException ?? e).Message;
            throw new BackupTargetException($"{Name}/{name} cannot be {action}: {reason}", e);
        }
    }
}
