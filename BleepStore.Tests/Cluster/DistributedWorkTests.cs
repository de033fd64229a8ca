using System.Collections.Concurrent;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Peers;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Tests.Storage;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster;

/// <summary>Nodes rebuild and delete their own shards over the peer API. The leader rebuilds for a node that accepts no such work.</summary>
public sealed class DistributedWorkTests : IAsyncDisposable
{
    private const int Objects = 12;

    private readonly ConcurrentQueue<string> _requests = new();
    private readonly List<StoredBlob> _blobs = [];
    private StorageNodes _nodes = new(3);
    private BucketRecord _bucket = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_rebuilds_its_shards_and_deletes_its_garbage(bool declinesWork)
    {
        await StartAsync(declinesWork);
        await PutAsync(Objects, length: 1000);
        var written = _nodes[2].Pool.Repairer.ShardsWritten;
        foreach (var blob in _blobs)
        {
            File.Delete(_nodes.FileOf(2, blob.Id));
            await _nodes[0]
                .Pool.Damage.RecordAsync(_nodes[2].Local.Disks[0].Id, new Shard(blob.Id, "", blob.Length), Token);
        }

        await RepairAsync();
        _blobs.ShouldAllBe(blob => File.Exists(_nodes.FileOf(2, blob.Id)));
        (_nodes[2].Pool.Repairer.ShardsWritten - written).ShouldBe(declinesWork ? 0 : Objects);

        _requests.Clear();
        await DeleteAndCollectAsync();
        Enumerable.Range(0, 3).ShouldAllBe(node => !_blobs.Exists(blob => File.Exists(_nodes.FileOf(node, blob.Id))));
        _requests.ShouldBe(["POST"]);
    }

    [Theory]
    [InlineData(false, "POST")]
    [InlineData(true, "GET")]
    public async Task A_requested_search_runs_on_the_node_that_has_the_disk(bool declinesWork, string method)
    {
        await StartAsync(declinesWork);
        await PutAsync(3, length: 1000);
        File.Delete(_nodes.FileOf(2, _blobs[1].Id));
        _requests.Clear();

        await _nodes[0].Pool.Inventory.RecheckAsync(Token);

        _nodes[0].Pool.Status.UnderReplicated.Blobs.ShouldBe(1);
        _requests.Distinct().ShouldBe([method]);
    }

    [Fact]
    public async Task A_search_that_fails_on_another_node_fails_the_request()
    {
        await StartAsync(declinesWork: false);
        _nodes[2].Disks.AcceptSearches(static (_, _) => Task.FromException(new IOException("The disk\nhangs.")));

        (
            await Should.ThrowAsync<StorageUnavailableException>(_nodes[0].Pool.Inventory.RecheckAsync(Token))
        ).Message.ShouldEndWith("The disk hangs.");
    }

    [Fact]
    public async Task A_node_lists_only_the_shards_of_the_requested_boots()
    {
        await StartAsync(declinesWork: false);
        await PutAsync(2, length: 1000);
        IDisk disk = _nodes.RemoteDisk(from: 0, to: 2);

        (await disk.ListBootsAsync(new HashSet<uint> { 1, 7 }, Token).CountAsync(Token)).ShouldBe(2);
        (await disk.ListBootsAsync(new HashSet<uint> { 7 }, Token).CountAsync(Token)).ShouldBe(0);
    }

    [Fact]
    public async Task A_node_that_fails_to_delete_its_garbage_retries_by_itself()
    {
        await StartAsync(declinesWork: false);
        await PutAsync(2, length: 1000);
        var endpoints = new DiskEndpoints(_nodes[2].Disks);
        _nodes[2]
            .Server.MapDisks(context =>
                context.Request.Path == DiskProtocol.Root
                    ? endpoints.HandleAsync(context)
                    : throw new IOException("The node has crashed.")
            );

        await DeleteAndCollectAsync();
        _blobs.ShouldAllBe(blob => File.Exists(_nodes.FileOf(2, blob.Id)));

        await new PoolWorker(_nodes[2].Pool, static () => false, static _ => ValueTask.FromResult(true)).RunOnceAsync(
            Token
        );
        _blobs.ShouldAllBe(blob => !File.Exists(_nodes.FileOf(2, blob.Id)));
    }

