using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Saves the lifecycle scan's checkpoint. Returns false without saving if the checkpoint's bucket was deleted or its lifecycle rules have
/// changed.
/// </summary>
internal sealed record SetLifecyclePlace : MetadataCommand<bool>
{
    /// <summary>The checkpoint, or null if the scan is complete. The next scan then starts from the first bucket.</summary>
    public required LifecyclePlace? Place { get; init; }

    // Allowed on a full disk, because the command overwrites one small row, and lifecycle expiration may free space.

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            Place is not null
            && !(transaction.FindBucket(Place.Bucket, Place.BucketId) is { } bucket && Place.IsIn(bucket))
        )
        {
            return false;
        }

        transaction.PutLifecyclePlace(Place);
        return true;
    }
}
