using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Storage;
using BleepStore.Tests.Metadata;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Maintenance.Presence;

/// <summary>Eviction, rejoining and leadership, with heartbeats that the tests send by hand.</summary>
public sealed class HeartbeatTests : StoreTest<ObservedEngine>
{
    private readonly FakeTimeProvider _time = new();
    private int _started;

    [Fact]
    public async Task An_outage_of_all_servers_evicts_and_deposes_nobody()
    {
        await using var leader = await StartAsync();
        await using var other = await StartAsync();

        _time.Advance(TimeSpan.FromHours(1));
        await RunAsync(seconds: 6, other);
        await RunAsync(seconds: 3, leader, other);

        (await ListBootsAsync()).ShouldBe([1u, 2u]);
        (leader.Heartbeat.IsLeader, other.Heartbeat.IsLeader).ShouldBe((true, false));
    }

    [Fact]
    public async Task Silence_does_not_count_while_the_observer_fails_to_send_heartbeats()
    {
        await using var silent = await StartAsync();
        await using var observer = await StartAsync();

        for (var i = 0; i < 10; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(2));
            await Should.ThrowAsync<OperationCanceledException>(() =>
                observer.Heartbeat.SendHeartbeatAsync(new CancellationToken(canceled: true))
            );
            await RunAsync(seconds: 3, observer);
        }

