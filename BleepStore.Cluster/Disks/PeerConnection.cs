using System.Diagnostics.CodeAnalysis;
using BleepStore.Cluster.Members;

namespace BleepStore.Cluster.Disks;

/// <summary>The pooled connections to a peer during one period in which it is online. Disposing them fails all requests in flight.</summary>
internal sealed class PeerConnection : IDisposable
{
    [SuppressMessage("Usage", "CA2213", Justification = "Requests may link to its token at any time, and it has no timer.")]
    private readonly CancellationTokenSource _closed = new();

    [SuppressMessage("Reliability", "CA2000", Justification = "The invoker disposes it.")]
    public PeerConnection(ClusterCertificates certificates)
        => Http = new HttpMessageInvoker(new SocketsHttpHandler
        {
            SslOptions = certificates.ClientOptions,
            ConnectTimeout = TimeSpan.FromSeconds(10),
            AllowAutoRedirect = false,
            UseCookies = false,

            // A TLS handshake costs as much as sending megabytes. This idle timeout is shorter than the peer server's keep-alive timeout.
            PooledConnectionIdleTimeout = TimeSpan.FromMinutes(5),
        });

    public HttpMessageInvoker Http { get; }

    public CancellationToken Closed => _closed.Token;

    public void Dispose()
    {
        _closed.Cancel();
        Http.Dispose();
    }
}
