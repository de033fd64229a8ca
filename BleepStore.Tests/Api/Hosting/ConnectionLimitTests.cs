using System.Net;
using System.Text;
using BleepStore.Admin.Routes;
using BleepStore.Api.Hosting;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>The connection limit closes idle connections to make room, and rejects new ones only if all are busy.</summary>
public sealed class ConnectionLimitTests
{
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Busy_connections_are_limited_across_endpoints_and_the_overflow()
    {
        var shared = new ConnectionLimit(2);
        var reserved = new ConnectionLimit(1, shared);
        FakeConnection[] open =
        [
            Open(shared, isBusy: true),
            Open(reserved, isBusy: true),
            Open(reserved, isBusy: true),
        ];
        open.ShouldAllBe(connection => connection.IsAdmitted);
        Open(shared, isBusy: true).IsAdmitted.ShouldBeFalse();
        Open(reserved, isBusy: true).IsAdmitted.ShouldBeFalse();
        open.ShouldAllBe(connection => !connection.IsClosing);

        _end.SetResult();
        await Task.WhenAll(open.Select(connection => connection.Served));
        Open(shared, isBusy: true).IsAdmitted.ShouldBeTrue();
    }

    [Fact]
    public async Task A_multiplexed_connection_counts_as_all_of_its_requests()
    {
        var limit = new ConnectionLimit(100, maxRequests: 5);
        var busy = Open(limit, isBusy: true);
        FakeConnection[] idle = [Open(limit, isBusy: false), Open(limit, isBusy: false)];
        var shared = Open(limit, isBusy: true);

        ConnectionLimit.TryMultiplex(shared, requests: 4).ShouldBeTrue();
        idle.ShouldAllBe(connection => connection.IsClosing);
        Open(limit, isBusy: true).IsAdmitted.ShouldBeFalse();
        ConnectionLimit.TryMultiplex(busy, requests: 4).ShouldBeFalse();

        _end.SetResult();
        await Task.WhenAll(idle.Concat([busy, shared]).Select(connection => connection.Served));
        ConnectionLimit.TryMultiplex(Open(limit, isBusy: true), requests: 6).ShouldBeFalse();
        ConnectionLimit.TryMultiplex(Open(limit, isBusy: true), requests: 5).ShouldBeTrue();
    }

    [Fact]
    public async Task With_TLS_only_the_admin_port_and_a_crowded_S3_port_prefer_HTTP_2()
    {
        using var files = new ServerHostTests.CertificateDirectory();
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.tls.cert", files.CertificatePath)
                .Set("server.tls.key", files.KeyPath)
                .Set("limits.max_connections", "2")
        );
        using var first = CreateClient();
        using var second = CreateClient();

        (await NegotiateAsync(first, server.AdminEndpoint!)).ShouldBe(HttpVersion.Version20);
        (await NegotiateAsync(first, server.Endpoint)).ShouldBe(HttpVersion.Version11);
        (await NegotiateAsync(second, server.Endpoint)).ShouldBe(HttpVersion.Version20);

        HttpClient CreateClient()
        {
            var handler = new SocketsHttpHandler { UseProxy = false };
            handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                certificate?.GetCertHashString() == files.Thumbprint;
            return new HttpClient(handler) { DefaultRequestVersion = HttpVersion.Version20 };
        }

        static async Task<Version> NegotiateAsync(HttpClient client, Uri endpoint)
        {
            using var response = await client.GetAsync(endpoint, Token);
            return response.Version;
        }
    }

    [Fact]
    public void Replaced_connections_close_gracefully_unless_too_many_linger()
    {
        var limit = new ConnectionLimit(2);
        var busy = Open(limit, isBusy: true);
        FakeConnection[] idle =
        [
            .. Enumerable.Range(0, ConnectionLimit.MaxClosing + 2).Select(_ => Open(limit, isBusy: false)),
        ];

        idle.ShouldAllBe(connection => connection.IsAdmitted);
        idle.Where(connection => !connection.IsClosing).ShouldBe([idle[^1]]);
        idle.Where(connection => connection.IsAborted).ShouldBe([idle[0]]);
        busy.IsClosing.ShouldBeFalse();
    }

    [Fact]
    public void A_flood_of_silent_connections_does_not_displace_a_client_between_requests()
    {
        var limit = new ConnectionLimit(4);
        var client = Open(limit, isBusy: true);
        client.Features.Get<ListenerFeature>()!.EndRequest();
        Enumerable
            .Range(0, 20)
            .Select(_ => Open(limit, isBusy: false))
            .ToArray()
            .Count(connection => connection.IsClosing)
            .ShouldBe(17);
        client.IsClosing.ShouldBeFalse();
    }

    [Theory]
    [InlineData("", "true")]
    [InlineData("GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "false")]
    [InlineData("GET /healthz HTTP/1.1\r\nHo", "false")]
    public async Task Idle_connections_lock_out_neither_the_admin_API_nor_health_probes(string sent, string hasConsole)
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("limits.max_connections", "2").Set("console.enabled", hasConsole)
        );
        var held = new List<RawConnection>();
        try
        {
            for (var i = 0; i < 2 * (DescriptorLimit.AdminConnections + 8); i++)
            {
                held.Add(await RawConnection.OpenAsync(i % 2 == 0 ? server.Endpoint : server.AdminEndpoint!, Token));
                await held[^1].WriteAsync(Encoding.ASCII.GetBytes(sent), Token);
            }

            // A probe is rejected while the held connections are still being answered, so allow for retries.
            await TestTimeout.UntilAsync(async () =>
                await FindStatusAsync(server.CreateHttpClient(), "/healthz") == HttpStatusCode.OK
            );
            await TestTimeout.UntilAsync(async () =>
                await FindStatusAsync(server.CreateAdminClient(), "/admin/scrub") == HttpStatusCode.Unauthorized
            );
            (
                await Task.WhenAny(held.Select(connection => connection.ReadToEndAsync(Token)))
                    .WaitAsync(TestTimeout.Limit, Token)
            ).IsCanceled.ShouldBeFalse();
        }
        finally
        {
            held.ForEach(connection => connection.Dispose());
        }
    }

    [Fact]
    public void A_connection_cannot_exceed_its_budget_of_concurrent_requests()
    {
        var kestrel = new KestrelServerOptions();
        S3Kestrel.Configure(kestrel);
        kestrel.Limits.Http2.MaxStreamsPerConnection.ShouldBe(DescriptorLimit.StreamsPerConnection);
    }

    private static async Task<HttpStatusCode?> FindStatusAsync(HttpClient client, string path)
    {
        try
        {
            using var response = await client.GetAsync(new Uri(path, UriKind.Relative), Token);
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private FakeConnection Open(ConnectionLimit limit, bool isBusy)
    {
        var (connection, listener) = (new FakeConnection(), new ListenerFeature(ListenerKind.S3, isFromProxy: false));
        connection.Features.Set(listener);
        connection.Features.Set<IConnectionLifetimeNotificationFeature>(connection);
        connection.Served = limit.Enforce(async _ =>
        {
            connection.IsAdmitted = true;
            if (isBusy)
                listener.BeginRequest();

            await _end.Task.WaitAsync(Token);
        })(connection);
        return connection;
    }

    private sealed class FakeConnection : DefaultConnectionContext, IConnectionLifetimeNotificationFeature
    {
        public Task Served { get; set; } = Task.CompletedTask;

        public bool IsAdmitted { get; set; }

        public bool IsClosing { get; private set; }

        public bool IsAborted { get; private set; }

        public CancellationToken ConnectionClosedRequested { get; set; }

        public void RequestClose() => IsClosing = true;

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
