using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Cluster.Members;

namespace BleepStore.Cluster.Peers;

/// <summary>A client for another node's peer API. After a failure, requests fail fast for a short cooldown.</summary>
internal sealed class PeerClient : IDisposable
{
    private static readonly TimeSpan FailureCooldown = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(20);

    private readonly HttpClient _http;
    private readonly TimeProvider _time;
    private readonly TimeSpan _timeout;
    private long _failedAt;

    /// <summary>Creates the client. The connection opens on first use.</summary>
    /// <param name="timeout">The response timeout, or null for the default.</param>
    /// <param name="connect">
    /// One of <see cref="PeerSockets"/>, for a client that polls. The TLS handshake may then take as long as a response, because
    /// abandoning and repeating it would only add to a busy node's load.
    /// </param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The client disposes it.")]
    public PeerClient(
        ClusterPeer peer,
        ClusterCertificates certificates,
        TimeProvider time,
        TimeSpan? timeout = null,
        PeerConnector? connect = null
    )
    {
        Peer = peer;
        _time = time;
        _timeout = timeout ?? ResponseTimeout;
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = connect is null ? null : (context, token) => connect(context.DnsEndPoint, token),
            ConnectTimeout = connect is null ? ConnectTimeout : ResponseTimeout,
            SslOptions = certificates.ClientOptions,
        };
        _http = new HttpClient(handler) { BaseAddress = peer.Blobs, Timeout = Timeout.InfiniteTimeSpan };
    }

    public ClusterPeer Peer { get; }

    /// <summary>Returns false if the peer has no online disk, is still starting, or does not respond.</summary>
    public async Task<bool> HasOnlineDiskAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, DiskProtocol.Root);
            using var response = await SendAsync(request, cancellationToken);
            response.EnsureSuccessStatusCode();
            await using var content = await ReadAsync(response, cancellationToken);
            return await JsonSerializer.DeserializeAsync(content, DiskReportJson.Default.NodeDisks, cancellationToken)
                    is { } report
                && report.Disks.Any(disk => disk.Status.IsOnline);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException)
        {
            return false;
        }
    }

    /// <summary>Returns null if the peer does not respond, or is not a node of a database cluster.</summary>
    /// <param name="from">The ID of the calling node.</param>
    public async Task<DatabaseReport?> FindDatabaseAsync(string from, CancellationToken cancellationToken)
    {
        try
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Get,
                $"{PeerProtocol.Database}?from={Uri.EscapeDataString(from)}"
            );
            using var response = await SendAsync(request, cancellationToken);
            response.EnsureSuccessStatusCode();
            await using var content = await ReadAsync(response, cancellationToken);
            return await JsonSerializer.DeserializeAsync(
                content,
                DatabaseReportJson.Default.DatabaseReport,
                cancellationToken
            );
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException)
        {
            return null;
        }
    }

    public async Task<ClusterNodeHealth?> GetHealthAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerProtocol.Health);
        using var response = await SendAsync(request, cancellationToken, ignoreCooldown: true);
        response.EnsureSuccessStatusCode();
        await using var content = await ReadAsync(response, cancellationToken);
        return await JsonSerializer.DeserializeAsync(content, HealthJson.Default.ClusterNodeHealth, cancellationToken);
    }

    /// <summary>Returns the result of the peer's restart check as JSON, or null if the peer offers none.</summary>
    public async Task<string?> RunRestartCheckAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerProtocol.RestartCheck);
        using var response = await SendAsync(request, cancellationToken);
        if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            return null;
        }

        response.EnsureSuccessStatusCode();
        using var body = new StreamReader(await ReadAsync(response, cancellationToken));
        return await body.ReadToEndAsync(cancellationToken);
    }

    /// <summary>Waits until the peer's clients have moved to other nodes. A peer that is starting responds at once.</summary>
    public async Task AwaitDepartureAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, PeerProtocol.Departure);
        using var response = await SendAsync(request, cancellationToken);
    }

    /// <summary>Requests a stream of the peer's finished requests. The caller must check the status and limit the time of each read.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<HttpResponseMessage> OpenTraceAsync(string filter, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            $"{PeerProtocol.Trace}?filter={Uri.EscapeDataString(filter)}"
        );
        return await SendAsync(request, cancellationToken);
    }

    /// <summary>Sends a request to <see cref="PeerProtocol.Scrub"/>, and returns the response whatever its status.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<(HttpStatusCode Status, string Body)> SendScrubAsync(
        HttpMethod method,
        string query,
        CancellationToken cancellationToken
    )
    {
        using var request = new HttpRequestMessage(method, PeerProtocol.Scrub + query);
        using var response = await SendAsync(request, cancellationToken);
        using var body = new StreamReader(await ReadAsync(response, cancellationToken));
        return (response.StatusCode, await body.ReadToEndAsync(cancellationToken));
    }

    /// <summary>Opens a metadata snapshot stream. Returns null if the peer's metadata has no commit after the given log position.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<Stream?> OpenRowsAsync(long position, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            string.Create(CultureInfo.InvariantCulture, $"{PeerProtocol.Rows}?after={position}")
        );
        var response = await SendAsync(request, cancellationToken, ignoreCooldown: true);
        if (response.StatusCode == HttpStatusCode.NotFound)
        {
            response.Dispose();
            return null;
        }

        response.EnsureSuccessStatusCode();
        return await ReadAsync(response, cancellationToken);
    }

    /// <summary>Returns the status of the peer's metadata replica.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<ReplicaStatus> GetReplicaStatusAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Head, PeerProtocol.Rows);
        using var response = await SendAsync(request, cancellationToken);
        return new ReplicaStatus(
            ReadInt64Header(response, PeerProtocol.PositionHeader),
            ReadInt64Header(response, PeerProtocol.BytesHeader)
        );
    }

    /// <summary>
    /// Sends a greeting, which describes this node's store ID and cluster state. Returns the peer's reply, or an empty string if the peer
    /// has none yet.
    /// </summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<string> GreetAsync(string greeting, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerProtocol.State)
        {
            Headers = { { PeerProtocol.GreetingHeader, greeting } },
        };
        using var response = await SendAsync(request, cancellationToken, ignoreCooldown: true);
        return response.Headers.TryGetValues(PeerProtocol.GreetingHeader, out var values) ? values.First() : "";
    }

    /// <summary>Returns the peer's time, which can be up to two seconds old.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<DateTimeOffset?> GetTimeAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerProtocol.State);
        using var response = await SendAsync(request, cancellationToken, ignoreCooldown: true);
        return response.Headers.Date;
    }

    /// <summary>Returns the peer's identity and whether it has ever belonged to a cluster.</summary>
    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<NodeState> GetStateAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerProtocol.State);
        using var response = await SendAsync(request, cancellationToken);
        response.EnsureSuccessStatusCode();
        var identity = response.Headers.TryGetValues(PeerProtocol.NodeHeader, out var values) ? values.First() : "";
        var peer = PeerProtocol.ReadPeer(identity)
            ?? throw new HttpRequestException("The peer did not identify itself.");
        try
        {
            using var body = new StreamReader(await ReadAsync(response, cancellationToken));
            return new NodeState(peer, await body.ReadToEndAsync(cancellationToken) == PeerProtocol.IsNew);
        }
        catch (IOException e)
        {
            throw new HttpRequestException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static long ReadInt64Header(HttpResponseMessage response, string header) =>
        response.Headers.TryGetValues(header, out var values)
            ? long.Parse(values.First(), CultureInfo.InvariantCulture)
            : 0;

    private async Task<PeerStream> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken) =>
        new(await response.Content.ReadAsStreamAsync(cancellationToken), Peer.Id, _timeout);

    private async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken,
        bool ignoreCooldown = false
    )
    {
        if (
            !ignoreCooldown
            && Interlocked.Read(ref _failedAt) is var failed and not 0
            && _time.GetElapsedTime(failed) < FailureCooldown
        )
        {
            throw new HttpRequestException($"Node {Peer.Id} failed to respond to a recent request.");
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(_timeout);
        try
        {
            var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            Interlocked.Exchange(ref _failedAt, 0);
            return response;
        }
        catch (Exception e)
            when (e is HttpRequestException or IOException
                || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
            )
        {
            Interlocked.Exchange(ref _failedAt, _time.GetTimestamp());
            throw e as HttpRequestException ?? new HttpRequestException($"Node {Peer.Id} is not responding.", e);
        }
    }
}
