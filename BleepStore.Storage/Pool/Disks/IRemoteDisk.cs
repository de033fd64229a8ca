using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>A disk of another node. That node can do the background work for the disk.</summary>
internal interface IRemoteDisk : IDisk
{
    /// <summary>True if the node currently accepts <see cref="RunAsync"/>.</summary>
    bool RunsRepairs { get; }

    /// <summary>True if the node currently accepts <see cref="SearchAsync"/>.</summary>
    bool RunsSearches => false;

    /// <summary>Has the disk's node search some of its disks for lost shards, and waits until it has queued them for repair.</summary>
    /// <exception cref="IOException">The search is incomplete.</exception>
    Task SearchAsync(IReadOnlyList<DiskId> disks, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    /// <summary>Like <see cref="IDisk.OpenAsync"/>, but the stream leaves room on the link for other traffic.</summary>
    ValueTask<Stream?> OpenForRepairAsync(Shard shard, long offset, long length, CancellationToken cancellationToken) =>
        OpenAsync(shard, offset, length, cancellationToken);

    /// <summary>Has the disk's node run a job, and returns the result of <see cref="BlobRepairer.RunAsync"/>.</summary>
    /// <exception cref="IOException">The job failed, or its outcome is unknown.</exception>
    ValueTask<bool> RunAsync(RepairJob job, CancellationToken cancellationToken);

    /// <summary>Has the disk's node durably delete up to <see cref="PoolDeleter.MaxShardsPerRequest"/> shards.</summary>
    /// <exception cref="IOException">Some of the shards may remain.</exception>
    ValueTask DeleteManyAsync(IReadOnlyList<Shard> shards, CancellationToken cancellationToken);
}
