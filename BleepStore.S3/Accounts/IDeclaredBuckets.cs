using BleepStore.Metadata.Records;

namespace BleepStore.S3.Accounts;

/// <summary>Tells the console which buckets a file declares.</summary>
internal interface IDeclaredBuckets
{
    /// <summary>Returns where the bucket is declared, as text for a person, or null if it is not.</summary>
    ValueTask<string?> FindSourceAsync(BucketRecord bucket, CancellationToken cancellationToken);
}
