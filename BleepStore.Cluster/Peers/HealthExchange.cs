using System.Net;
using System.Text.Json.Serialization;
using BleepStore.Cluster.Members;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Cluster.Peers;

/// <summary>Serves this node's health report to its peers and collects theirs.</summary>
internal sealed class HealthExchange(
    ClusterPeer self,
    PeerServer server,
    ClusterCertificates certificates,
    TimeProvider time
) : IDisposable
{
    // A node without a quorum responds only after its own health checks time out, so this timeout must be longer than theirs.
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan DepartureTimeout = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, PeerClient> _clients = [];
    private volatile Func<CancellationToken, Task<ClusterNodeHealth>>? _report;

    /// <summary>Sets the source of this node's report.</summary>
    public void Publish(Func<CancellationToken, Task<ClusterNodeHealth>> report)
    {
        _report = report;
        server.MapHealth(async context =>
            await context.Response.WriteAsJsonAsync(
                await report(context.RequestAborted),
                HealthJson.Default.ClusterNodeHealth,
                cancellationToken: context.RequestAborted
            )
        );
    }

    /// <summary>Returns a node's report, or null if the node does not provide one in time.</summary>
    public async Task<ClusterNodeHealth?> FindAsync(ClusterPeer node, CancellationToken cancellationToken)
    {
        if (node.Addr == self.Addr)
        {
            return _report is { } report ? await report(cancellationToken) : null;
        }

        try
        {
            return await GetClient(node).GetHealthAsync(cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or System.Text.Json.JsonException)
        {
            return null;
        }
    }

    /// <summary>Lets peers run this node's restart check, which returns JSON.</summary>
    public void PublishRestartCheck(Func<CancellationToken, Task<string>> check) =>
        server.MapRestartCheck(async context =>
            await context.Response.WriteAsync(await check(context.RequestAborted), context.RequestAborted)
        );

    /// <inheritdoc cref="PeerClient.RunRestartCheckAsync"/>
    public async Task<string?> RunRestartCheckAsync(
        ClusterPeer node,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var client = new PeerClient(node, certificates, time, timeout);
        return await client.RunRestartCheckAsync(cancellationToken);
    }

    /// <summary>Lets a peer that removes this node wait until its clients have left.</summary>
    public void PublishDeparture(Func<CancellationToken, Task> depart) =>
        server.MapDeparture(context => depart(context.RequestAborted));

    /// <summary>Asks a node that is about to be removed to send its clients elsewhere, and waits for that.</summary>
    public async Task AwaitDepartureAsync(ClusterPeer node, CancellationToken cancellationToken)
    {
        // A node that is busy with its clients needs the drain most, so it gets time for the TLS handshake.
        using var client = new PeerClient(node, certificates, time, DepartureTimeout, PeerSockets.ConnectAsync);
        try
        {
            await client.AwaitDepartureAsync(cancellationToken);
        }
        catch (HttpRequestException)
        {
            // A node that does not respond must still be removable.
        }
    }

    /// <summary>Lets peers watch this node's requests. The handler receives the argument of <see cref="PeerClient.OpenTraceAsync"/>.</summary>
    public void PublishTrace(Func<HttpContext, string, Task> handler) =>
        server.MapTrace(context => handler(context, context.Request.Query["filter"].ToString()));

    /// <summary>Lets peers control this node's scrub with <see cref="PeerClient.SendScrubAsync"/>.</summary>
    public void PublishScrub(RequestDelegate handler) => server.MapScrub(handler);

    /// <inheritdoc cref="PeerClient.SendScrubAsync"/>
    public async Task<(HttpStatusCode Status, string Body)> SendScrubAsync(
        ClusterPeer node,
        HttpMethod method,
        string query,
        CancellationToken cancellationToken
    )
    {
        // One failed poll leaves the node unchecked, so a node that is busy with its scrub gets time for the TLS handshake.
        using var client = new PeerClient(node, certificates, time, connect: PeerSockets.ConnectAsync);
        return await client.SendScrubAsync(method, query, cancellationToken);
    }

    /// <summary>Creates a client with a connection of its own, which the caller must dispose.</summary>
    public PeerClient Connect(ClusterPeer node) => new(node, certificates, time);

    public void Dispose()
    {
        lock (_lock)
        {
            foreach (var client in _clients.Values)
            {
                client.Dispose();
            }
        }
    }

    private PeerClient GetClient(ClusterPeer node)
    {
        lock (_lock)
        {
            return _clients.TryGetValue(node.Addr, out var client)
                ? client
                : _clients[node.Addr] = new PeerClient(
                    node,
                    certificates,
                    time,
                    ResponseTimeout,
                    PeerSockets.ConnectAsync
                );
        }
    }
}

/// <summary>The wire format of a health report.</summary>
[JsonSerializable(typeof(ClusterNodeHealth))]
internal sealed partial class HealthJson : JsonSerializerContext;
