using System.Globalization;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// The paths, headers and text formats of the HTTP API that nodes use to exchange their state and metadata snapshots.
/// <see cref="DiskProtocol"/> covers shards.
/// </summary>
internal static class PeerProtocol
{
    /// <summary>
    /// The endpoint that returns the node's identity. The response body is <see cref="IsNew"/> if the node has never belonged to a cluster.
    /// </summary>
    public const string State = "/state";

    /// <summary>The endpoint that returns the node's <see cref="ClusterNodeHealth"/> as JSON.</summary>
    public const string Health = "/health";

    /// <summary>The endpoint that runs the node's restart check.</summary>
    public const string RestartCheck = "/restart-check";

    /// <summary>The endpoint that streams the node's finished requests that match the <c>filter</c> parameter.</summary>
    public const string Trace = "/trace";

    /// <summary>The endpoint that starts (POST), reports (GET) and stops (DELETE) the node's scrub.</summary>
    public const string Scrub = "/scrub";

    /// <summary>The endpoint (POST) that responds once the node's clients have moved to other nodes.</summary>
    public const string Departure = "/departure";

    /// <summary>The endpoint that returns a <see cref="DatabaseReport"/> for the node in the <c>from</c> parameter.</summary>
    public const string Database = "/database";

    /// <summary>The response header that carries the node's ID and address.</summary>
    public const string NodeHeader = "x-bleepstore-machine";

    /// <summary>
    /// In a <see cref="State"/> request, this header carries a greeting, which describes the sender's store ID and cluster state. In the
    /// response, it carries the receiver's reply.
    /// </summary>
    public const string GreetingHeader = "x-bleepstore-greeting";

    public const string IsNew = "new";

    /// <summary>
    /// GET streams a metadata snapshot if the node's metadata replica is newer than the log position in the <c>after</c> parameter. HEAD
    /// returns the replica status.
    /// </summary>
    public const string Rows = "/rows";

    /// <summary>The response header that carries the last commit log position that is durable in the replica.</summary>
    public const string PositionHeader = "x-bleepstore-position";

    /// <summary>The response header that carries the replica's size in bytes.</summary>
    public const string BytesHeader = "x-bleepstore-bytes";

    /// <summary>Formats a node as its ID, address and optional zone.</summary>
    public static string Write(ClusterPeer peer) =>
        peer.Zone is null ? $"{peer.Id} {peer.Addr}" : $"{peer.Id} {peer.Addr} {peer.Zone}";

    /// <summary>Parses a formatted node. Returns null if the text is invalid.</summary>
    public static ClusterPeer? ReadPeer(string text) =>
        text.Split(' ') is [var id, var address, .. var zone]
        && address.LastIndexOf(':') is var colon and > 0
        && ushort.TryParse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture, out var port)
            ? new ClusterPeer(id, address[..colon], port) { Zone = zone.FirstOrDefault() }
            : null;
}

/// <summary>The status of a node's metadata replica.</summary>
/// <param name="Synced">The last durable log position, or 0.</param>
/// <param name="Bytes">The size of the replica file.</param>
internal readonly record struct ReplicaStatus(long Synced, long Bytes);

/// <summary>A node's response to a state request.</summary>
/// <param name="Peer">The node's identity.</param>
/// <param name="IsNew">True if the node has never belonged to a cluster.</param>
internal sealed record NodeState(ClusterPeer Peer, bool IsNew);
