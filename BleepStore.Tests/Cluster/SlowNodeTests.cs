using BleepStore.Cluster.Disks;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Tests.Storage;

namespace BleepStore.Tests.Cluster;

/// <summary>One of three nodes answers shard requests late.</summary>
[Part(Parts.Slow)]
public sealed class SlowNodeTests : IAsyncLifetime
{
    private const int Length = 100_000;

    private readonly StorageNodes _nodes = new(3);
    private readonly BlobIdSource _ids = new(node: 0, boot: 1);
    private TimeSpan _delay = TimeSpan.FromMilliseconds(900);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private PoolObjectStorage Pool => _nodes[0].Pool;

    public async ValueTask InitializeAsync()
    {
        await _nodes.StartAllAsync();
        var endpoints = new DiskEndpoints(_nodes[2].Disks);
        _nodes[2]
            .Server.MapDisks(async context =>
            {
                await Task.Delay(context.Request.Method == "PUT" ? _delay : TimeSpan.Zero, context.RequestAborted);
                await endpoints.HandleAsync(context);
            });
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task Writes_skip_a_slow_node_only_while_the_repair_queue_is_short()
    {
        var pace = _nodes.RemoteDisk(from: 0, to: 2).Pace!;
        await TestTimeout.UntilAsync(async () =>
        {
            await WriteAsync();
            return pace.IsSlow;
        });
        _nodes.RemoteDisk(from: 0, to: 1).Pace!.IsSlow.ShouldBeFalse();
        _nodes[0].Disks.IsCongested.ShouldBeTrue();

        // The second write finds the node busy with the first.
        var skipped = (await Task.WhenAll(WriteAsync(), WriteAsync()))[1];
        (skipped.StoredShards, skipped.Epoch).ShouldBe((2, 0));

        _delay = TimeSpan.FromSeconds(1.6);
        Pool.Context.Skips.OnCounted(blobs: 1, SkipBudget.MaxBytes);
        (await Task.WhenAll(WriteAsync(), WriteAsync())).ShouldAllBe(placement => placement.StoredShards == 3);
    }

    private async Task<Placement> WriteAsync()
    {
        var blob = await Pool.WriteAsync(new BlobAddress("b", "k", _ids.Next()), new TestSource(Length), Length, Token);
        return Placement.Parse(blob.Id, blob.Locator);
    }
}
