using System.Globalization;
using System.Net;
using BleepStore.Cluster;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Connects to a peer server that, like an older release, does not respond to position queries.</summary>
public sealed class PeerConnectionTests : IAsyncLifetime
{
    private static readonly string Secret = new('s', 32);

    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(Secret, "127.0.0.1", TimeProvider.System.GetUtcNow());
    private readonly ClusterPeer _peer = new("a", "127.0.0.1", TestPorts.Allocate());
    private PeerServer _server = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var settings = new ClusterSettings { Self = _peer, Others = [], BindHost = "127.0.0.1", Directory = "", Secret = Secret };
        _server = await PeerServer.StartAsync(settings, _certificates, static () => false, Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task The_connection_for_shards_bypasses_a_proxy()
    {
        await using var proxy = await HttpReceiver.StartAsync(static _ => Task.CompletedTask);
        using var handler = PeerConnection.CreateHandler(_certificates);
        handler.Proxy = new WebProxy(proxy.Urls.Single());
        using var client = new HttpClient(handler, disposeHandler: false);

        using var response = await client.GetAsync(new Uri(_peer.Blobs, PeerProtocol.State), Token);

        response.StatusCode.ShouldBe(HttpStatusCode.OK);
    }

    [Fact]
    public async Task A_node_outside_the_roster_applies_a_commit_once_a_peer_of_an_older_release_has_flushed_it()
    {
        var synced = 0L;
        _server.MapRows(context =>
        {
            context.Response.Headers[PeerProtocol.PositionHeader] = Interlocked.Increment(ref synced).ToString(CultureInfo.InvariantCulture);
            context.Response.Headers[PeerProtocol.BytesHeader] = "0";
            return Task.CompletedTask;
        });
        using var peers = new PeerReplicas(_peer with { Id = "d", Host = "127.0.0.4" }, [_peer], _certificates, TimeProvider.System);

        await peers.Positions.WaitForTurnAsync(new Roster("1 127.0.0.2:9100"u8.ToArray()), position: 2, Token).AsTask().WaitAsync(TestTimeout.Limit, Token);

        Interlocked.Read(ref synced).ShouldBeGreaterThanOrEqualTo(2);
    }
}
