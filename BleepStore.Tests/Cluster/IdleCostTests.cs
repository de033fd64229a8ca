using BleepStore.Cluster;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Monitoring;
using BleepStore.Cluster.Peers;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Pool;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Storage.Pool;
using BleepStore.Tests.Support.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster;

/// <summary>Counts the requests of idle nodes. The clock stands still, and the tests run each periodic task by hand.</summary>
public sealed class IdleCostTests : IAsyncDisposable
{
    private static readonly string Secret = new('s', 32);

    private readonly FakeTimeProvider _time = new();
    private readonly List<IAsyncDisposable> _owned = [];
    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        Secret,
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var owned in _owned)
        {
            await owned.DisposeAsync();
        }

        _certificates.Dispose();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_node_polls_at_most_half_as_much_again_with_16_nodes_and_every_peer_with_up_to_7()
    {
        var nodes = new List<ClusterDisks>();
        for (var node = 0; node < 16; node++)
        {
            nodes.Add(await StartPeerAsync(node, new MemoryDiskSet()));
        }

        (await CountPollsAsync(4), await CountPollsAsync(7), await CountPollsAsync(16)).ShouldBe(
            (3 * 16, 6 * 16, 15 * 4)
        );

        async Task<long> CountPollsAsync(int size)
        {
            nodes[0].SetPeers(nodes[1..size].Select(node => node.Self));
            await RunRoundsAsync(nodes[0], 10);
            var before = nodes.Sum(node => node.ReceivedRequests);
            await RunRoundsAsync(nodes[0], 16);
            nodes[0].OfflinePeers.ShouldBeEmpty();
            return nodes.Sum(node => node.ReceivedRequests) - before;
        }
    }

    [Fact]
    public async Task A_node_of_a_large_cluster_notifies_its_peers_when_its_disk_fails()
    {
        var disk = new MemoryDisk(new DiskId(1), new DiskStatus("n0", "/d"));
        var (node, peer) = (
            await StartPeerAsync(0, new MemoryDiskSet { Disks = [disk] }),
            await StartPeerAsync(1, new MemoryDiskSet())
        );
        node.SetPeers(Enumerable.Range(1, 7).Select(number => peer.Self with { Id = $"n{number}" }));
        peer.SetPeers([node.Self]);
        await RunRoundsAsync(node, 2);
        peer.Disks.ShouldHaveSingleItem().Status.IsOnline.ShouldBeTrue();

        disk.Status = disk.Status with { Problem = "It is unplugged." };
        await RunRoundsAsync(node, 1);

        peer.Disks[0].Status.Problem.ShouldBe("It is unplugged.");
    }

    [Fact]
    public void A_stalled_or_failed_request_is_followed_by_a_poll_in_any_cluster()
    {
        var schedule = new PollSchedule(phase: 0);
        Polls(rounds: 17).ShouldBe(8 + 1);

        schedule.OnCallStarted();
        schedule.OnResponse();
        (Polls(rounds: 1), Polls(rounds: 2)).ShouldBe((0, 2));
        schedule.OnCallEnded();
        Polls(rounds: 1).ShouldBe(0);
        schedule.OnTrouble();
        Polls(rounds: 1).ShouldBe(1);

        int Polls(int rounds) => Enumerable.Range(0, rounds).Count(_ => schedule.NextRound(nodes: 64));
    }

    [Theory]
    [InlineData(4, 3 * 16)]
    [InlineData(7, 6 * 16)]
    [InlineData(16, 15 * 4)]
    [InlineData(64, 63)]
    public void The_health_queries_of_a_node_do_not_grow_with_a_large_cluster_but_follow_a_change(
        int nodes,
        int queries
    )
    {
        var schedule = new MonitorSchedule();
        Rounds(3, fingerprint: 1).ShouldBe(3);

        (Rounds(16, fingerprint: 1) * (nodes - 1)).ShouldBe(queries);
        Rounds(3, fingerprint: 2).ShouldBe(3);

        int Rounds(int count, int fingerprint) =>
            Enumerable.Range(0, count).Count(_ => schedule.NextRound(nodes, fingerprint));
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task No_node_sends_more_database_requests_with_16_nodes_than_with_4()
    {
        var (few, many) = (await CountDatabaseRequestsAsync(4), await CountDatabaseRequestsAsync(16));

        few.ShouldAllBe(count => count > 0);
        many[0].ShouldBeLessThanOrEqualTo(few[0], "the leader's requests must not grow with the number of nodes");
        many.Skip(1).Max().ShouldBeLessThanOrEqualTo(few.Skip(1).Max());
    }

    private static async Task RunRoundsAsync(ClusterDisks node, int rounds)
    {
        for (var tick = 0; tick < 3 * rounds; tick++)
        {
            await Task.WhenAll(node.Links.Select(link => link.TickAsync()));
        }
    }

    private async Task<ClusterDisks> StartPeerAsync(int number, IDiskSet local)
    {
        var self = new ClusterPeer($"n{number}", "127.0.0.1", TestPorts.Allocate());
        var settings = new ClusterSettings
        {
            Self = self,
            Others = [],
            BindHost = "127.0.0.1",
            Directory = "unused",
            Secret = Secret,
        };
        var node = new ClusterDisks(
            self,
            local,
            await PeerServer.StartAsync(settings, _certificates, static () => false, Token),
            _certificates,
            _time,
            NullLogger.Instance
        );
        _owned.Add(node);
        await node.StartAsync(Token);
        return node;
    }

    /// <summary>Returns each node's requests during 12 seconds of heartbeats, pool maintenance and garbage collection. The first node is the leader.</summary>
    private async Task<int[]> CountDatabaseRequestsAsync(int size)
    {
        using var engine = new ObservedEngine();
        var disks = Enumerable
            .Range(0, size)
            .Select(node => new MemoryDisk(
                new DiskId((uint)node + 1),
                new DiskStatus($"n{node}", "/d") { TotalBytes = 1L << 40, AvailableBytes = 1L << 40 }
            ))
            .ToList();
        var nodes = new List<Func<int, Task>>();
        foreach (var own in disks)
        {
            var set = new MemoryDiskSet
            {
                Disks = [.. disks.Select(IDisk (disk) => disk == own ? disk : new PeerDisk(disk))],
                Nodes = [.. disks.Select(disk => disk.Status.Node)],
            };
            nodes.Add(await StartNodeAsync(engine.Open(new SharedStoreOptions { Time = _time }), set));
        }

        for (var second = -6; second < 12; second++)
        {
            engine.Connections.ForEach(connection => _ = second == 0 ? connection.Take() : null);
            _time.Advance(TimeSpan.FromSeconds(1));
            foreach (var node in nodes)
            {
                await node(second);
            }
        }

        return [.. engine.Connections.Select(connection => connection.Requests)];
    }

    private async Task<Func<int, Task>> StartNodeAsync(IMetadataStore store, IDiskSet disks)
    {
        _owned.Add(store);
        _time.Advance(TimeSpan.FromTicks(1));
        var start = new StartBoot
        {
            Time = _time.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = new ServerRecord { Boot = 0, Beat = 1 },
        };
        var (boot, readers) = (new NodeBoot(0, await store.ExecuteAsync(start, Token)), new ReaderRegistry());
        var heartbeat = new Heartbeat(
            store,
            readers,
            boot,
            new Rejoiner(store, boot, new BlobIdSource(0, boot.Boot), _time),
            _time,
            NullLogger<Heartbeat>.Instance
        );
        var pool = await PoolObjectStorage.OpenAsync(
            disks,
            new MetadataPoolCatalog(store, _time),
            new PoolOptions(),
            hasLegacyBlobs: false,
            _time,
            NullLogger.Instance,
            Token
        );
        var worker = new PoolWorker(pool, () => heartbeat.IsLeader, static _ => ValueTask.FromResult(true));
        var collector = new GarbageCollector(
            store,
            pool,
            StorageOwnership.Untracked(store),
            DeletionSettings.Default,
            readers,
            NoCrashPoints.Instance,
            _time,
            NullLogger<GarbageCollector>.Instance,
            pool
        );
        return async second =>
        {
            if (second % 3 == 0)
            {
                await heartbeat.SendHeartbeatAsync(Token);
            }

            await worker.RunOnceAsync(Token);
            await pool.Inventory.RecordGenerationsAsync(Token);
            _ = heartbeat.IsLeader && await collector.CollectBatchAsync(heartbeat, Token);
        };
    }
}
