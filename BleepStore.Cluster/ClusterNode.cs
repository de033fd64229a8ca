using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Etcd;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Planning;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster;

/// <summary>The local cluster node. Shares the local disks with the members that its <see cref="ICoordinator"/> lists, and reports their status.</summary>
internal sealed class ClusterNode : IAsyncDisposable
{
    private static readonly TimeSpan MembershipPollInterval = TimeSpan.FromSeconds(2);

    // How long a node with an empty disk waits for a peer with working storage, which shows that its data can be rebuilt.
    private static readonly TimeSpan PeerStorageTimeout = TimeSpan.FromSeconds(30);

    private readonly ClusterSettings _settings;
    private readonly ClusterCertificates _certificates;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly PeerServer _server;
    private readonly ICoordinator _coordinator;
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Task _membershipLoop;
    private readonly RestState _rest;
    private volatile ClusterDisks? _disks;
    private bool _hasReadMembers;

    private ClusterNode(
        ClusterSettings settings,
        ClusterCertificates certificates,
        PeerServer server,
        ICoordinator coordinator,
        TimeProvider time,
        ILoggerFactory loggers
    )
    {
        _settings = settings;
        _certificates = certificates;
        _server = server;
        _coordinator = coordinator;
        _loggers = loggers;
        _logger = loggers.CreateLogger<ClusterNode>();
        Health = new HealthExchange(settings.Self, server, certificates, time);
        Database?.ListOfflinePeers = () => _disks?.OfflinePeers ?? [];
        var jobs = settings.Jobs ?? new JobRunner(time);
        _rest = jobs.Rest;
        var polling = Job.Every("cluster_membership", MembershipPollInterval, PollMembershipAsync) with
        {
            InitialDelay = MembershipPollInterval,
            MayRest = true,
        };
        _membershipLoop = jobs.RunAsync(polling, _shutdown.Token);
    }

    public string Id => _settings.Self.Id;

    internal ReadConfirmation ReadConfirmation => _settings.ReadConfirmation;

    public HealthExchange Health { get; }

    /// <summary>When the certificate that this node presents to its peers expires. A restart issues a new one.</summary>
    public DateTimeOffset CertificateExpiresAt => new(_certificates.Own.NotAfter.ToUniversalTime());

    /// <summary>Null if the nodes share a database.</summary>
    public RaftCoordinator? Raft => _coordinator as RaftCoordinator;

    /// <summary>Null in a Raft cluster.</summary>
    public DatabaseCoordinator? Database => _coordinator as DatabaseCoordinator;

    /// <summary>The pool of all nodes' disks. Null until the storage is open, and always null with a cloud storage backend.</summary>
    public PoolObjectStorage? Pool
    {
        get => Replicas?.Pool;
        set => Replicas = value is null ? null : new NodeReplicas(_disks!, value);
    }

    /// <summary>This node's part of the <see cref="Pool"/>, or null if there is no pool.</summary>
    public NodeReplicas? Replicas { get; private set; }

    /// <inheritdoc cref="ICoordinator.CanRejoin"/>
    public bool CanRejoin => _coordinator.CanRejoin;

    private MemberChanges Changes => new(_settings.Self, _coordinator, Pool, Health);

    /// <summary>Starts the node. It joins a Raft cluster now, and a database cluster once the metadata is open.</summary>
    /// <param name="hasBlobs">True if the node's storage directories already belong to a store.</param>
    /// <param name="isConverting">True if a standalone store on this node is being converted to a cluster.</param>
    /// <param name="loggers">Disposed with the node.</param>
    /// <param name="fatal">Called if the node must stop: it was removed from the cluster, or it holds a different store.</param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The node disposes them.")]
    public static async Task<ClusterNode> StartAsync(
        ClusterSettings settings,
        bool hasBlobs,
        bool isConverting,
        TimeProvider time,
        ILoggerFactory loggers,
        Action<string> fatal,
        CancellationToken cancellationToken
    )
    {
        var certificates = ClusterCertificates.Create(settings.Secret, settings.Self.Host, time.GetUtcNow());
        var logger = loggers.CreateLogger<ClusterNode>();
        if (!settings.UsesDatabase)
        {
            RaftCoordinator.RequireStartable(settings);
        }

        var server = await PeerServer.StartAsync(settings, certificates, IsNew, cancellationToken);
        try
        {
            ICoordinator coordinator = settings.UsesDatabase
                ? new DatabaseCoordinator(settings, hasBlobs, server, certificates, time, logger, fatal)
                : await RaftCoordinator.StartAsync(
                    settings,
                    hasBlobs,
                    isConverting,
                    server,
                    certificates,
                    time,
                    logger,
                    fatal,
                    cancellationToken
                );
            return new ClusterNode(settings, certificates, server, coordinator, time, loggers);
        }
        catch
        {
            await server.DisposeAsync();
            loggers.Dispose();
            throw;
        }

        bool IsNew() =>
            settings.UsesDatabase ? !File.Exists(MemberFile.PathOf(settings)) : RaftCoordinator.MayBootstrap(settings);
    }

