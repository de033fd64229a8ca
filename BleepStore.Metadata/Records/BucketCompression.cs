using System.Globalization;

namespace BleepStore.Metadata.Records;

/// <summary>A bucket's compression setting.</summary>
internal static class BucketCompression
{
    /// <summary>The setting's name in <see cref="BucketRecord.Configurations"/>. No S3 operation writes it.</summary>
    public const string Configuration = "compression";

    public const string On = "true";

    /// <summary>The value from turning compression off until no compressed blob remains.</summary>
    public const string Expanding = "false";

    /// <summary>Returns <see cref="On"/>, <see cref="Expanding"/> or null.</summary>
    public static string? Of(BucketRecord? bucket) => bucket?.Configurations.GetValueOrDefault(Configuration);

    public static bool IsOn(BucketRecord? bucket) => Of(bucket) == On;

    /// <summary>Returns the name of the property that holds the bucket's latest report.</summary>
    public static string ReportName(long bucketId) => "compression/" + bucketId.ToString(CultureInfo.InvariantCulture);

    /// <summary>Counts the buckets that have the setting, and removes a report that describes another setting.</summary>
    /// <param name="before">Null for a new bucket.</param>
    /// <param name="after">Null for a deleted bucket.</param>
    public static void TrackCompression(
        this IMetadataTransaction transaction,
        BucketRecord? before,
        BucketRecord? after
    )
    {
        if (Of(before) == Of(after))
        {
            return;
        }

        if (Of(before) is not null)
        {
            transaction.AddToBackend(BackendCounters.CompressedBuckets, -1);
            transaction.PutProperty(ReportName(before!.BucketId), value: null);
        }

        if (Of(after) is not null)
        {
            transaction.AddToBackend(BackendCounters.CompressedBuckets, 1);
        }
    }
}

/// <summary>What keeps a release without compression from opening the store.</summary>
/// <param name="Buckets">The buckets that have compression on, or are still expanding.</param>
/// <param name="Blobs">The compressed blobs, including those in tiers and those that await garbage collection.</param>
internal readonly record struct CompressionUsage(long Buckets, long Blobs);
