using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Cluster.Disks;

/// <summary>A disk of this node, with the node's ID and zone added to its status.</summary>
internal sealed class SharedDisk(ILocalDisk disk, ClusterPeer self) : ILocalDisk
{
    private volatile Tuple<DiskStatus, DiskStatus>? _status;

    public ILocalDisk Inner => disk;

    public DiskId Id => disk.Id;

    public DiskStatus Status
    {
        get
        {
            var (current, cached) = (disk.Status, _status);
            if (!ReferenceEquals(cached?.Item1, current))
            {
                _status = cached = Tuple.Create(current, current with { Node = self.Id, Zone = self.Zone });
            }

            return cached!.Item2;
        }
    }

    public ValueTask<string> WriteAsync(BlobId shard, Stream content, long? length, bool isRepair, CancellationToken cancellationToken)
        => disk.WriteAsync(shard, content, length, isRepair, cancellationToken);

    public ValueTask<Stream?> OpenAsync(Shard shard, long offset, long length, CancellationToken cancellationToken) => disk.OpenAsync(shard, offset, length, cancellationToken);

    public ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken) => disk.VerifyAsync(shard, cancellationToken);

    public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) => disk.DeleteAsync(shard, cancellationToken);

    public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) => disk.ListAsync(cancellationToken);

    public ValueTask<IDisposable> LockAsync(BlobId shard, CancellationToken cancellationToken) => disk.LockAsync(shard, cancellationToken);
}
