using System.Collections.Concurrent;
using System.Globalization;
using BleepStore.Cluster.Disks;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Storage;

namespace BleepStore.Tests.Cluster;

/// <summary>A repair reads another node's shard in pieces.</summary>
[Part(Parts.Slow)]
public sealed class RepairStreamTests : IAsyncLifetime
{
    private readonly StorageNodes _nodes = new(2);
    private readonly byte[] _data = TestBytes.Make(3 << 20);
    private readonly ConcurrentQueue<long> _requested = [];
    private Shard _shard;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IRemoteDisk Disk => (IRemoteDisk)_nodes.RemoteDisk(from: 0, to: 1);

    public async ValueTask InitializeAsync()
    {
        await _nodes.StartAllAsync();
        var id = new BlobIdSource(node: 0, boot: 1).Next();
        var locator = await Disk.WriteAsync(id, new MemoryStream(_data), _data.Length, isRepair: false, Token);
        _shard = new Shard(id, locator, _data.Length);
        var endpoints = new DiskEndpoints(_nodes[1].Disks);
        _nodes[1]
            .Server.MapDisks(context =>
            {
                if (long.TryParse(context.Request.Query["length"], CultureInfo.InvariantCulture, out var length))
                    _requested.Enqueue(length);
                return endpoints.HandleAsync(context);
            });
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task A_repair_requests_the_shard_in_pieces_and_starts_with_a_small_one()
    {
        await using var content = await Disk.OpenForRepairAsync(_shard, 5, _data.Length - 5, Token);
        using var copy = new MemoryStream();
        await content!.CopyToAsync(copy, Token);

        copy.ToArray().AsSpan().SequenceEqual(_data.AsSpan(5)).ShouldBeTrue();
        _requested.First().ShouldBe(RepairWindow.MinBytes);
        _requested.ShouldAllBe(length => length <= RepairWindow.MaxPieceBytes);
        _requested.Sum().ShouldBe(_data.Length - 5);
    }

    [Fact]
    public async Task The_frames_before_a_corrupt_one_are_returned()
    {
        const int intact = 20 * Frames.Size;
        var file = await File.ReadAllBytesAsync(_nodes.FileOf(1, _shard.Id), Token);
        file[intact + (Frames.Size / 2)] ^= 1;
        await File.WriteAllBytesAsync(_nodes.FileOf(1, _shard.Id), file, Token);
        await using var content = await Disk.OpenForRepairAsync(_shard, 0, _data.Length, Token);

        var bytes = new byte[intact];
        await content!.ReadExactlyAsync(bytes, Token);

        bytes.AsSpan().SequenceEqual(_data.AsSpan(0, intact)).ShouldBeTrue();
        await Should.ThrowAsync<BlobCorruptException>(() => content.ReadExactlyAsync(bytes, Token).AsTask());
    }

    [Fact]
    public async Task A_deleted_shard_ends_a_read_and_is_absent_afterward()
    {
        await using var content = await Disk.OpenForRepairAsync(_shard, 0, _data.Length, Token);

        await Disk.DeleteAsync(_shard, Token);

        await Should.ThrowAsync<StorageUnavailableException>(() => content!.CopyToAsync(Stream.Null, Token));
        (await Disk.OpenForRepairAsync(_shard, 0, _data.Length, Token)).ShouldBeNull();
    }
}
