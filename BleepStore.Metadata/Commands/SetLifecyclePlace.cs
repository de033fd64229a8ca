using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Saves the lifecycle scan's checkpoint. Returns false without saving if the bucket or its rules have changed.</summary>
public sealed record SetLifecyclePlace : MetadataCommand<bool>
{
    /// <summary>The checkpoint, or null when the scan is complete and the next should start from the first bucket.</summary>
    public required LifecyclePlace? Place { get; init; }

    // Allowed on a full disk: it overwrites one small row, and lifecycle expiration may free space.

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (Place is not null && !(transaction.FindBucket(Place.Bucket, Place.BucketId) is { } bucket && Place.IsIn(bucket)))
        {
            return false;
        }

        transaction.PutLifecyclePlace(Place);
        return true;
    }
}