    /// <summary>
    /// Derives a root key from the cluster secret, for use when none is configured. The root key encrypts stored secrets and data keys.
    /// Returns 64 hex digits.
    /// </summary>
    public static string DeriveRootKey(string secret) =>
        Convert.ToHexStringLower(
            HKDF.DeriveKey(
                HashAlgorithmName.SHA256,
                Encoding.UTF8.GetBytes(secret),
                32,
                salt: [],
                info: "bleepstore root key"u8.ToArray()
            )
        );

    /// <summary>Waits until a peer has an online disk from which this node can refill an empty disk. Returns false on timeout.</summary>
    public async Task<bool> WaitForPeerStorageAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (time.GetElapsedTime(started) < PeerStorageTimeout && _coordinator.KnownPeers is { IsEmpty: false } peers)
        {
            foreach (var peer in peers)
            {
                using var client = new PeerClient(peer, _certificates, time);
                if (await client.HasOnlineDiskAsync(cancellationToken))
                {
                    return true;
                }
            }

            await Task.Delay(MembershipPollInterval, time, cancellationToken);
        }

        return false;
    }

    /// <summary>Returns the IDs of the members, or of the last known peers if the member list is unavailable.</summary>
    public async Task<ImmutableArray<string>> ListNodesAsync(CancellationToken cancellationToken)
    {
        var peers = (await _coordinator.FindMembersAsync(cancellationToken))?.Select(member => member.Peer)
            ?? _coordinator.KnownPeers;
        return [.. peers.Concat(_coordinator.RejoiningNodes).Select(peer => peer.Id).Where(id => id.Length > 0)];
    }

    /// <summary>Returns the other members that have started, or the last known peers if the member list is unavailable.</summary>
    public async Task<ImmutableArray<ClusterPeer>> ListPeersAsync(CancellationToken cancellationToken)
    {
        var peers = (await _coordinator.FindMembersAsync(cancellationToken))?.Select(member => member.Peer)
            ?? _coordinator.KnownPeers;
        return [.. peers.Where(peer => peer.Id.Length > 0 && peer.Id != Id)];
    }

    /// <summary>Serves the local disks to peers. Returns the disks of all nodes as a set that owns <paramref name="local"/>.</summary>
    public async Task<IDiskSet> ShareDisksAsync(IDiskSet local, TimeProvider time, CancellationToken cancellationToken)
    {
        // A Raft node that is left over from a conversion has the same store ID, but must not use these disks with its outdated metadata.
        var stopping = _shutdown.Token;
        var storeId = _settings.UsesDatabase ? _coordinator.StoreId + "@database" : _coordinator.StoreId;
        var disks = new ClusterDisks(_settings.Self, local, _server, _certificates, time, _logger)
        {
            StoreId = storeId,
            Jobs = _settings.Jobs,
            RefreshPeers = () => RefreshMembershipAsync(stopping),
        };
        try
        {
            disks.SetPeers(_coordinator.KnownPeers);
            _disks = disks;
            await RefreshMembershipAsync(cancellationToken);
            await disks.StartAsync(cancellationToken);
            return disks;
        }
        catch
        {
            await disks.DisposeAsync();
            throw;
        }
    }

    /// <summary>Queries the status of every node.</summary>
    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken) =>
        GetStatusAsync(isPoll: false, cancellationToken);

    /// <summary>Queries the status of every node.</summary>
    /// <param name="isPoll">True to use the background count of a long repair queue, which proves no node safe to stop.</param>
    public async Task<ClusterStatus> GetStatusAsync(bool isPoll, CancellationToken cancellationToken)
    {
        var pool =
            isPoll && Pool is { Census.IsQueueLong: true } counted
                ? Task.FromResult(counted.Status with { Nodes = [] })
                : Pool?.GetCurrentStatusAsync(cancellationToken);
        var members = await _coordinator.FindMembersAsync(cancellationToken)
            ??
            [
                .. _coordinator
                    .KnownPeers.Prepend(_settings.Self)
                    .Select(peer => new ClusterMember(MemberId: 0, peer, HasStarted: true)),
            ];
        var reports = Task.WhenAll(members.Select(member => Health.FindAsync(member.Peer, cancellationToken)));
        var status = await _coordinator.GetStatusAsync(members, reports, cancellationToken);
        status = status with
        {
            Nodes = [.. status.Nodes.Zip(await reports, static (node, report) => node with { Health = report })],
        };
        var outsiders = _coordinator
            .RejoiningNodes.Prepend(_settings.Self)
            .Where(node => members.All(member => member.Peer.EtcdPeer != node.EtcdPeer));
        return ClusterAssessment.Assess(
            status,
            pool is null ? null : await pool,
            [.. outsiders.Select(node => node.Id)]
        );
    }

    /// <inheritdoc cref="ICoordinator.FindLagAsync"/>
    public Task<long?> FindLagAsync(CancellationToken cancellationToken) =>
        _coordinator.FindLagAsync(cancellationToken);

    /// <inheritdoc cref="MemberChanges.AddAsync"/>
    public async Task AddAsync(string host, int port, CancellationToken cancellationToken)
    {
        await Changes.AddAsync(host, port, cancellationToken);
        await RefreshMembershipAsync(cancellationToken);
    }

    /// <inheritdoc cref="MemberChanges.RemoveAsync"/>
    public async Task<ClusterRemoval> RemoveAsync(
        string name,
        bool isForced,
        bool isReplaced,
        CancellationToken cancellationToken
    )
    {
        var removal = await Changes.RemoveAsync(name, isForced, isReplaced, cancellationToken);
        if (removal is ("removed", _))
        {
            await RefreshMembershipAsync(cancellationToken);
        }

        return removal;
    }

    /// <inheritdoc cref="MemberChanges.PlanRemovalAsync"/>
    internal Task<PoolPlan?> PlanRemovalAsync(
        string name,
        bool isForced,
        bool isReplaced,
        CancellationToken cancellationToken
    ) => Changes.PlanRemovalAsync(name, isForced, isReplaced, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _membershipLoop;
        await _server.DisposeAsync();
        await _coordinator.DisposeAsync();
        Health.Dispose();
        _certificates.Dispose();
        _shutdown.Dispose();
        _loggers.Dispose();
    }

    private async Task PollMembershipAsync(CancellationToken cancellationToken)
    {
        // Only the links to the peers' disks notice a failed peer during a rest, and a cluster with cloud storage has none.
        if (_disks is null)
        {
            _rest.Wake();
        }

        // A starting node may wait for its cluster for a long time, and logs the reason itself.
        if (await RefreshMembershipAsync(cancellationToken))
        {
            _hasReadMembers = true;
        }
        else if (_hasReadMembers)
        {
            JobState.Current?.ReportFailure("Failed to read a member list that includes this node.");
        }
    }

    private async Task<bool> RefreshMembershipAsync(CancellationToken cancellationToken)
    {
        var self = _settings.Self.EtcdPeer;

        // While this node is moving, its address is missing from the list or still belongs to another node.
        if (
            await _coordinator.FindMembersAsync(cancellationToken) is { } members
            && members.Any(member =>
                member.Peer.EtcdPeer == self && (member.Peer.Id.Length == 0 || member.Peer.Id == _settings.Self.Id)
            )
        )
        {
            // A joining node waits for greetings and for its promotion.
            if (members.Any(member => !member.HasStarted || member.IsLearner))
            {
                _rest.Wake();
            }

            _disks?.SetPeers(members.Select(member => member.Peer).Where(peer => peer.EtcdPeer != self));
            await _coordinator.FollowAsync(members, cancellationToken);
            return true;
        }

        return false;
    }
}