        (await ListBootsAsync()).ShouldBe([1u, 2u]);
    }

    [Fact]
    public async Task A_silent_leader_is_replaced_after_its_lease_and_evicted_only_later()
    {
        await using var leader = await StartAsync();
        await using var other = await StartAsync();
        var leading = other.Heartbeat.WaitUntilLeaderAsync(Cancellation);

        await RunAsync(seconds: 6, other);
        (leader.Heartbeat.IsLeader, leading.IsCompleted).ShouldBe((true, false));
        await RunAsync(seconds: 3, other);
        await other.BeatAsync();

        await leading.WaitAsync(TestTimeout.Limit, Cancellation);
        leader.Heartbeat.IsLeader.ShouldBeFalse();
        await leader.BeatAsync();
        (leader.Heartbeat.IsLeader, leader.Heartbeat.Boot, other.Heartbeat.IsLeader).ShouldBe((false, 1u, true));
    }

    [Fact]
    public async Task A_restarted_node_replaces_its_earlier_server_at_once()
    {
        await using var killed = await StartAsync("a");
        await using var other = await StartAsync("b");

        await using var restarted = await StartAsync("a");

        (await ListBootsAsync()).ShouldBe([2u, 3u]);
        restarted.Heartbeat.IsLeader.ShouldBeTrue();
    }

    [Fact]
    public async Task An_evicted_server_rejoins_with_a_new_boot_and_cannot_commit_its_earlier_blobs()
    {
        await using var server = await StartAsync();
        await using var other = await StartAsync();
        var (early, queued) = (server.NextBlob(), server.NextBlob());
        await server.Store.ExecuteAsync(
            new EnqueueWrite
            {
                Time = Now(),
                Id = new byte[] { 1 },
                Write = Put("queued", segments: queued),
            },
            Cancellation
        );
        await RunAsync(seconds: 30, other);
        await Should.ThrowAsync<MetadataUnavailableException>(async () =>
            await server.Store.CheckHealthAsync(Cancellation)
        );
        await ShouldBeRejectedAsync(server, Put("key"));

        await server.BeatAsync();

        (await ListBootsAsync()).ShouldBe([2u, 3u]);
        await server.Store.CheckHealthAsync(Cancellation);
        await ShouldBeRejectedAsync(server, Put("key", segments: early));
        await ShouldBeRejectedAsync(
            server,
            new EnqueueWrite
            {
                Time = Now(),
                Id = new byte[] { 2 },
                Write = Put("key", segments: early),
            }
        );
        (await server.Store.ExecuteAsync(new RunWrites { Time = Now() }, Cancellation))
            .ShouldHaveSingleItem()!
            .IsDone.ShouldBeTrue();
        var late = server.NextBlob();
        (await server.Store.ExecuteAsync(Put("key", segments: late), Cancellation)).IsDone.ShouldBeTrue();
        var history = await BootHistory.ReadAsync(other.Store, new NodeBoot(0, 2), Cancellation);
        history.Unswept.Keys.ShouldBe([1u]);
        (await NodeBoot.ReadAsync(Store, node: 0, number: 3, Cancellation))
            .Wrote(new BlobId(late.BlobId))
            .ShouldBeTrue();
    }

    [Fact]
    public async Task A_server_commits_nothing_until_its_rejoin_check_passes_after_the_registration()
    {
        var checks = 0;
        await using var server = await StartAsync(
            check: new(_ => ++checks == 2 ? throw new IOException("The key was rotated.") : Task.CompletedTask)
        );
        await ExecuteAsync(new RemoveServer { Time = Now(), Boot = 1 });

        await Should.ThrowAsync<IOException>(server.BeatAsync);
        await ShouldBeRejectedAsync(server, NewBucket("other"));
        await server.BeatAsync();

        (await ListBootsAsync()).ShouldBe([3u]);
        (await server.Store.ExecuteAsync(NewBucket("other"), Cancellation)).IsDone.ShouldBeTrue();
    }

    [Fact]
    public async Task An_evicted_server_caches_nothing_because_nobody_waits_for_its_caches()
    {
        await using var server = await StartAsync();
        await ExecuteAsync(new RemoveServer { Time = Now(), Boot = 1 });
        await ShouldBeRejectedAsync(server, Put("key"));
        await server.Store.FindBucketAsync(Bucket, Cancellation);

        await ExecuteAsync(
            new SetBucketAcl
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Acl = PrivateAcl("other"),
            }
        );

        (await server.Store.FindBucketAsync(Bucket, Cancellation))!.Acl.OwnerId.ShouldBe("other");
    }

    [Fact]
    public async Task Leader_work_that_fails_in_an_outage_starts_again()
    {
        await using var server = await StartAsync();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var starts = 0;
        var running = server.Heartbeat.RunWhileLeaderAsync(
            token =>
                Interlocked.Increment(ref starts) == 1
                    ? Task.FromException(new IOException("No quorum."))
                    : Task.Delay(Timeout.Infinite, token),
            stop.Token
        );

        await TestTimeout.StepUntilAsync(async () =>
        {
            await RunAsync(seconds: 3, server);
            return Volatile.Read(ref starts) >= 2;
        });

        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task An_impairment_counts_only_while_a_running_peer_does_not_share_it()
    {
        await using var cut = await StartAsync();
        await using var peer = await StartAsync();
        await RunAsync(seconds: 3, cut, peer);

        cut.Impairments = Impairments.Writes;
        await RunAsync(seconds: 9, cut, peer);
        (cut.Heartbeat.UnsharedImpairments, peer.Heartbeat.UnsharedImpairments).ShouldBe(
            (Impairments.Writes, Impairments.None)
        );
        await RunAsync(seconds: 9, cut);
        cut.Heartbeat.UnsharedImpairments.ShouldBe(Impairments.None);
        await RunAsync(seconds: 3, peer, cut);
        cut.Impairments = Impairments.None;
        cut.Heartbeat.UnsharedImpairments.ShouldBe(Impairments.None);
        await RunAsync(seconds: 3, cut, peer);

        cut.Impairments = peer.Impairments = Impairments.Writes;
        for (var round = 0; round < 4; round++)
        {
            await RunAsync(seconds: 3, cut, peer);
            (cut.Heartbeat.UnsharedImpairments | peer.Heartbeat.UnsharedImpairments).ShouldBe(Impairments.None);
        }
    }

    [Fact]
    public async Task A_leader_that_alone_is_cut_off_from_the_disks_stops_its_work_and_then_hands_over()
    {
        await using var cut = await StartAsync();
        await using var peer = await StartAsync();
        cut.Impairments = peer.Impairments = Impairments.Writes;
        await RunAsync(seconds: 30, cut, peer);
        cut.Heartbeat.IsLeader.ShouldBeTrue();

        peer.Impairments = Impairments.None;
        var leaders = "";
        for (var round = 0; round < 10; round++)
        {
            await RunAsync(seconds: 3, cut, peer);
            leaders += (cut.Heartbeat.IsLeader, peer.Heartbeat.IsLeader) switch
            {
                (true, true) => "!",
                (true, _) => "c",
                (_, true) => "p",
                _ => "-",
            };
        }

        leaders.ShouldMatch("^c*--+p+$");
    }

    [Fact]
    public async Task A_peer_without_a_lease_does_not_count_as_unimpaired()
    {
        await using var older = Engine.Open();
        await using var server = await StartAsync();
        server.Impairments = Impairments.Reads;

        for (var beat = 1; beat <= 4; beat++)
        {
            await older.ExecuteAsync(
                new ReportServer
                {
                    Time = Now(),
                    Server = new ServerRecord { Boot = 100, Beat = beat },
                },
                Cancellation
            );
            await RunAsync(seconds: 3, server);
        }

        server.Heartbeat.UnsharedImpairments.ShouldBe(Impairments.None);
    }

    private static async Task ShouldBeRejectedAsync<T>(Server server, MetadataCommand<T> command) =>
        (
            await Should.ThrowAsync<MetadataUnavailableException>(async () =>
                await server.Store.ExecuteAsync(command, Cancellation)
            )
        ).OutcomeUnknown.ShouldBeFalse();

    private async Task<IEnumerable<uint>> ListBootsAsync() =>
        (await Store.ListServersAsync(Cancellation)).Servers.Select(server => server.Boot).Order();

    private async Task RunAsync(int seconds, params Server[] connected)
    {
        for (; seconds > 0; seconds -= 3)
        {
            _time.Advance(TimeSpan.FromSeconds(3));
            foreach (var server in connected)
            {
                await server.BeatAsync();
            }
        }
    }

    private async Task<Server> StartAsync(string? node = null, RejoinCheck? check = null)
    {
        // Each server has a different start time, because they all have this process's ID.
        _time.Advance(TimeSpan.FromTicks(++_started));
        var store = Engine.Open(new SharedStoreOptions { Time = _time });
        var first = new ServerRecord
        {
            Boot = 0,
            Beat = 1,
            Node = node,
        };
        var number = await store.ExecuteAsync(
            new StartBoot
            {
                Time = Now(),
                Node = 0,
                RootHighestBoot = 0,
                Server = first,
            },
            Cancellation
        );
        var server = new Server(store, new NodeBoot(0, number) { ClusterNode = node }, _time, check);
        await server.BeatAsync();
        return server;
    }

    private sealed class Server : IAsyncDisposable
    {
        private readonly BlobIdSource _ids;

        public Server(IMetadataStore store, NodeBoot boot, TimeProvider time, RejoinCheck? check)
        {
            (Store, _ids) = (store, new BlobIdSource(0, boot.Boot));
            Heartbeat = new(
                store,
                new ReaderRegistry(),
                boot,
                new Rejoiner(store, boot, _ids, time, check),
                time,
                NullLogger<Heartbeat>.Instance
            )
            {
                GetImpairments = () => Impairments,
            };
        }

        public IMetadataStore Store { get; }

        public Heartbeat Heartbeat { get; }

        public Impairments Impairments { get; set; }

        public async Task BeatAsync() => await Heartbeat.SendHeartbeatAsync(Cancellation);

        public Segment NextBlob() => new(SegmentKind.Blob, _ids.Next().Value, "local", Locator: "", 10, 42);

        public ValueTask DisposeAsync()
        {
            Heartbeat.Dispose();
            return Store.DisposeAsync();
        }
    }
}
