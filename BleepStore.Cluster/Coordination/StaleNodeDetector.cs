using System.Collections.Concurrent;
using System.Globalization;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Coordination;

/// <summary>
/// Detects nodes that have lost data.
/// Each node greets every other member once a second, or at each tick of a rest. A greeting has the sender's store ID, cluster size and
/// <see cref="Generation"/> (a counter on its disk that keeps increasing). The receiver responds with the highest generation that it has
/// seen from the sender. If that generation is higher than the sender's current one, the sender's disk was rolled back. Greetings also tell
/// a wiped node that it belongs to a cluster.
/// </summary>
internal sealed class StaleNodeDetector(
    ClusterSettings settings,
    ClusterCertificates certificates,
    TimeProvider time,
    ILogger logger,
    Action<string> fatal
) : IAsyncDisposable
{
    private const string None = "none";
    private const string Rejoining = "rejoining";
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    // A wiped node waits this long for a former peer's greeting before it creates a new store. Every first start has this delay.
    private static readonly TimeSpan FormerClusterWait = TimeSpan.FromSeconds(2.5);

    private readonly PeerGenerations _peerGenerations = new(settings);
    private readonly Dictionary<ClusterPeer, PeerClient> _clients = [];
    private readonly ConcurrentDictionary<ClusterPeer, long> _rejoining = new();
    private readonly TaskCompletionSource<ClusterPeer> _greeted = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );
    private readonly TaskCompletionSource _checked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _shutdown = new();
    private Task _running = Task.CompletedTask;
    private bool _hasGreeted;

    public EtcdGeneration OwnGeneration { get; } = new(settings);

    /// <summary>Returns the ID of this node's store, or null if the node has no metadata.</summary>
    public Func<string?> FindStoreId { get; set; } = static () => null;

    /// <summary>
    /// The nodes that were added but have not joined. They receive greetings too, so that each can check whether it holds a different store
    /// than the cluster.
    /// </summary>
    public IReadOnlyList<ClusterPeer> ExpectedNodes { get; set; } = [];

    /// <summary>The node that most recently listed this node as a member, or null.</summary>
    public ClusterPeer? LastGreeter { get; private set; }

    /// <summary>The peers that are replacing their etcd member. For a few seconds, such a peer is missing from the member list.</summary>
    public IEnumerable<ClusterPeer> RejoiningNodes =>
        _rejoining.Where(node => time.GetElapsedTime(node.Value) < RejoinTimeout).Select(node => node.Key);

    /// <summary>
    /// Throws if this node previously stopped because its store ID differed from the cluster's. The conflict is recorded in a file, so that
    /// a restart does not clear it.
    /// </summary>
    /// <exception cref="IOException">The conflict is unresolved.</exception>
    public static void RequireNoConflict(ClusterSettings settings)
    {
        // A fence uses the same file to stop earlier releases.
        if (File.Exists(ConflictPath(settings)) && RaftFence.Find(settings) is null)
        {
            throw new IOException($"{File.ReadAllText(ConflictPath(settings))}.");
        }
    }

    public void Start() =>
        _running = (settings.Jobs ?? new JobRunner(time)).RunAsync(
            Job.Every("peer_greetings", Interval, GreetAllAsync) with
            {
                MayRest = true,
            },
            _shutdown.Token
        );

    /// <summary>
    /// Waits until the peers have had a chance to report a rollback of this node, and returns true if a peer reported one.
    /// </summary>
    public async ValueTask<bool> IsRolledBackAsync(CancellationToken cancellationToken)
    {
        await _checked.Task.WaitAsync(cancellationToken);
        return OwnGeneration.IsRolledBack;
    }

    /// <summary>
    /// Waits briefly for a greeting when this node has no data. A greeting means that a running cluster still lists the node as a member.
    /// The node then rejoins that cluster instead of creating a new store.
    /// </summary>
    public async Task WaitForFormerClusterAsync(CancellationToken cancellationToken)
    {
        try
        {
            PeerRegistry.Save(settings, [await _greeted.Task.WaitAsync(FormerClusterWait, time, cancellationToken)]);
        }
        catch (TimeoutException)
        {
            // No running cluster lists this node as a member.
        }
    }

    /// <summary>
    /// Notifies the peers that this node is about to remove its own etcd member and rejoin. Otherwise, the peers would report the cluster
    /// as healthy while this node is missing from the member list.
    /// </summary>
    public Task AnnounceRejoinAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(
            PeerRegistry
                .GetPeers(settings)
                .Select(async peer =>
                {
                    using var client = new PeerClient(peer, certificates, time, ResponseTimeout);
                    try
                    {
                        await client.GreetAsync(
                            $"{None} 0 {Rejoining} {PeerProtocol.Write(settings.Self)}",
                            cancellationToken
                        );
                    }
                    catch (HttpRequestException)
                    {
                        // The periodic greetings repeat the announcement.
                    }
                })
        );

    /// <summary>
    /// Handles a greeting from a node that lists this node as a member. Returns the highest generation that this node has seen from the
    /// sender.
    /// </summary>
    public string Answer(string greeting)
    {
        if (
            greeting.Split(' ', 4) is not [var storeId, var size, var generation, var node]
            || PeerProtocol.ReadPeer(node) is not { } sender
        )
        {
            return None;
        }

        LastGreeter = sender;
        _greeted.TrySetResult(sender);
        if (generation == Rejoining)
        {
            _rejoining[sender] = time.GetTimestamp();
        }
        else if (
            _rejoining.TryGetValue(sender, out var announcedAt)
            && time.GetElapsedTime(announcedAt) > ResponseTimeout
        )
        {
            // A normal greeting means that the sender has finished rejoining. The time check rules out a delayed greeting that was sent
            // before the sender announced its rejoin.
            _rejoining.TryRemove(sender, out _);
        }

        // If the store IDs differ, stop this node only if the sender's cluster is larger. Otherwise, a node left over from an old cluster
        // could shut down a new cluster that reuses the old addresses.
        if (
            storeId != None
            && FindStoreId() is { } ownId
            && ownId != storeId
            && int.TryParse(size, CultureInfo.InvariantCulture, out var nodes)
            && nodes > PeerRegistry.GetMembers(settings).Length + 1
        )
        {
            StopServing(
                $"Node {sender.Id} at {sender.Addr} lists this node as a member of store {storeId}, but this node holds store {ownId}. No data was deleted. "
                    + $"To rejoin, move this node's data directories aside and add {sender.Addr} to cluster.peers. "
                    + $"To keep this store instead, remove this node from that cluster and delete {ConflictPath(settings)}"
            );
        }

        return Generation.Parse(generation) is { } parsed ? _peerGenerations.Record(sender, parsed).ToString() : None;
    }

    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _running;
        foreach (var client in _clients.Values)
        {
            client.Dispose();
        }

        _shutdown.Dispose();
    }

    public static string ConflictPath(ClusterSettings settings) => Path.Join(settings.Directory, "store-conflict");

    private void StopServing(string message)
    {
        try
        {
            DurableFile.Write(ConflictPath(settings), message);
        }
        finally
        {
            fatal(message);
        }
    }

    private async Task GreetAllAsync(CancellationToken cancellationToken)
    {
        var members = PeerRegistry.GetMembers(settings);
        var generation = EtcdJoiner.HasRemovedSelf(settings) ? Rejoining : OwnGeneration.Current?.ToString() ?? None;
        var greeting = string.Create(
            CultureInfo.InvariantCulture,
            $"{FindStoreId() ?? None} {members.Length + 1} {generation} {PeerProtocol.Write(settings.Self)}"
        );
        var expected = Task.WhenAll(
            ExpectedNodes.Select(node => GreetAsync(node, greeting, isMember: false, cancellationToken))
        );
        var answered = await Task.WhenAll(
            members.Select(member => GreetAsync(member, greeting, isMember: true, cancellationToken))
        );
        await expected;

        // The rollback check is complete once any peer has responded. With only one peer, do not wait for a response: that peer may
        // be a non-voting member, in which case this node is a quorum by itself.
        if (answered.Contains(true) || members.Length < 2)
        {
            _checked.TrySetResult();
        }
        else if (!_hasGreeted)
        {
            MembershipLog.CannotJoin(
                logger,
                "No other node is reachable. Check that the other nodes are running and have the same cluster.secret."
            );
        }

        _hasGreeted = true;
    }

    private async Task<bool> GreetAsync(
        ClusterPeer member,
        string greeting,
        bool isMember,
        CancellationToken cancellationToken
    )
    {
        if (!_clients.TryGetValue(member, out var client))
        {
            _clients[member] = client = new PeerClient(member, certificates, time, ResponseTimeout);
        }

        try
        {
            var answer = await client.GreetAsync(greeting, cancellationToken);
            if (isMember)
            {
                OwnGeneration.Compare(Generation.Parse(answer));
            }

            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
