using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Storage;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>A backup target in a bucket or prefix of any S3 server. Each file is written with one atomic PUT.</summary>
internal sealed class S3Target : IBackupTarget
{
    public const string Scheme = "s3://";

    private const int Retries = 5;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly AmazonS3Client _client;
    private readonly string _bucket;
    private readonly string _prefix;

    /// <summary>Creates the client without sending a request.</summary>
    /// <param name="url"><c>s3://bucket/prefix</c>.</param>
    /// <exception cref="BackupTargetException">The URL has no bucket, or there are no credentials.</exception>
    public S3Target(string url, S3Access access)
    {
        var path = url[Scheme.Length..].TrimEnd('/');
        var slash = path.IndexOf('/', StringComparison.Ordinal);
        (_bucket, _prefix) = slash < 0 ? (path, "") : (path[..slash], path[(slash + 1)..] + "/");
        if (_bucket.Length == 0)
        {
            throw new BackupTargetException($"{url} has no bucket name. Use s3://BUCKET or s3://BUCKET/PREFIX.");
        }

        Name = url.TrimEnd('/');
        _client = access.Connect(Timeout, Retries);
    }

    public string Name { get; }

    public (string Bucket, string Key)? ObjectOf(string name) => (_bucket, _prefix + name);

    public async ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        await GuardAsync("written", name, async () =>
        {
            using var body = new ReadOnlyContent(content);
            var request = new PutObjectRequest
            {
                BucketName = _bucket,
                Key = _prefix + name,
                InputStream = body,
                AutoCloseStream = false,
                UseChunkEncoding = false,
#pragma warning disable CA5351 // Content-MD5 is the only checksum that every S3 server supports.
                MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
#pragma warning restore CA5351
            };
            return await _client.PutObjectAsync(request, cancellationToken);
        });

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    ) => buffer.IsEmpty ? 0 : await GuardAsync<int?>("read", name, async () =>
            {
                try
                {
                    using var response = await _client.GetObjectAsync(
                        new GetObjectRequest
                        {
                            BucketName = _bucket,
                            Key = _prefix + name,
                            ByteRange = new ByteRange(offset, offset + buffer.Length - 1),
                        },
                        cancellationToken
                    );
                    return await FillAsync(response.ResponseStream, buffer, cancellationToken);
                }
                catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
                {
                    return null;
                }
                catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
                {
                    return 0;
                }
            });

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
            var page = await GuardAsync("listed", folder, () => _client.ListObjectsV2Async(request, cancellationToken));
            foreach (var item in page.S3Objects ?? [])
            {
                yield return new BackupFile(item.Key[_prefix.Length..], item.Size ?? 0, item.ETag ?? "");
            }

            next = page.IsTruncated == true ? page.NextContinuationToken : null;
        } while (next is not null);
    }

    public async ValueTask DeleteAsync(string name, CancellationToken cancellationToken) =>
        await GuardAsync("deleted", name, () => _client.DeleteObjectAsync(_bucket, _prefix + name, cancellationToken));

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    // The client's timeout ends with the response headers.
    private static async Task<int> FillAsync(Stream body, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        using var stall = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            var filled = 0;
            for (var count = 1; count > 0 && filled < buffer.Length; filled += count)
            {
                stall.CancelAfter(Timeout);
                count = await body.ReadAsync(buffer[filled..], stall.Token);
            }

            return filled;
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException("The download stalled.", e);
        }
    }

    private async Task<T> GuardAsync<T>(string action, string name, Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (AmazonS3Exception e)
        {
            var message = $"{Name}/{name} cannot be {action}: {e.ErrorCode}: {e.Message}";
            var isFull =
                e.StatusCode == HttpStatusCode.InsufficientStorage
                || e.ErrorCode is "QuotaExceeded" or "XMinioAdminBucketQuotaExceeded";
            throw isFull ? BackupTargetException.Full(message, e) : new BackupTargetException(message, e);
        }
        catch (Exception e)
            when (e
                    is AmazonClientException
                        or AmazonServiceException
                        or HttpRequestException
                        or IOException
                        or TimeoutException
                        or OperationCanceledException { InnerException: TimeoutException }
            )
        {
            throw new BackupTargetException($"{Name}/{name} cannot be {action}: {(e.InnerException ?? e).Message}", e);
        }
    }

    /// <summary>Exposes memory as a stream without copying it. It is seekable so that the SDK can retry.</summary>
    private sealed class ReadOnlyContent(ReadOnlyMemory<byte> content) : ReadOnlyStream
    {
        private int _position;

        public override bool CanSeek => true;

        public override long Length => content.Length;

        public override long Position
        {
            get => _position;
            set => _position = (int)value;
        }

        public override int Read(Span<byte> buffer)
        {
            var count = Math.Min(buffer.Length, content.Length - _position);
            content.Span.Slice(_position, count).CopyTo(buffer);
            _position += count;
            return count;
        }
    }
}
