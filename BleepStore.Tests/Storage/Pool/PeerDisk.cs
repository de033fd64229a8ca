using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>Presents a disk as that of another node, without a network.</summary>
/// <param name="disk">The disk.</param>
/// <param name="run">Stands for the node's repair handler. Null for a node that accepts no repairs.</param>
internal sealed class PeerDisk(IDisk disk, Func<RepairJob, CancellationToken, ValueTask<bool>>? run = null)
    : IRemoteDisk
{
    public DiskId Id => disk.Id;

    public DiskStatus Status => disk.Status;

    public bool RunsRepairs => run is not null;

    /// <summary>Stands for the node's search handler. Null for a node that accepts no searches.</summary>
    public Func<IReadOnlyList<DiskId>, CancellationToken, Task>? Search { get; init; }

    public bool RunsSearches => Search is not null;

    public Task SearchAsync(IReadOnlyList<DiskId> disks, CancellationToken cancellationToken) =>
        Search!(disks, cancellationToken);

    public ValueTask<bool> RunAsync(RepairJob job, CancellationToken cancellationToken) => run!(job, cancellationToken);

    public ValueTask DeleteManyAsync(IReadOnlyList<Shard> shards, CancellationToken cancellationToken) =>
        new(PoolDeleter.DeleteEachAsync(disk, shards, cancellationToken));

    public ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    ) => disk.WriteAsync(shard, content, length, isRepair, cancellationToken);

    public ValueTask<Stream?> OpenAsync(Shard shard, long offset, long length, CancellationToken cancellationToken) =>
        disk.OpenAsync(shard, offset, length, cancellationToken);

    public ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken) =>
        disk.VerifyAsync(shard, cancellationToken);

    public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) =>
        disk.DeleteAsync(shard, cancellationToken);

    public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) => disk.ListAsync(cancellationToken);
}
