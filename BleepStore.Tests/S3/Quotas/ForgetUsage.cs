using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Tests.S3.Quotas;

/// <summary>Leaves a bucket without counters of versions and uploads, as an earlier release or a restore does.</summary>
internal sealed record ForgetUsage(long BucketId) : MetadataCommand<bool>
{
    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.ResetUsage(BucketId);
        return true;
    }
}
