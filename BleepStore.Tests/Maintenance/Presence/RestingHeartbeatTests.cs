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

/// <summary>Heartbeats at rest. The tests move the clock, and send each heartbeat when the previous one has said that it is due.</summary>
public sealed class RestingHeartbeatTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly ObservedEngine _engine = new();
    private readonly List<Server> _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            server.Heartbeat.Dispose();
            await server.Store.DisposeAsync();
        }

        _engine.Dispose();
    }

    [Theory]
    [InlineData(true, 9)]
    [InlineData(false, 3)]
    public async Task Only_a_cluster_slows_its_heartbeats_and_its_leader_stays_in_office(bool isCluster, int seconds)
    {
        var leader = await StartAsync(isCluster);
        var follower = await StartAsync(isCluster);
        await RunAsync(seconds: 30, leader, follower);

        for (var second = 0; second < 90; second++)
        {
            await RunAsync(seconds: 1, leader, follower);
            _servers.ShouldAllBe(server => server.Rest.IsResting && !server.Heartbeat.ListFindings().Any());
            (leader.Heartbeat.IsLeader, follower.Heartbeat.IsLeader).ShouldBe((true, false));
        }

        (await leader.Heartbeat.SendHeartbeatAsync(Token)).ShouldBe(TimeSpan.FromSeconds(seconds));
    }

    [Fact]
    public async Task A_commit_wakes_its_server_and_then_the_peers_which_do_not_keep_each_other_awake()
    {
        var writer = await StartAsync(isCluster: false);
        var peer = await StartAsync(isCluster: false);
        await RunAsync(seconds: 30, writer, peer);
        var change = new UpdateProperty
        {
            Time = _time.GetUtcNow(),
            Name = "test",
            Expected = null,
            Value = "value",
        };

        await writer.Store.ExecuteAsync(change, Token);

        (writer.Rest.IsResting, peer.Rest.IsResting).ShouldBe((false, true));
        await RunAsync(seconds: 6, writer, peer);
        peer.Rest.IsResting.ShouldBeFalse();
        await RunAsync(seconds: 24, writer, peer);
        (writer.Rest.IsResting, peer.Rest.IsResting).ShouldBe((true, true));
    }

    [Fact]
    public async Task No_server_rests_beside_one_that_never_reports_calm()
    {
        var current = await StartAsync(isCluster: true);
        var old = await StartAsync(isCluster: true, canRest: false);

        for (var second = 0; second < 60; second++)
        {
            await RunAsync(seconds: 1, current, old);
            current.Rest.IsResting.ShouldBeFalse();
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    [InlineData(7)]
    public async Task A_leader_that_dies_at_rest_is_replaced_after_its_lease_and_evicted_on_time(int noticedAfter)
    {
        var leader = await StartAsync(isCluster: true);
        var follower = await StartAsync(isCluster: true);
        await RunAsync(seconds: 60, leader, follower);
        await leader.Heartbeat.SendHeartbeatAsync(Token);
        follower.DueAt = _time.GetUtcNow();
        await RunAsync(noticedAfter, follower);

        // The link to the dead node keeps the follower awake.
        follower.DueAt = _time.GetUtcNow();
        for (var second = noticedAfter + 1; second <= 34; second++)
        {
            follower.Rest.Wake();
            await RunAsync(seconds: 1, follower);
            (leader.Heartbeat.IsLeader && follower.Heartbeat.IsLeader).ShouldBeFalse();
            (follower.Heartbeat.IsLeader || second < 15).ShouldBeTrue();
            ((await follower.Store.ListServersAsync(Token)).Servers.Length == 2 || second >= 30).ShouldBeTrue();
        }

        (await follower.Store.ListServersAsync(Token)).Servers.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_leader_that_freezes_at_the_worst_moment_of_a_rest_is_replaced_within_20_seconds()
    {
        var leader = await StartAsync(isCluster: true);
        var follower = await StartAsync(isCluster: true);
        await RunAsync(seconds: 60, leader, follower);

        // The follower sees the leader's last heartbeat only when its watch times out, seven seconds later.
        await follower.Heartbeat.SendHeartbeatAsync(Token);
        (await leader.Heartbeat.SendHeartbeatAsync(Token)).ShouldBe(TimeSpan.FromSeconds(9));
        _time.Advance(TimeSpan.FromSeconds(7));
        follower.DueAt = _time.GetUtcNow();
        for (var second = 7; second < 20; second++)
        {
            follower.Rest.Wake();
            await RunAsync(seconds: 1, follower);
        }

        (leader.Heartbeat.IsLeader, follower.Heartbeat.IsLeader).ShouldBe((false, true));
    }

    [Fact]
    public async Task A_server_that_has_woken_reports_stalled_commits_as_soon_as_one_that_never_rested()
    {
        var server = await StartAsync(isCluster: true);
        await RunAsync(seconds: 30, server);
        (await server.Heartbeat.SendHeartbeatAsync(Token)).ShouldBe(TimeSpan.FromSeconds(9));
        var stall = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _engine.Connections[0].BeforeCommit = _ => stall.Task;

        server.Rest.Wake();
        var sending = server.Heartbeat.SendHeartbeatAsync(Token);
        _time.Advance(TimeSpan.FromSeconds(9));
        var early = server.Heartbeat.ListFindings().Count();
        _time.Advance(TimeSpan.FromSeconds(1));
        var late = server.Heartbeat.ListFindings().Count();
        stall.SetResult();
        await sending;

        (early, late).ShouldBe((0, 1));
    }

    private async Task RunAsync(int seconds, params Server[] running)
    {
        for (var step = 0; step < 4 * seconds; step++)
        {
            foreach (var server in running.Where(server => server.DueAt <= _time.GetUtcNow()))
            {
                server.DueAt = _time.GetUtcNow() + await server.Heartbeat.SendHeartbeatAsync(Token);
            }

            _time.Advance(TimeSpan.FromMilliseconds(250));
        }
    }

    private async Task<Server> StartAsync(bool isCluster, bool canRest = true)
    {
        _time.Advance(TimeSpan.FromTicks(1));
        var jobs = new JobRunner(_time);
        var store = _engine.Open(new SharedStoreOptions { Time = _time, Rest = jobs.Rest });
        var start = new StartBoot
        {
            Time = _time.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = new ServerRecord { Boot = 0, Beat = 1 },
        };
        var boot = new NodeBoot(0, await store.ExecuteAsync(start, Token));
        var rejoiner = new Rejoiner(store, boot, new BlobIdSource(0, boot.Boot), _time);
        var logger = NullLogger<Heartbeat>.Instance;
        var heartbeat = new Heartbeat(store, new ReaderRegistry(), boot, rejoiner, _time, logger, jobs)
        {
            SlowsAtRest = isCluster,
        };
        _servers.Add(new Server(store, heartbeat, jobs.Rest));
        await heartbeat.SendHeartbeatAsync(Token);
        if (canRest)
        {
            jobs.Rest.Enable();
        }

        return _servers[^1];
    }

    private sealed record Server(IMetadataStore Store, Heartbeat Heartbeat, RestState Rest)
    {
        public DateTimeOffset DueAt { get; set; }
    }
}
