using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Storage.Pool;

namespace BleepStore.Cluster.Disks;

/// <summary>
/// Replaces a resting node's polls with requests that the peer holds back while it is calm. A peer that wakes or exits therefore ends the
/// rest at once. TCP keep-alives notice a vanished host without waking either process.
/// </summary>
internal sealed class PeerWatch : IDisposable
{
    // A frozen leader must be noticed soon enough for its resting lease to expire within 20 seconds of the freeze.
    private static readonly TimeSpan ShortestHold = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ResponseMargin = TimeSpan.FromSeconds(2);

    private readonly HttpClient _http;
    private readonly TimeProvider _time;

    [SuppressMessage("Reliability", "CA2000", Justification = "The client disposes it.")]
    public PeerWatch(ClusterPeer peer, ClusterCertificates certificates, TimeProvider time)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = certificates.ClientOptions,
            ActivityHeadersPropagator = null,
            ConnectCallback = (context, token) => PeerSockets.ConnectWithKeepAliveAsync(context.DnsEndPoint, token),
        };
        _http = new HttpClient(handler) { BaseAddress = peer.Blobs, Timeout = Timeout.InfiniteTimeSpan };
        _time = time;
    }

    /// <summary>Returns the peer's report once the peer has woken or the hold has passed. Returns null after a failure or cancellation.</summary>
    /// <param name="round">The time between two polls in a small cluster. A large one must not watch more often than it polls.</param>
    /// <param name="nodes">The number of members.</param>
    public async Task<NodeDisks?> FindReportAsync(TimeSpan round, int nodes, CancellationToken cancellationToken)
    {
        var pollInterval = round * PollingScale.StretchOf(nodes);
        var hold = pollInterval > ShortestHold ? pollInterval : ShortestHold;
        var path = string.Create(
            CultureInfo.InvariantCulture,
            $"{DiskProtocol.Root}?{DiskProtocol.Hold}={(long)hold.TotalMilliseconds}"
        );
        using var limit = new CancellationTokenSource(hold + ResponseMargin, _time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            return await _http.GetFromJsonAsync(path, DiskReportJson.Default.NodeDisks, end.Token);
        }
        catch (Exception e)
            when (e is HttpRequestException or IOException or JsonException or OperationCanceledException)
        {
            return null;
        }
    }

    public void Dispose() => _http.Dispose();
}
