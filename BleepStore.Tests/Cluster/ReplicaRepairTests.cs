using BleepStore.Cluster.Disks;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Storage;

namespace BleepStore.Tests.Cluster;

/// <summary>Reads and repairs across nodes recover every byte that is intact on any node, and never return other bytes.</summary>
public sealed class ReplicaRepairTests : IAsyncDisposable
{
    private const int Frame = 64 * 1024;
    private const int Frames = 24;
    private const int Length = (Frames * Frame) - 1000;

    private static readonly BlobId Id = new(0, 1, 1);

    private StorageNodes _nodes = new(3);
    private StoredBlob _blob;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_blob_is_read_and_repaired_when_each_frame_is_intact_in_only_one_replica()
    {
        await StartAsync();
        for (var frame = 0; frame < Frames; frame++)
        {
            Corrupt(frame % 3, frame);
            Corrupt((frame + 1) % 3, frame);
        }

        (await ReadAsync(node: 0)).ShouldBeTrue();
        await RepairAsync(async () => await CountIntactAsync() == 3);
        Enumerable
            .Range(0, 3)
            .ShouldAllBe(node => _nodes[node].Disks.Repairs.Replaced == 1 && _nodes[node].Disks.Repairs.Added == 0);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_frame_that_is_corrupt_on_every_node_fails_the_read_and_no_replica_is_deleted()
    {
        await StartAsync();
        for (var node = 0; node < 3; node++)
        {
            Corrupt(node, frame: 9);
        }

        await Should.ThrowAsync<BlobCorruptException>(ReadAsync(node: 1));
        await RepairAsync(() => Task.FromResult(_nodes[0].Pool.Status.Lost.Blobs == 1), reader: 1);
        Enumerable.Range(0, 3).ShouldAllBe(node => File.Exists(_nodes.FileOf(node, Id)));
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_read_continues_when_a_node_stops_in_the_middle_of_it(int disksPerNode)
    {
        const int length = 32 << 20;
        await _nodes.DisposeAsync();
        _nodes = new StorageNodes(3, disksPerNode);
        await StartAsync(length);
        if (disksPerNode == 1)
        {
            File.Delete(_nodes.FileOf(0, Id));
        }

        await using var content = (await _nodes[0].Pool.OpenAsync(_blob, 0, length, Token)).ShouldNotBeNull();
        var found = new byte[length];
        await content.ReadExactlyAsync(found.AsMemory(0, 1000), Token);
        await _nodes.StopAsync(1);
        await content.ReadExactlyAsync(found.AsMemory(1000), Token);

        found.AsSpan().SequenceEqual(TestBytes.Make(length)).ShouldBeTrue();
    }

    [Fact]
    public async Task Writes_and_reads_wait_for_a_node_that_is_restarting()
    {
        var first = await _nodes.StartAsync(0);
        var write = first.Pool.WriteAsync(new BlobAddress("", "", Id), new TestSource(Length), Length, Token).AsTask();
        write.IsCompleted.ShouldBeFalse();
        await _nodes.StartAsync(1);
        _blob = await write;

        await _nodes.StopAsync(1);
        File.Delete(_nodes.FileOf(0, Id));
        var read = ReadAsync(node: 0);
        read.IsCompleted.ShouldBeFalse();
        await _nodes.StartAsync(1);
        (await read).ShouldBeTrue();
    }

    [Fact]
    public async Task A_node_that_restarts_without_a_shard_reports_that_until_the_shard_is_rebuilt()
    {
        await StartAsync();
        await _nodes.StopAsync(2);
        File.Delete(_nodes.FileOf(2, Id));
        var restarted = await _nodes.StartAsync(2);
        var replicas = new NodeReplicas(restarted.Disks, restarted.Pool);
        replicas.Describe().IsRepairing.ShouldBeTrue();

        await restarted.Pool.Inventory.CheckAsync(Token);
        (
            restarted.Pool.Inventory.IsPending,
            replicas.Describe().IsRepairing,
            restarted.Pool.Status.UnderReplicated
        ).ShouldBe((false, true, new BlobTally(1, Length)));

        await RepairAsync(async () => (await restarted.Pool.RefreshStatusAsync(Token)).Queued.Blobs == 0);
        (await CountIntactAsync(), replicas.Describe().IsRepairing, replicas.Repairs.Added).ShouldBe((3, false, 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restarted_node_waits_for_a_slow_search_only_if_the_disk_was_rolled_back(bool isRolledBack)
    {
        await StartAsync();
        await _nodes[2].Pool.Inventory.CheckAsync(Token);
        await RecordOnPeerAsync(above: 0);
        var (path, later) = (Path.Join(_nodes.DirectoryOf(2), DiskGeneration.FileName), new BlobId(0, 1, 2));
        var snapshot = await File.ReadAllTextAsync(path, Token);
        await PutAsync(later, length: 100);
        await RecordOnPeerAsync(above: Convert.ToInt64(snapshot.Trim(), 16));

        // The later blob is not in the sample.
        await _nodes.StopAsync(2);
        File.Delete(_nodes.FileOf(2, later));
        if (isRolledBack)
        {
            await File.WriteAllTextAsync(path, snapshot, Token);
        }

        // The evidence outlasts a start that ends before the check.
        await (await _nodes.StartAsync(2)).Local.ProbeAsync();
        await _nodes.StopAsync(2);
        var pool = (await _nodes.StartAsync(2)).Pool;
        var inventory = new ShardInventory(pool) { SampleSize = 1, WaitLimit = TimeSpan.Zero };
        await inventory.CheckAsync(Token);

        (inventory.IsPending, pool.Status.Queued.Blobs).ShouldBe((false, isRolledBack ? 1 : 0));
        await inventory.RunPassAsync(Token);
        (await pool.RefreshStatusAsync(Token)).Queued.Blobs.ShouldBe(1);
        await RecordOnPeerAsync(
            above: (await pool.Context.Catalog.ReadGenerationsAsync(Token))[_nodes[2].Local.Disks[0].Id]
        );

        Task RecordOnPeerAsync(long above) =>
            TestTimeout.UntilAsync(async () =>
            {
                await _nodes[2].Local.ProbeAsync();
                await _nodes[0].Disks.OnAnnouncementAsync("n2");
                await _nodes[0].Pool.Inventory.RecordGenerationsAsync(Token);
                return (await _nodes[0].Pool.Context.Catalog.ReadGenerationsAsync(Token)).GetValueOrDefault(
                        _nodes[2].Local.Disks[0].Id
                    ) > above;
            });
    }

    [Fact]
    public async Task A_node_with_the_only_intact_replica_leaves_after_the_others_are_repaired()
    {
        await StartAsync();
        Corrupt(node: 0, frame: 5);
        await File.WriteAllBytesAsync(_nodes.FileOf(1, Id), [], Token);

        await RepairAsync(async () =>
        {
            // A drain ends only after every node has read the pool map. Node 2 runs no background work that would read it.
            await _nodes[2].Pool.Context.RefreshAsync(Token);
            return await _nodes[1].Pool.TryDrainAsync("n2", Token);
        });

        await _nodes.StopAsync(2);
        (await CountIntactAsync(nodes: 2)).ShouldBe(2);
    }

    private async Task StartAsync(int length = Length)
    {
        await _nodes.StartAllAsync();
        var bucket = new BucketRecord
        {
            Name = "bucket",
            Region = "us-east-1",
            OwnerId = "owner",
            Acl = new AccessControlList("owner", []),
        };
        await _nodes.Metadata.ExecuteAsync(
            new CreateBucket { Time = DateTimeOffset.UnixEpoch, Bucket = bucket },
            Token
        );
        _blob = await PutAsync(Id, length);
    }

    private async Task<StoredBlob> PutAsync(BlobId id, int length)
    {
        var bucket = (await _nodes.Metadata.FindBucketAsync("bucket", Token))!;
        var blob = await _nodes[0].Pool.WriteAsync(new BlobAddress("", "", id), new TestSource(length), length, Token);
        var segment = new Segment(
            SegmentKind.Blob,
            id.Value,
            blob.Backend,
            blob.Locator,
            blob.Length,
            blob.StoredLength
        );
        var record = new ObjectRecord
        {
            Key = id.ToString(),
            Size = length,
            ETag = "etag",
            Acl = bucket.Acl,
            Segments = [segment],
        };
        await _nodes.Metadata.ExecuteAsync(
            new PutObject
            {
                Time = DateTimeOffset.UnixEpoch,
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Object = record,
            },
            Token
        );

        // A write does not wait for a slow disk if the others are enough.
        await RepairAsync(async () =>
            await _nodes[0].Pool.RefreshStatusAsync(Token) is { Queued.Blobs: 0, IsSurveying: false }
        );
        return (await _nodes[0].Pool.Context.Catalog.FindAsync(id, Token)).Blob!.Value;
    }

    /// <summary>Runs the background work on node 0 until a condition holds.</summary>
    /// <param name="reader">The node whose reads may have found damage.</param>
    private Task RepairAsync(Func<Task<bool>> isDone, int reader = 0)
    {
        var worker = new PoolWorker(_nodes[0].Pool, static () => true, static _ => ValueTask.FromResult(true));
        return TestTimeout.StepUntilAsync(async () =>
        {
            await _nodes[reader].Pool.Damage.FlushAsync(Token);
            await worker.RunOnceAsync(Token);
            return await isDone();
        });
    }

    private void Corrupt(int node, int frame) => InProcessCluster.FlipBit(_nodes.FileOf(node, Id), (frame * Frame) + 5);

    private async Task<int> CountIntactAsync(int nodes = 3)
    {
        var states = await Task.WhenAll(
            Enumerable
                .Range(0, nodes)
                .Select(node => _nodes[node].Local.Disks[0].VerifyAsync(new Shard(Id, "", Length), Token).AsTask())
        );
        return states.Count(state => state == ShardState.Intact);
    }

    /// <summary>Returns true if the node returns the right content.</summary>
    private async Task<bool> ReadAsync(int node)
    {
        await using var content = (await _nodes[node].Pool.OpenAsync(_blob, 0, Length, Token)).ShouldNotBeNull();
        var bytes = new byte[Length];
        await content.ReadExactlyAsync(bytes, Token);
        return bytes.AsSpan().SequenceEqual(TestBytes.Make(Length));
    }
}
