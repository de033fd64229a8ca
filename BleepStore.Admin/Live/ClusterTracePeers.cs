using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using BleepStore.Cluster;
using BleepStore.S3.Pipeline.Live;

namespace BleepStore.Admin.Live;

/// <summary>Watches the other nodes of a cluster through their peer ports.</summary>
internal sealed class ClusterTracePeers(ClusterNode node) : ITracePeers
{
    public async Task<TracePeer[]> ListAsync(CancellationToken cancellationToken) =>
        [
            .. (await node.ListPeersAsync(cancellationToken)).Select(peer => new TracePeer(peer.Id, (filter, token) =>
                WatchAsync(peer, filter, token)
            )),
        ];

    private async IAsyncEnumerable<TraceLine[]> WatchAsync(
        ClusterPeer peer,
        TraceFilter filter,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var client = node.Health.Connect(peer);
        using var response = await client.OpenTraceAsync(
            JsonSerializer.Serialize(filter, TraceJson.Default.TraceFilter),
            cancellationToken
        );
        if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            throw new IOException("It responded with status 503. It may be starting.");
        }

        if (!response.IsSuccessStatusCode)
        {
            throw new IOException(TraceFeed.Describe(response.StatusCode));
        }

        await foreach (
            var batch in new TraceFrames(key: null).ReadAsync(
                await response.Content.ReadAsStreamAsync(cancellationToken),
                cancellationToken
            )
        )
        {
            yield return batch;
        }
    }
}

/// <summary>Lets the other nodes of a cluster watch this node.</summary>
internal sealed class ClusterTraceEndpoint(ClusterNode node, TraceFeed feed) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        node.Health.PublishTrace(
            (context, filter) =>
                feed.WriteAsync(context, JsonSerializer.Deserialize(filter, TraceJson.Default.TraceFilter)!, key: null)
        );
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
