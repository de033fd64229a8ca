using System.Globalization;
using BleepStore.Maintenance.Pool;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Metadata;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A pool of in-memory disks over a real metadata store. Background work runs only when a test calls for it.</summary>
public abstract class PoolTest : StoreTest<MemoryEngine>
{
    /// <summary>A length that is erasure coded, with a partial last stripe.</summary>
    protected const int Large = ErasureCode.ReplicationThreshold + 70_001;

    protected const int Small = 5_000;

    private readonly Dictionary<string, StoredBlob> _written = new(StringComparer.Ordinal);
    private readonly MemoryDiskSet _set = new();
    private ShardIndexer _indexer = null!;

    private protected BlobIdSource Ids { get; } = new(node: 0, boot: 1);

    private protected FakeTimeProvider Clock { get; } = new();

    private protected List<MemoryDisk> Disks { get; } = [];

    private protected PoolObjectStorage Pool { get; private set; } = null!;

    private protected PoolWorker Worker { get; private set; } = null!;

    private protected ObservedCatalog Catalog { get; private set; } = null!;

    /// <summary>Returns the form in which the pool sees a new disk.</summary>
    private protected Func<MemoryDisk, IDisk> Connect { get; set; } = disk => disk;

    private protected bool MayDelete { get; set; } = true;

    private protected bool IsExpectingNode
    {
        get => _set.IsExpectingNode;
        set => _set.IsExpectingNode = value;
    }

    private protected IEnumerable<(string Node, WriteReport Writes)> PeerWrites
    {
        get => _set.PeerWrites;
        set => _set.PeerWrites = value;
    }

    private protected TimeSpan PeerTimeout { get; set; }

    private protected int PlanSampleSize { get; set; } = new PoolOptions().PlanSampleSize;

    private protected IReadOnlyCollection<string> Keys => _written.Keys;

    /// <summary>Adds a disk to a node, which becomes a cluster member unless its ID is empty.</summary>
    private protected MemoryDisk AddDisk(string node = "", Func<DiskStatus, DiskStatus>? change = null)
    {
        var number = (uint)Disks.Count + 1;
        var status = new DiskStatus(node, string.Create(CultureInfo.InvariantCulture, $"/mnt/d{number}"))
        {
            TotalBytes = 1L << 40,
            AvailableBytes = 1L << 40,
        };
        Disks.Add(new MemoryDisk(new DiskId(number), change?.Invoke(status) ?? status));
        _set.Disks = _set.Disks.Add(Connect(Disks[^1]));
        AddNode(node);
        return Disks[^1];
    }

    private protected void Reattach(MemoryDisk disk)
    {
        SetOnline(disk, isOnline: true);
        _set.Disks = _set.Disks.Add(disk);
        AddNode(disk.Status.Node);
    }

    private protected void AddNode(string node) => _set.Nodes = [.. _set.Nodes.Union([node], StringComparer.Ordinal)];

    private protected void RemoveNode(string node) =>
        (_set.Nodes, _set.Disks) = (
            _set.Nodes.Remove(node, StringComparer.Ordinal),
            _set.Disks.RemoveAll(disk => disk.Status.Node == node)
        );

    /// <summary>Adds one disk for each character, which names its node; a dot stands for a server outside a cluster. Then starts the pool.</summary>
    private protected async Task StartAsync(
        string nodes,
        string? code = null,
        bool hasLegacyBlobs = false,
        TimeSpan releaseDelay = default
    )
    {
        foreach (var node in nodes)
        {
            AddDisk(node == '.' ? "" : node.ToString());
        }

        var options = new PoolOptions
        {
            Code = ErasureCode.TryParse(code, out var parsed) ? parsed : null,
            IsCodeAuto = code == "auto",
            PeerTimeout = PeerTimeout,
            RepairBytesPerSecond = 0,
            ReleaseDelay = releaseDelay,
            PlanSampleSize = PlanSampleSize,
            IndexBatch = 1,
        };
        Catalog = new ObservedCatalog(new MetadataPoolCatalog(Store, Clock));
        Pool = await PoolObjectStorage.OpenAsync(
            _set,
            Catalog,
            options,
            hasLegacyBlobs,
            Clock,
            NullLogger.Instance,
            Cancellation
        );
        Worker = new PoolWorker(Pool, () => true, _ => ValueTask.FromResult(MayDelete));
        _indexer = new ShardIndexer(Pool.Context, Ids);
    }

    private protected static void SetOnline(MemoryDisk disk, bool isOnline) =>
        disk.Status = disk.Status with { Problem = isOnline ? null : "It is unplugged." };

    private protected BlobId NextId() => Ids.Next();

    private protected static byte[] ContentOf(StoredBlob blob) => TestBytes.Make(blob.Length, (long)blob.Id.Sequence);

    private protected async Task<StoredBlob> WriteAsync(int length)
    {
        var id = NextId();
        using var content = new MemoryStream(TestBytes.Make(length, (long)id.Sequence));
        return await Pool.WriteAsync(new BlobAddress("", "", id), content, length, Cancellation);
    }

    private protected async Task CommitAsync(string key, StoredBlob blob)
    {
        var segment = new Segment(
            SegmentKind.Blob,
            blob.Id.Value,
            blob.Backend,
            blob.Locator,
            blob.Length,
            blob.StoredLength
        );
        (await ExecuteAsync(Put(key, blob.Length, "etag", segment))).IsDone.ShouldBeTrue();
        _written[key] = blob;
    }

