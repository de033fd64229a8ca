using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Finds the settings besides the policy that limited access to a bucket in a snapshot, and that the bucket to restore into lacks.</summary>
internal static class AccessLimits
{
    /// <summary>Names each such setting for a message.</summary>
    public static IEnumerable<string> ListMissing(BucketRecord source, BucketRecord destination)
    {
        var before = PublicAccessBlock.ForBucket(source);
        var now = PublicAccessBlock.ForBucket(destination);
        if (
            (before.BlockPublicAcls && !now.BlockPublicAcls)
            || (before.IgnorePublicAcls && !now.IgnorePublicAcls)
            || (before.BlockPublicPolicy && !now.BlockPublicPolicy)
            || (before.RestrictPublicBuckets && !now.RestrictPublicBuckets)
        )
        {
            yield return "Block Public Access";
        }

        if (DisablesAcls(source) && !DisablesAcls(destination))
        {
            yield return "the ownership control BucketOwnerEnforced, which disables ACLs";
        }

        if (IsRequesterPays(source) && !IsRequesterPays(destination))
        {
            yield return "Requester Pays, which rejects anonymous requests";
        }
    }

    private static bool DisablesAcls(BucketRecord bucket) =>
        OwnershipControls.ForBucket(bucket) == ObjectOwnership.BucketOwnerEnforced;

    private static bool IsRequesterPays(BucketRecord bucket) =>
        RequestPayment.Document.Find(bucket)?.Payer == RequestPayment.Requester;
}
