using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Cluster.Disks;

/// <summary>Wraps a local disk to add this node's ID and zone to the disk's status and to count repaired shards.</summary>
internal sealed class SharedDisk(ILocalDisk disk, ClusterPeer self, RepairCounter repairs) : ILocalDisk
{
    public ILocalDisk Inner => disk;

    public DiskId Id => disk.Id;

    public DiskStatus Status =>
        disk.Status is var status && (status.Node, status.Zone) == (self.Id, self.Zone)
            ? status
            : status with
            {
                Node = self.Id,
                Zone = self.Zone,
            };

    public bool IsChecked => disk.IsChecked;

    public bool IsIdle => disk.IsIdle;

    public bool IsWaking => disk.IsWaking;

    public void MarkChecked(long generation, long recorded) => disk.MarkChecked(generation, recorded);

    public ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    ) =>
        isRepair
            ? RepairAsync(shard, content, length, cancellationToken)
            : disk.WriteAsync(shard, content, length, isRepair: false, cancellationToken);

    public ValueTask<Stream?> OpenAsync(Shard shard, long offset, long length, CancellationToken cancellationToken) =>
        disk.OpenAsync(shard, offset, length, cancellationToken);

    public async ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken)
    {
        var state = await disk.VerifyAsync(shard, cancellationToken);
        repairs.OnVerified(shard.Id, state);
        return state;
    }

    public ValueTask<bool> TryLinkAsync(Shard source, BlobId link, CancellationToken cancellationToken) =>
        disk.TryLinkAsync(source, link, cancellationToken);

    public ValueTask<IReadOnlyList<Shard>> ListLinksAsync(Shard shard, CancellationToken cancellationToken) =>
        disk.ListLinksAsync(shard, cancellationToken);

    public IReadOnlyList<Shard> TakeDamagedLinks() => disk.TakeDamagedLinks();

    public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) =>
        disk.DeleteAsync(shard, cancellationToken);

    public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) => disk.ListAsync(cancellationToken);

    public IAsyncEnumerable<Shard> ListNamesAsync(CancellationToken cancellationToken) =>
        disk.ListNamesAsync(cancellationToken);

    public ValueTask<IDisposable> LockAsync(BlobId shard, CancellationToken cancellationToken) =>
        disk.LockAsync(shard, cancellationToken);

    private async ValueTask<string> RepairAsync(
        BlobId shard,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    )
    {
        var locator = await disk.WriteAsync(shard, content, length, isRepair: true, cancellationToken);
        repairs.OnRepaired(shard);
        return locator;
    }
}
