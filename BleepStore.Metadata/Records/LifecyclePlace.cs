using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Metadata.Records;

/// <summary>
/// A checkpoint of the background scan that applies lifecycle rules. The scan visits buckets in name order. If the current bucket is
/// recreated or its rules change, the scan starts again at the beginning of that bucket.
/// </summary>
/// <param name="Bucket">The name of the bucket being scanned.</param>
/// <param name="BucketId">The id of that bucket.</param>
/// <param name="RulesDigest">The <see cref="DigestOf"/> hash of the bucket's lifecycle configuration.</param>
/// <param name="IsAmongUploads">True if the scan has finished the objects and is processing open uploads.</param>
/// <param name="Key">The last fully processed key, or empty if there is none.</param>
internal sealed record LifecyclePlace(string Bucket, long BucketId, string RulesDigest, bool IsAmongUploads, string Key)
{
    /// <summary>Hashes a lifecycle configuration.</summary>
    public static string DigestOf(string rules) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(rules)));

    /// <summary>Returns whether the checkpoint is still valid for the bucket and its current rules.</summary>
    public bool IsIn(BucketRecord bucket) =>
        bucket.BucketId == BucketId
        && bucket.Name == Bucket
        && bucket.Configurations.TryGetValue(Commands.ExpireObjects.Configuration, out var rules)
        && DigestOf(rules) == RulesDigest;
}