    [Fact]
    public async Task A_list_of_deletions_that_is_too_long_deletes_nothing()
    {
        await StartAsync(declinesWork: false);
        await PutAsync(1, length: 1000);
        var shards = Enumerable.Repeat(new Shard(_blobs[0].Id, "", 1000), PoolDeleter.MaxShardsPerRequest + 1).ToList();

        await Should.ThrowAsync<StorageUnavailableException>(
            ((IRemoteDisk)_nodes.RemoteDisk(from: 0, to: 2)).DeleteManyAsync(shards, Token).AsTask()
        );

        File.Exists(_nodes.FileOf(2, _blobs[0].Id)).ShouldBeTrue();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Objects_with_the_code_8_plus_3_are_moved_by_their_receivers_and_survive_a_lost_node()
    {
        await _nodes.DisposeAsync();
        _nodes = new StorageNodes(5, disksPerNode: 3);
        await StartAsync(declinesWork: false);
        await PutAsync(2, length: 700_000);

        await _nodes[0].Pool.Admin.SetCodeAsync(new(8, 3), default, Token);
        await RepairAsync();
        await _nodes.StopAsync(4);

        foreach (var id in _blobs.Select(blob => blob.Id))
        {
            var blob = (await _nodes[1].Pool.Context.Catalog.FindAsync(id, Token)).Blob!.Value;
            _nodes[1].Pool.Context.Layout.PlacementOf(blob).Code.ToString().ShouldBe("8+3");
            await using var content = (await _nodes[1].Pool.OpenAsync(blob, 0, blob.Length, Token)).ShouldNotBeNull();
            var bytes = new byte[blob.Length];
            await content.ReadExactlyAsync(bytes, Token);
            bytes.AsSpan().SequenceEqual(TestBytes.Make(blob.Length)).ShouldBeTrue();
        }
    }

    private async Task StartAsync(bool declinesWork)
    {
        await _nodes.StartAllAsync();
        for (var node = 1; node < _nodes.Peers.Length; node++)
        {
            _nodes[node].Disks.AcceptRepairs(_nodes[node].Pool.Repairer.RunAsync);
            _nodes[node].Disks.AcceptSearches(_nodes[node].Pool.Inventory.SearchForPeerAsync);
        }

        var endpoints = new DiskEndpoints(_nodes[2].Disks);
        _nodes[2]
            .Server.MapDisks(context =>
            {
                if (context.Request.Path != DiskProtocol.Root)
                {
                    _requests.Enqueue(context.Request.Method);
                }
                else if (declinesWork)
                {
                    var (node, storeId, disks) = _nodes[2].Disks.Report();
                    return context.Response.WriteAsJsonAsync(
                        new NodeDisks(node, storeId, disks),
                        DiskReportJson.Default.NodeDisks,
                        cancellationToken: context.RequestAborted
                    );
                }

                return endpoints.HandleAsync(context);
            });

        // The first call may only join a poll that began before the changes above.
        await Task.WhenAll(_nodes[0].Disks.Links.Select(link => link.PollAsync()));
        await Task.WhenAll(_nodes[0].Disks.Links.Select(link => link.PollAsync()));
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
        _bucket = (await _nodes.Metadata.FindBucketAsync("bucket", Token))!;
    }

    private async Task PutAsync(int count, int length)
    {
        for (var number = 1UL; _blobs.Count < count; number++)
        {
            var blob = await _nodes[0]
                .Pool.WriteAsync(
                    new BlobAddress("", "", new BlobId(0, 1, number)),
                    new TestSource(length),
                    length,
                    Token
                );
            var segment = new Segment(
                SegmentKind.Blob,
                blob.Id.Value,
                blob.Backend,
                blob.Locator,
                blob.Length,
                blob.StoredLength
            );
            var record = new ObjectRecord
            {
                Key = blob.Id.ToString(),
                Size = length,
                ETag = "etag",
                Acl = _bucket.Acl,
                Segments = [segment],
            };
            await _nodes.Metadata.ExecuteAsync(
                new PutObject
                {
                    Time = DateTimeOffset.UnixEpoch,
                    Bucket = _bucket.Name,
                    BucketId = _bucket.BucketId,
                    Object = record,
                },
                Token
            );
            _blobs.Add(blob);
        }

        // A write does not wait for a slow disk if the others are enough.
        await RepairAsync();
    }

    private Task RepairAsync()
    {
        var worker = new PoolWorker(_nodes[0].Pool, static () => true, static _ => ValueTask.FromResult(true));
        return TestTimeout.StepUntilAsync(async () =>
            !await worker.RunOnceAsync(Token) && _nodes[0].Pool.Status is { Queued.Blobs: 0, IsSurveying: false }
        );
    }

    private async Task DeleteAndCollectAsync()
    {
        var (metadata, pool) = (_nodes.Metadata, _nodes[0].Pool);
        var delete = new DeleteObjects
        {
            Time = DateTimeOffset.UnixEpoch,
            Bucket = _bucket.Name,
            BucketId = _bucket.BucketId,
            Keys = [.. _blobs.Select(blob => new ObjectToDelete(blob.Id.ToString()))],
        };
        await metadata.ExecuteAsync(delete, Token);
        var collector = new GarbageCollector(
            metadata,
            pool,
            StorageOwnership.Untracked(metadata),
            DeletionSettings.Default,
            new ReaderRegistry(),
            NoCrashPoints.Instance,
            TimeProvider.System,
            NullLogger<GarbageCollector>.Instance,
            pool
        );
        await collector.CollectBatchAsync(Token);
        (await metadata.ReadGarbageAsync(after: null, long.MaxValue, limit: 1, Token)).ShouldBeEmpty();
    }
}
