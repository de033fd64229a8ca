using Amazon.S3;
using Amazon.S3.Model;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>Changes the lock of a key's current version, at the source or the destination.</summary>
internal static class ObjectLocks
{
    // Days count from here, so that a lock of one day outlasts a test run that passes midnight.
    private static readonly DateTime NextMidnight = TimeProvider.System.GetUtcNow().UtcDateTime.Date.AddDays(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static Task HoldAsync(IAmazonS3 client, string bucket, string key, string status)
    {
        var request = new PutObjectLegalHoldRequest
        {
            BucketName = bucket,
            Key = key,
            LegalHold = new() { Status = status },
        };
        return client.PutObjectLegalHoldAsync(request, Token);
    }

    public static Task RetainAsync(IAmazonS3 client, string bucket, string key, string mode, int days)
    {
        var request = new PutObjectRetentionRequest
        {
            BucketName = bucket,
            Key = key,
            Retention = new() { Mode = mode, RetainUntilDate = NextMidnight.AddDays(days) },
        };
        return client.PutObjectRetentionAsync(request, Token);
    }
}
