using System.Text;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Pool;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Metadata;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>
/// Counts the database traffic of background work in two stores, of which one has ten times the objects of the other.
/// <c>BLEEPSTORE_TEST_INDEX_OBJECTS</c> sets the size of the smaller one.
/// </summary>
[Part(Parts.Slow)]
[LongRun]
public sealed class BackgroundCostTests(ITestOutputHelper output)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Background_work_costs_what_it_touches()
    {
        var objects = RunLength.Of(2000, release: 20_000, "BLEEPSTORE_TEST_INDEX_OBJECTS");
        var (small, large) = (
            await MeasureAsync(objects, fixedShards: objects / 10),
            await MeasureAsync(10 * objects, fixedShards: objects / 10)
        );

        foreach (var (name, cost) in small)
        {
            output.WriteLine($"{name}, small: {cost}");
            output.WriteLine($"{name}, large: {large[name]}");
        }

        foreach (
            var (name, limit) in new[] { ("drain", 1.2), ("rebuild", 1.5), ("idle hour", 1.5), ("stopped node", 1.5) }
        )
        {
            large[name].Rows.ShouldBeLessThan((long)(limit * small[name].Rows), name);
            large[name].Bytes.ShouldBeLessThan((long)(limit * small[name].Bytes), name);
        }

        large["search of one node"].Bytes.ShouldBeLessThan(2 * small["search of one node"].Bytes);
        large["search of all nodes"].Rows.ShouldBeLessThan(objects / 10);
        small["indexing"].RowsWritten.ShouldBeLessThan(small["uploads"].RowsWritten / 20);
        large["indexing"].RowsWritten.ShouldBeLessThan(large["uploads"].RowsWritten / 20);
    }

    private static async Task<Dictionary<string, RowTraffic>> MeasureAsync(int objects, int fixedShards)
    {
        await using var rows = new MeteredRowStore();
        await using var metadata = SharedEngines.Open(rows, new SharedStoreOptions { Timers = new FakeTimeProvider() });
        var (cluster, costs) = (
            new MemoryCluster(metadata),
            new Dictionary<string, RowTraffic>(StringComparer.Ordinal)
        );
        await cluster.StartAsync();
        for (var first = 0; first < objects; first += 500)
        {
            await RecordAsync("uploads", () =>
                Task.WhenAll(
                    Enumerable
                        .Range(first, 500)
                        .Select(number => cluster.PutAsync(number, number % (objects / fixedShards) == 0))
                )
            );
            await RecordAsync("indexing", cluster.IndexAsync);
        }

        await RecordAsync("indexing", cluster.IndexAsync);
        await cluster.RunAsync(TimeSpan.FromMinutes(2));
        await RecordAsync("idle hour", () => cluster.RunAsync(TimeSpan.FromHours(1)));
        await RecordAsync("search of one node", () =>
            cluster.Pools[3].Inventory.SearchForPeerAsync([cluster.Fixed.Id, cluster.Empty.Id], Token)
        );
        await RecordAsync("search of all nodes", () => cluster.Leader.Inventory.RecheckAsync(Token));

        cluster.Stopped = cluster.Disks[2];
        await RecordAsync("stopped node", () => cluster.RunAsync(TimeSpan.FromMinutes(1)));
        cluster.Leader.Status.Problems[0].ShouldStartWith("About ");
        ((double)cluster.Leader.Status.UnderReplicated.Blobs / cluster.Stopped.Shards.Count).ShouldBeInRange(0.9, 1.1);
        cluster.Stopped = null;

        await RecordAsync("drain", async () =>
        {
            await cluster.Leader.Admin.DrainAsync(cluster.Empty.Id, Token);
            await cluster.SettleAsync();
        });
        cluster.Leader.Status.Disks[^1].State.ShouldBe(DiskState.Drained);

        var written = cluster.Leader.Repairer.ShardsWritten;
        cluster.Stopped = cluster.Fixed;
        await RecordAsync("rebuild", async () =>
        {
            await cluster.Leader.Admin.FailAsync(cluster.Fixed.Id, Token);
            await cluster.SettleAsync();
        });
        (cluster.Leader.Repairer.ShardsWritten - written, cluster.Leader.Status.Queued.Blobs).ShouldBe(
            (fixedShards, 0)
        );
        return costs;

        async Task RecordAsync(string name, Func<Task> work)
        {
            rows.Take();
            await work();
            costs[name] = costs.GetValueOrDefault(name).Add(rows.Take());
        }
    }

    /// <summary>Four nodes that keep two replicas. The first three hold most of them. The fourth has an empty disk, and one with a fixed share.</summary>
    private sealed class MemoryCluster(IMetadataStore metadata)
    {
        private static readonly byte[] Content = new byte[10];
        private static readonly TimeSpan Tick = TimeSpan.FromSeconds(10);

        private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 1, 1, 12, 0, 0, TimeSpan.Zero));
        private readonly BlobIdSource _ids = new(node: 0, boot: 1);
        private readonly List<PoolWorker> _workers = [];
        private ShardIndexer _indexer = null!;
        private LifecycleWorker _lifecycle = null!;
        private BucketRecord _bucket = null!;

        public MemoryDisk[] Disks { get; } =
        [
            .. "abcdd".Select(
                (node, index) =>
                    new MemoryDisk(
                        new DiskId((uint)index + 1),
                        new DiskStatus($"{node}", $"/d{index}") { TotalBytes = 1L << 40, AvailableBytes = 1L << 40 }
                    )
            ),
        ];

        public List<PoolObjectStorage> Pools { get; } = [];

        public PoolObjectStorage Leader => Pools[0];

        public MemoryDisk Fixed => Disks[3];

        public MemoryDisk Empty => Disks[4];

        /// <summary>The disk that is offline, and whose node runs no jobs.</summary>
        public MemoryDisk? Stopped
        {
            get => Array.Find(Disks, disk => !disk.Status.IsOnline);
            set =>
                Array.ForEach(Disks, disk =>
                    disk.Status = disk.Status with { Problem = disk == value ? "It is stopped." : null }
                );
        }

        public async Task StartAsync()
        {
            await metadata.ExecuteAsync(
                new StartBoot
                {
                    Time = _clock.GetUtcNow(),
                    Node = 0,
                    RootHighestBoot = 0,
                },
                Token
            );
            foreach (var node in (string[])["a", "b", "c", "d"])
            {
                var set = new MemoryDiskSet
                {
                    Disks = [.. Disks.Select(IDisk (disk) => disk.Status.Node == node ? disk : Connect(disk))],
                    Nodes = ["a", "b", "c", "d"],
                };
                var options = new PoolOptions { Code = new(1, 1), RepairBytesPerSecond = 0 };
                Pools.Add(
                    await PoolObjectStorage.OpenAsync(
                        set,
                        new MetadataPoolCatalog(metadata, _clock),
                        options,
                        hasLegacyBlobs: false,
                        _clock,
                        NullLogger.Instance,
                        Token
                    )
                );
                _workers.Add(new PoolWorker(Pools[^1], () => node == "a", static _ => ValueTask.FromResult(true)));
            }

            _indexer = new ShardIndexer(Leader.Context, _ids);
            _lifecycle = new LifecycleWorker(
                metadata,
                LifecycleSettings.Default,
                new LifecycleCounts(),
                NoCrashPoints.Instance,
                _clock,
                NullLogger<LifecycleWorker>.Instance
            );
            var bucket = new BucketRecord
            {
                Name = "bucket",
                Region = "us-east-1",
                OwnerId = "owner",
                Acl = new AccessControlList("owner", []),
            };
            await metadata.ExecuteAsync(new CreateBucket { Time = _clock.GetUtcNow(), Bucket = bucket }, Token);
            _bucket = (await metadata.FindBucketAsync(bucket.Name, Token))!;
            var rules = LifecycleConfiguration.Document.Format(
                LifecycleConfiguration.Document.Parse(
                    Encoding.UTF8.GetBytes(
                        "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter/><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>"
                    )
                )
            );
            await metadata.ExecuteAsync(
                new SetBucketConfiguration
                {
                    Time = _clock.GetUtcNow(),
                    Bucket = bucket.Name,
                    BucketId = _bucket.BucketId,
                    Name = "lifecycle",
                    Document = rules,
                },
                Token
            );
            await SettleAsync();

            PeerDisk Connect(MemoryDisk disk) =>
                new(disk)
                {
                    Search = (ids, token) => Pools[disk.Status.Node[0] - 'a'].Inventory.SearchForPeerAsync(ids, token),
                };
        }

        public async Task PutAsync(int number, bool isOnFixedDisk)
        {
            var id = _ids.Next();
            MemoryDisk[] holders = [Disks[number % 3], isOnFixedDisk ? Fixed : Disks[(number + 1) % 3]];
            Array.ForEach(holders, disk => disk.Store(id, Content));
            var placement = new Placement(1, [.. holders.Select(disk => new Slot(disk.Id, ""))])
            {
                Epoch = Leader.Context.Layout.Map.Epoch,
            };
            var segment = new Segment(
                SegmentKind.Blob,
                id.Value,
                Placement.BackendName,
                placement.ToString(),
                Content.Length,
                Content.Length
            );
            var record = new ObjectRecord
            {
                Key = $"key-{number:d7}",
                Size = Content.Length,
                ETag = "etag",
                Acl = _bucket.Acl,
                Segments = [segment],
            };
            await metadata.ExecuteAsync(
                new PutObject
                {
                    Time = _clock.GetUtcNow(),
                    Bucket = _bucket.Name,
                    BucketId = _bucket.BucketId,
                    Object = record,
                },
                Token
            );
        }

        public async Task IndexAsync()
        {
            for (var hasMore = true; hasMore; )
            {
                hasMore = await _indexer.SealOwnAsync(Token) | await _indexer.MaintainAsync(Token);
            }
        }

        public async Task SettleAsync()
        {
            for (var round = 0; await _workers[0].RunOnceAsync(Token); round++)
            {
                round.ShouldBeLessThan(50);
            }

            await IndexAsync();
        }

        /// <summary>Runs each node's jobs every ten seconds, and a lifecycle pass once.</summary>
        public async Task RunAsync(TimeSpan duration)
        {
            for (var hasMore = true; hasMore; )
            {
                hasMore = await _lifecycle.RunBatchAsync(Token);
            }

            for (var elapsed = TimeSpan.Zero; elapsed < duration; elapsed += Tick)
            {
                foreach (var (pool, worker) in Pools.Zip(_workers).Where((_, index) => Disks[index] != Stopped))
                {
                    await worker.RunOnceAsync(Token);
                    await pool.Inventory.RunPassAsync(Token);
                    await pool.Census.CountOfflineAsync(Token);
                }

                await IndexAsync();
                _clock.Advance(Tick);
            }
        }
    }
}
