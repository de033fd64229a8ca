using BleepStore.Cluster;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Tests.Storage.Pool;
using BleepStore.Tests.Support.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster;

/// <summary>A resting node watches its peer. The peer's clock stands still, so only the event under test can end a held request.</summary>
public sealed class PeerWatchTests : IAsyncLifetime
{
    private static readonly string Secret = new('s', 32);

    private readonly FakeTimeProvider _time = new();
    private readonly FakeTimeProvider _peerTime = new();
    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        Secret,
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );
    private ClusterDisks _node = null!;
    private ClusterDisks _peer = null!;
    private volatile bool _isHeld;
    private volatile bool _isFrozen;
    private volatile bool _hasIgnoredPoll;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_node, _) = await StartAsync("n0", _time);
        (_peer, var server) = await StartAsync("n1", _peerTime);
        server.MapDisks(ServeAsync);
        _peerTime.Advance(RestState.CalmTime);
        _node.SetPeers([_peer.Self]);
        await TestTimeout.UntilAsync(async () =>
        {
            await _node.Links[0].PollAsync();
            return _node.Links[0].IsOnline;
        });

        // The clock moves only until the rest begins, so that the watch cannot time out.
        await TestTimeout.StepUntilAsync(async () =>
        {
            await _node.Links[0].PollAsync();
            _time.Advance(TimeSpan.FromMilliseconds(250));
            return _node.Rest.IsResting;
        });
        await TestTimeout.UntilAsync(async () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(5));
            await Task.Yield();
            return _isHeld;
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _peer.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task A_peer_that_wakes_ends_the_rest_but_not_the_calm()
    {
        _peer.Rest.Wake();

        await TestTimeout.UntilAsync(() => !_node.Rest.IsResting);
        _node.Rest.IsCalm.ShouldBeTrue();
    }

    [Fact]
    public async Task A_peer_that_stops_ends_the_rest_and_no_rest_begins_while_it_is_offline()
    {
        await _peer.DisposeAsync();

        await TestTimeout.UntilAsync(() => !_node.Rest.IsResting);
        await TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(250));
            return !_node.Links[0].IsOnline;
        });
        await TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(250));
            return !_node.Rest.IsCalm;
        });
    }

    [Fact]
    public async Task A_peer_that_holds_its_response_for_too_long_ends_the_rest()
    {
        _node.Rest.IsResting.ShouldBeTrue();

        _time.Advance(TimeSpan.FromSeconds(7));

        await TestTimeout.UntilAsync(() => !_node.Rest.IsCalm);
    }

    [Fact]
    public async Task A_peer_that_freezes_at_rest_is_offline_within_15_seconds()
    {
        _isFrozen = true;

        _time.Advance(TimeSpan.FromSeconds(7));
        await TestTimeout.UntilAsync(() => _hasIgnoredPoll);

        // These are the ticks of the other eight seconds. The clock stands still, so the link's own timer adds none.
        for (var tick = 0; tick < 4 * 8; tick++)
        {
            _ = _node.Links[0].TickAsync();
        }

        _node.Links[0].IsOnline.ShouldBeFalse();
    }

    private Task ServeAsync(HttpContext context)
    {
        if (_isFrozen)
        {
            _hasIgnoredPoll = true;
            return Task.Delay(Timeout.InfiniteTimeSpan, context.RequestAborted);
        }

        var serving = new DiskEndpoints(_peer).HandleAsync(context);
        if (context.Request.Query.ContainsKey(DiskProtocol.Hold) && !serving.IsCompleted)
        {
            _isHeld = true;
        }

        return serving;
    }

    private async Task<(ClusterDisks Disks, PeerServer Server)> StartAsync(string id, TimeProvider time)
    {
        var self = new ClusterPeer(id, "127.0.0.1", TestPorts.Allocate());
        var settings = new ClusterSettings
        {
            Self = self,
            Others = [],
            BindHost = "127.0.0.1",
            Directory = "unused",
            Secret = Secret,
        };
        var server = await PeerServer.StartAsync(settings, _certificates, static () => false, Token);
        var disks = new ClusterDisks(self, new MemoryDiskSet(), server, _certificates, time, NullLogger.Instance)
        {
            Jobs = new JobRunner(time),
        };
        await disks.StartAsync(Token);
        disks.Rest.Enable();
        return (disks, server);
    }
}
