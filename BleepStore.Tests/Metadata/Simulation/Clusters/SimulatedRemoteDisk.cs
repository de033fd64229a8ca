using System.Runtime.CompilerServices;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>A disk of another node, behind a <see cref="SimulatedLink"/>. The peer finishes a request even if the caller has given up.</summary>
internal sealed class SimulatedRemoteDisk(DiskId id, SimulatedLink link) : IRemoteDisk
{
    public DiskId Id => id;

    public DiskStatus Status { get; set; } = null!;

    public bool RunsRepairs => link.RunsRepairs;

    public bool RunsSearches => link.RunsRepairs;

    public async ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    ) =>
        await link.CallAsync<string>(
            async token =>
            {
                var received = await AttachedDisk.ReceiveAsync(content, length, token);
                return peer =>
                    peer.Disks.Find(id)
                        .WriteAsync(shard, received, received.Length, isRepair, CancellationToken.None)
                        .AsTask();
            },
            cancellationToken
        );

    public async ValueTask<Stream?> OpenAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    ) =>
        await CallAsync(
            peer => peer.Disks.Find(id).OpenAsync(shard, offset, length, CancellationToken.None).AsTask(),
            cancellationToken
        );

    public async ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken) =>
        await CallAsync(
            peer => peer.Disks.Find(id).VerifyAsync(shard, CancellationToken.None).AsTask(),
            cancellationToken
        );

    public async ValueTask<bool> TryLinkAsync(Shard source, BlobId link, CancellationToken cancellationToken) =>
        await CallAsync(
            peer => peer.Disks.Find(id).TryLinkAsync(source, link, CancellationToken.None).AsTask(),
            cancellationToken
        );

    public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) =>
        DeleteManyAsync([shard], cancellationToken);

    public async ValueTask DeleteManyAsync(IReadOnlyList<Shard> shards, CancellationToken cancellationToken) =>
        await CallAsync(
            async peer =>
            {
                await PoolDeleter.DeleteEachAsync(peer.Disks.Find(id), shards, CancellationToken.None);
                return true;
            },
            cancellationToken
        );

    public async ValueTask<bool> RunAsync(RepairJob job, CancellationToken cancellationToken) =>
        await CallAsync(
            peer =>
                peer.Disks.RunRepair?.Invoke(job, CancellationToken.None).AsTask()
                ?? throw new StorageUnavailableException("The node is starting."),
            cancellationToken
        );

    public Task SearchAsync(IReadOnlyList<DiskId> disks, CancellationToken cancellationToken) =>
        CallAsync(
            async peer =>
            {
                await (peer.Disks.RunSearch ?? throw new StorageUnavailableException("The node is starting."))(
                    disks,
                    CancellationToken.None
                );
                return true;
            },
            cancellationToken
        );

    public async IAsyncEnumerable<Shard> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (
            var shard in await CallAsync(
                peer =>
                    peer.Disks.Find(id).ListAsync(CancellationToken.None).ToListAsync(CancellationToken.None).AsTask(),
                cancellationToken
            )
        )
        {
            yield return shard;
        }
    }

    private Task<T> CallAsync<T>(Func<SimulatedNode, Task<T>> handle, CancellationToken cancellationToken) =>
        link.CallAsync<T>(_ => Task.FromResult(handle), cancellationToken);
}
