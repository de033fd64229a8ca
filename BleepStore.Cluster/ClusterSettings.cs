using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Cluster.Members;
using BleepStore.Metadata.Etcd;

namespace BleepStore.Cluster;

/// <summary>The identity and address of a cluster node.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Host">The host that other nodes connect to.</param>
/// <param name="Port">The peer API port. The next two ports are etcd's peer and client ports.</param>
internal sealed record ClusterPeer(string Id, string Host, int Port)
{
    /// <summary>The offset of etcd's peer port from <see cref="Port"/>.</summary>
    internal const int EtcdPeerPort = 1;

    /// <summary>The node's failure domain, such as a rack or building, or null.</summary>
    public string? Zone { get; init; }

    /// <summary>The advertised address, as <c>host:port</c>.</summary>
    public string Addr => string.Create(CultureInfo.InvariantCulture, $"{Host}:{Port}");

    /// <summary>The base URL of the peer API, which nodes use to exchange object data and other requests.</summary>
    public Uri Blobs => UrlOf(Port);

    /// <summary>The etcd peer URL.</summary>
    public Uri EtcdPeer => UrlOf(Port + EtcdPeerPort);

    /// <summary>The etcd client URL.</summary>
    public Uri EtcdClient => UrlOf(Port + 2);

    private Uri UrlOf(int port) => new(string.Create(CultureInfo.InvariantCulture, $"https://{Host}:{port}"));
}

/// <summary>The cluster configuration of the local node.</summary>
internal sealed record ClusterSettings
{
    /// <summary>The local node.</summary>
    public required ClusterPeer Self { get; init; }

    /// <summary>The other configured nodes.</summary>
    public required ImmutableArray<ClusterPeer> Others { get; init; }

    /// <summary>DNS discovery settings, or null if <see cref="Others"/> lists the peers.</summary>
    public DnsDiscovery? Discovery { get; init; }

    /// <summary>The external etcd cluster, or null if each node runs its own etcd member.</summary>
    internal EtcdOptions? Etcd { get; init; }

    /// <summary>True if the nodes share a metadata database instead of replicating the metadata with Raft.</summary>
    internal bool UsesDatabase { get; init; }

    /// <summary>True if the configured peers include this node.</summary>
    internal bool IsListed { get; init; }

    /// <summary>Runs the node's periodic work, or null if nothing reads its status.</summary>
    internal JobRunner? Jobs { get; init; }

    /// <summary>Called before a node without data or peers creates a cluster. It throws to prevent that.</summary>
    internal Action? BeforeFoundingAlone { get; init; }

    /// <summary>Shared by the node's etcd clients, and turned on once a member's version is known to need it.</summary>
    internal ReadConfirmation ReadConfirmation { get; init; } = new();

    /// <summary>The address to listen on.</summary>
    public required string BindHost { get; init; }

    /// <summary>The directory for etcd data, certificates and the metadata replica.</summary>
    public required string Directory { get; init; }

    /// <summary>The directory of the metadata replica.</summary>
    internal string ReplicaDirectory => Path.Join(Directory, "metadata");

    /// <summary>The secret shared by all nodes.</summary>
    public required string Secret { get; init; }

    /// <summary>
    /// The previous value of <see cref="Secret"/>, or null. It is used only to decrypt what was encrypted before the secret changed.
    /// It does not authenticate nodes.
    /// </summary>
    internal string? PreviousSecret { get; init; }

    /// <summary>True to serve reads from the local replica, which may be stale, unless a request asks for strong consistency.</summary>
    public bool ReadsLocally { get; init; }

    /// <summary>
    /// The number of commits kept in the commit log, so that a node can catch up after downtime. A node that has missed more commits
    /// receives a full snapshot of the metadata.
    /// </summary>
    public int SnapshotThreshold { get; init; } = 100_000;

    /// <summary>The Raft election timeout, in milliseconds.</summary>
    public int ElectionTimeoutMs { get; init; } = 1000;

    /// <summary>The Raft heartbeat interval, in milliseconds.</summary>
    public int HeartbeatIntervalMs { get; init; } = 100;

    /// <summary>All configured nodes, ordered by ID.</summary>
    public IEnumerable<ClusterPeer> All => Others.Append(Self).OrderBy(peer => peer.Id, StringComparer.Ordinal);
}
