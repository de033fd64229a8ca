using BleepStore.Cluster;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Tests.Support.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Tests.Cluster;

public sealed class PositionLinkTests : IAsyncLifetime
{
    private static readonly string Secret = new('s', 32);

    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        Secret,
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );
    private readonly ClusterPeer _peer = new("a", "127.0.0.1", TestPorts.Allocate());
    private readonly FakeTimeProvider _time = new();
    private PeerServer _server = null!;
    private long _queries;

    public async ValueTask InitializeAsync() => await StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Every_query_gets_a_new_position_and_the_link_survives_a_restart()
    {
        using var link = new PositionLink(_peer, _certificates, _time);
        await ConnectAsync(link);
        (await link.QueryAsync()).ShouldBe(new VisiblePosition(Epoch: -7, Position: 1));
        (await link.QueryAsync()).ShouldBe(new VisiblePosition(Epoch: -7, Position: 2));

        await _server.DisposeAsync();
        (await link.QueryAsync()).ShouldBe(default);
        await StartAsync();
        await ConnectAsync(link);

        (await link.QueryAsync()).Position.ShouldBe(3);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_starting_or_a_different_node_reports_no_position(bool isStarting)
    {
        var attempts = 0;
        _server.MapPosition(context =>
        {
            Interlocked.Increment(ref attempts);
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return isStarting
                ? Task.CompletedTask
                : PositionProtocol.ServeAsync(context, _peer with { Host = "127.0.0.2" }, NextPosition);
        });
        using var link = new PositionLink(_peer, _certificates, _time);

        await TestTimeout.StepUntilAsync(async () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            (await link.QueryAsync()).ShouldBe(default);
            return Volatile.Read(ref attempts) > 1;
        });
    }

    [Fact]
    public async Task A_query_to_a_silent_peer_times_out_and_closes_the_connection()
    {
        _server.MapPosition(static async context =>
        {
            await using var stream = await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
            await stream.CopyToAsync(Stream.Null, context.RequestAborted);
        });
        using var link = new PositionLink(_peer, _certificates, _time);
        await ConnectAsync(link);

        var query = link.QueryAsync();
        link.TryPrepare().ShouldBeFalse();
        _time.Advance(TimeSpan.FromSeconds(2));

        (await query).ShouldBe(default);
        link.TryPrepare().ShouldBeFalse();
    }

    private VisiblePosition NextPosition() => new(Epoch: -7, Interlocked.Increment(ref _queries));

    private Task ConnectAsync(PositionLink link) =>
        TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return link.TryPrepare();
        });

    private async Task StartAsync()
    {
        var settings = new ClusterSettings
        {
            Self = _peer,
            Others = [],
            BindHost = "127.0.0.1",
            Directory = "",
            Secret = Secret,
        };
        _server = await PeerServer.StartAsync(
            settings,
            _certificates,
            static () => false,
            TestContext.Current.CancellationToken
        );
        _server.MapPosition(context => PositionProtocol.ServeAsync(context, _peer, NextPosition));
    }
}