    private protected async Task<StoredBlob> PutAsync(string key, int length = Large)
    {
        var blob = await WriteAsync(length);
        await CommitAsync(key, blob);
        return blob;
    }

    /// <summary>Writes objects that are alternately large and small.</summary>
    private protected async Task FillAsync(int count, string prefix = "k", int large = Large, int small = Small)
    {
        for (var i = 0; i < count; i++)
        {
            await PutAsync(string.Create(CultureInfo.InvariantCulture, $"{prefix}{i}"), i % 2 == 0 ? large : small);
        }
    }

    /// <summary>Deletes an object and does what the garbage collector would do.</summary>
    private protected async Task DeleteAsync(string key)
    {
        await ExecuteAsync(Delete(key));
        _written.Remove(key);
        foreach (var entry in await GarbageAsync())
        {
            await Pool.DeleteAsync(ContentWriter.ToBlob(entry.Segment!), Cancellation);
            await ExecuteAsync(
                new CollectGarbage
                {
                    Time = Now(),
                    Rows = [(entry.Sequence, entry.Ordinal)],
                    Blobs = [entry.Segment!.BlobId],
                }
            );
        }
    }

    private protected async Task<StoredBlob> CurrentAsync(string key) =>
        ContentWriter.ToBlob((await FindAsync(key))!.Segments.Single());

    private protected async Task<Placement> PlacementAsync(string key) =>
        Pool.Context.Layout.PlacementOf(await CurrentAsync(key));

    private protected async Task<(MemoryDisk Disk, BlobId Shard)> ShardAsync(string key, int index)
    {
        var placement = await PlacementAsync(key);
        return (
            Disks.Single(disk => disk.Id == placement.Slots[index].Disk),
            Shard.IdOf(_written[key].Id, placement.Code, index)
        );
    }

    private protected async Task ShouldReadAsync(StoredBlob blob)
    {
        await using var content = (await Pool.OpenAsync(blob, 0, blob.Length, Cancellation)).ShouldNotBeNull();
        var bytes = new byte[blob.Length];
        await content.ReadExactlyAsync(bytes, Cancellation);
        bytes.AsSpan().SequenceEqual(ContentOf(blob)).ShouldBeTrue($"Blob {blob.Id} has the wrong content.");
    }

    private protected async Task ShouldReadAllAsync()
    {
        foreach (var key in Keys)
        {
            await ShouldReadAsync(await CurrentAsync(key));
        }
    }

    /// <summary>Brings the shard index up to date. The first call to the indexer only notes the latest ID.</summary>
    private protected async Task IndexAsync()
    {
        await _indexer.SealOwnAsync(Cancellation);
        for (var hasMore = true; hasMore; )
        {
            hasMore = await _indexer.SealOwnAsync(Cancellation) | await _indexer.MaintainAsync(Cancellation);
        }
    }

    /// <summary>Runs the background work until it has nothing left that it can do.</summary>
    private protected async Task<PoolStatus> SettleAsync()
    {
        for (var round = 0; await Worker.RunOnceAsync(Cancellation); round++)
        {
            round.ShouldBeLessThan(50, "The background work does not end.");
        }

        await IndexAsync();
        return Pool.Status;
    }

    /// <summary>Runs the background work until rebalancing has ended too. It skips a round after old shards have been deleted.</summary>
    private protected async Task<PoolStatus> BalanceAsync()
    {
        for (var round = 0; ; round++)
        {
            var before = (Pool.Repairer.ShardsWritten, Pool.Context.Layout.Map.Epoch);
            await SettleAsync();
            var status = await SettleAsync();
            if ((Pool.Repairer.ShardsWritten, Pool.Context.Layout.Map.Epoch) == before)
            {
                return status;
            }

            round.ShouldBeLessThan(20, "Rebalancing does not end.");
        }
    }

    /// <summary>Lets the timeout for offline disks pass, and runs the background work.</summary>
    private protected async Task<PoolStatus> WaitOutTimeoutAsync()
    {
        await SettleAsync();
        Clock.Advance(new PoolOptions().FailAfter);
        return await SettleAsync();
    }

    /// <summary>Checks that every object has all its shards, intact, and that the online disks hold nothing else.</summary>
    private protected async Task ShouldBeFullyRedundantAsync(string? code = null)
    {
        var expected = new List<(DiskId, BlobId)>();
        foreach (var key in Keys)
        {
            var (blob, placement) = (await CurrentAsync(key), await PlacementAsync(key));
            placement.Slots.ShouldAllBe(slot => slot.IsConfirmed, blob.Locator);
            placement.Code.Parity.ShouldBe(Pool.Status.Code.Parity, blob.Locator);
            if (ErasureCode.TryParse(code, out var wanted))
            {
                placement.Code.ShouldBe(wanted.For(blob.Length));
            }

            foreach (var (id, shard) in placement.ListShards(blob.Id, blob.Length))
            {
                (await Disks.Single(disk => disk.Id == id).VerifyAsync(shard, Cancellation)).ShouldBe(
                    ShardState.Intact,
                    blob.Locator
                );
                (await Catalog.IsUnindexedAsync(blob, id, shard, Cancellation)).ShouldBeFalse(blob.Locator);
                expected.Add((id, shard.Id));
            }
        }

        Disks
            .Where(disk => disk.Status.IsOnline)
            .SelectMany(disk => disk.Shards.Select(shard => (disk.Id, shard)))
            .ShouldBe(expected, ignoreOrder: true);
        Pool.Status.Queued.ShouldBe(default);
        await ShouldReadAllAsync();
    }
}
