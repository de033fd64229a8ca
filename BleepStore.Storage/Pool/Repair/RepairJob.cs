namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// The repair of one blob, or the move of one of its shards, as planned by the maintenance leader. Any node can run a job, also more than
/// once, because it takes effect only through a compare-and-swap of the blob's locator.
/// </summary>
/// <param name="Epoch">The epoch of the pool map from which the job was planned.</param>
internal sealed record RepairJob(StoredBlob Blob, long Epoch)
{
    /// <summary>The disk that receives a shard. The default ID makes the leader run the job.</summary>
    public DiskId Target { get; init; }

    /// <summary>The disk that a shard leaves, or the default ID for a repair.</summary>
    public DiskId Source { get; init; }

    /// <summary>A repair is planned again from the current locator. The leader's seed makes that plan choose <see cref="Target"/> too.</summary>
    public ulong Seed { get; init; }

    /// <summary>Called once the disks have received the new shards, so that only the syncs and the commit remain. Never sent to another node.</summary>
    public Action? OnSent { get; init; }
}
