using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>The Object Lock of an S3 target.</summary>
internal sealed class S3Locks(IAmazonS3 client, string bucket, string prefix, S3Requests requests) : ILockableFiles
{
    private const int DaysPerYear = 365;

    public Task<DefaultLock?> FindDefaultAsync(CancellationToken cancellationToken)
    {
        return GuardAsync("s3:GetBucketObjectLockConfiguration", ReadAsync, cancellationToken);

        async Task<DefaultLock?> ReadAsync()
        {
            // Only a versioned bucket can lock files, so the key for any other needs no further permission.
            if ((await HeadAsync(BackupLayout.IdentityFile, cancellationToken))?.VersionId is null or "null")
            {
                return null;
            }

            var request = new GetObjectLockConfigurationRequest { BucketName = bucket };
            var response = await FindAsync(
                token => client.GetObjectLockConfigurationAsync(request, token),
                cancellationToken
            );
            return response?.ObjectLockConfiguration?.Rule?.DefaultRetention is { Mode: not null } rule
                ? new DefaultLock(
                    rule.Mode.Value,
                    TimeSpan.FromDays((rule.Days ?? 0) + (DaysPerYear * (rule.Years ?? 0)))
                )
                : null;
        }
    }

    public async Task<DateTimeOffset> GetWriteTimeAsync(string name, CancellationToken cancellationToken)
    {
        var head = await GuardAsync("s3:GetObject", () => HeadAsync(name, cancellationToken), cancellationToken);
        return head?.LastModified is { } written
            ? new DateTimeOffset(written.ToUniversalTime())
            : throw new BackupTargetException($"{name} has disappeared.");
    }

    public async Task<FileLock?> FindAsync(string name, CancellationToken cancellationToken)
    {
        var request = new GetObjectRetentionRequest { BucketName = bucket, Key = prefix + name };
        var response = await GuardAsync(
            "s3:GetObjectRetention",
            () => FindAsync(token => client.GetObjectRetentionAsync(request, token), cancellationToken),
            cancellationToken
        );
        return response?.Retention is { Mode: { } mode, RetainUntilDate: { } until }
            ? new FileLock(mode.Value, new DateTimeOffset(until.ToUniversalTime()))
            : null;
    }

    public Task SetAsync(string name, FileLock value, CancellationToken cancellationToken)
    {
        var request = new PutObjectRetentionRequest
        {
            BucketName = bucket,
            Key = prefix + name,
            Retention = new ObjectLockRetention { Mode = value.Mode, RetainUntilDate = value.Until.UtcDateTime },
        };
        return GuardAsync(
            "s3:PutObjectRetention",
            () => requests.ChangeAsync(token => client.PutObjectRetentionAsync(request, token), cancellationToken),
            cancellationToken
        );
    }

    private static async Task<T> GuardAsync<T>(
        string permission,
        Func<Task<T>> work,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await work();
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.Forbidden)
        {
            throw new BackupTargetException(
                $"The provider denied a request. Grant the backup's access key {permission}.",
                e
            );
        }
        catch (Exception e)
            when (e is not BackupTargetException
                && (e is TimeoutException || RemoteFailures.IsFailure(e, CancellationToken.None))
            )
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new BackupTargetException($"A request for {permission} failed: {e.Message}", e);
        }
    }

    // Providers answer in several ways if a bucket or file has no lock, or if they have no Object Lock at all.
    private static bool IsAbsent(AmazonS3Exception e) =>
        e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.NotImplemented or HttpStatusCode.MethodNotAllowed
        || e.ErrorCode is "NoSuchObjectLockConfiguration" or "ObjectLockConfigurationNotFoundError" or "NotImplemented";

    private Task<GetObjectMetadataResponse?> HeadAsync(string name, CancellationToken cancellationToken) =>
        FindAsync(token => client.GetObjectMetadataAsync(bucket, prefix + name, token), cancellationToken);

    private Task<T?> FindAsync<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancellationToken)
        where T : class
    {
        return requests.ReadAsync(SendAsync, cancellationToken);

        async Task<T?> SendAsync(CancellationToken token)
        {
            try
            {
                return await request(token);
            }
            catch (AmazonS3Exception e) when (IsAbsent(e))
            {
                return null;
            }
        }
    }
}
