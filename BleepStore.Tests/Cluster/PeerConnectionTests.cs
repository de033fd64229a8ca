using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Cluster;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Connects to a peer server.</summary>
public sealed class PeerConnectionTests : IAsyncLifetime
{
    private static readonly string Secret = new('s', 32);

    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        Secret,
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );
    private readonly ClusterPeer _peer = new("a", "127.0.0.1", TestPorts.Allocate());
    private PeerServer _server = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var settings = new ClusterSettings
        {
            Self = _peer,
            Others = [],
            BindHost = "127.0.0.1",
            Directory = "",
            Secret = Secret,
        };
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
    public void A_handshake_does_not_search_the_CAs_of_the_system()
    {
        var options = _certificates.ClientOptions;

        options.ClientCertificateContext!.TargetCertificate.ShouldBe(_certificates.Own);
        options.CertificateChainPolicy!.TrustMode.ShouldBe(X509ChainTrustMode.CustomRootTrust);
        options.CertificateChainPolicy.CustomTrustStore.Single().Subject.ShouldBe(_certificates.Own.Issuer);
    }

    // A client resumes TLS sessions only with a host name.
    [Fact]
    public async Task Only_members_connect_by_name_after_a_member_has_connected()
    {
        using var stranger = ClusterCertificates.Create(
            new string('x', 32),
            "localhost",
            TimeProvider.System.GetUtcNow()
        );
        var (trusting, distrusting) = (_certificates.ClientOptions, stranger.ClientOptions);
        (trusting.ClientCertificateContext, distrusting.ClientCertificateContext) = (
            distrusting.ClientCertificateContext,
            trusting.ClientCertificateContext
        );

        for (var round = 0; round < 3; round++)
        {
            (await GetStateAsync(_certificates.ClientOptions)).ShouldBe("member");
            await Should.ThrowAsync<HttpRequestException>(() => GetStateAsync(trusting));
            await Should.ThrowAsync<HttpRequestException>(() => GetStateAsync(distrusting));
        }

        async Task<string> GetStateAsync(SslClientAuthenticationOptions options)
        {
            using var client = new HttpClient(new SocketsHttpHandler { SslOptions = options, UseProxy = false });
            return await client.GetStringAsync(
                new UriBuilder(new Uri(_peer.Blobs, PeerProtocol.State)) { Host = "localhost" }.Uri,
                Token
            );
        }
    }
}
