using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Shared;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Planning;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Cluster;

/// <summary>The local cluster node. Applies etcd's commit log to a local metadata replica, and shares the local disks with peers.</summary>
internal sealed class ClusterNode : IAsyncDisposable
{
    private static readonly TimeSpan MembershipPollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PeerStorageTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly ClusterSettings _settings;
    private readonly ClusterCertificates _certificates;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly PeerServer _server;
    private readonly StaleNodeDetector _detector;
    private readonly EtcdProcess? _etcd;
    private readonly IMembership _membership;
    private readonly PeerReplicas _peerReplicas;
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Task _membershipLoop;
    private volatile ClusterDisks? _disks;
    private volatile MetadataReplica? _replica;
    private volatile ReplicatedRowStore? _rows;

    private ClusterNode(
        ClusterSettings settings,
        ClusterCertificates certificates,
        PeerServer server,
        StaleNodeDetector detector,
        EtcdProcess? etcd,
        IMembership membership,
        TimeProvider time,
        ILoggerFactory loggers)
    {
        (_settings, _certificates, _server, _detector, _etcd, _membership) = (settings, certificates, server, detector, etcd, membership);
        (_loggers, _logger) = (loggers, loggers.CreateLogger<ClusterNode>());
        _peerReplicas = new PeerReplicas(settings.Self, PeerRegistry.GetPeers(settings), certificates, time);
        Health = new HealthExchange(settings.Self, server, certificates, time);
        detector.FindStoreId = () => _replica?.FindStoreId();
        detector.Start();
        _membershipLoop = PollMembershipAsync(time);
    }

    public HealthExchange Health { get; }

    /// <summary>The pool of all nodes' disks. Null until the storage is open, and always null with a cloud storage backend.</summary>
    public PoolObjectStorage? Pool { get => Replicas?.Pool; set => Replicas = value is null ? null : new NodeReplicas(_disks!, value); }

    /// <summary>This node's part of the <see cref="Pool"/>, or null if there is no pool.</summary>
    public NodeReplicas? Replicas { get; private set; }

    /// <summary>True if the configuration alone is enough to find the cluster after this node loses its disks.</summary>
    public bool CanRejoin => !_settings.Others.IsEmpty || _settings.Discovery is not null || _settings.Etcd is not null;

    /// <inheritdoc cref="MetadataReplica.ChecksumProblem"/>
    public string? ChecksumProblem => _replica?.ChecksumProblem;

    /// <summary>Null until the metadata is open.</summary>
    public ReadIndex? ReadIndex => _rows?.ReadIndex;

    private MemberChanges Changes => new(_settings.Self, _membership, _peerReplicas, Pool, _replica);

    /// <summary>Starts the node and joins the cluster.</summary>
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
        CancellationToken cancellationToken)
    {
        var certificates = ClusterCertificates.Create(settings.Secret, settings.Self.Host, time.GetUtcNow());
        var logger = loggers.CreateLogger<ClusterNode>();
        StaleNodeDetector.RequireNoConflict(settings);
        var detector = new StaleNodeDetector(settings, certificates, time, logger, fatal);
        var server = await PeerServer.StartAsync(settings, certificates, () => IsNew(settings), cancellationToken);
        server.OnGreeting = detector.Answer;
        if (settings.Discovery is { } discovery && MustFindCluster(settings))
        {
            PeerRegistry.Save(settings, await new DnsPeerFinder(discovery).FindOthersAsync(settings, certificates, time, logger, cancellationToken));
        }

        settings = settings.Discovery is null ? settings : settings with { Others = PeerRegistry.GetPeers(settings) };
        if (settings.Etcd is null)
        {
            EtcdProcess StartEtcd() => new(settings, certificates, detector, hasBlobs, time, logger, fatal);
            using (var none = new PeerReplicas(settings.Self, [], certificates, time))
            {
                none.Positions.SetMembers([settings.Self]);
                ReplicatedRowStore OpenOwnRows()
                    => OpenRows(settings with { Others = [] }, certificates, detector.OwnGeneration, none, maxCommits: null, time, logger);
                await ClusterRecovery.DiscardEtcdAsync(settings, StartEtcd, OpenOwnRows, time, cancellationToken);
            }

            await (!isConverting && MustFindCluster(settings) ? detector.WaitForFormerClusterAsync(cancellationToken) : Task.CompletedTask);
            await (isConverting ? Task.CompletedTask : new PeerSearch(settings, certificates, detector, time, logger).RunAsync(cancellationToken));
            var members = new EtcdMembership([settings.Self, .. PeerRegistry.GetPeers(settings)], certificates, detector.OwnGeneration.GetClusterId);
            var mustJoin = IsNew(settings) && !PeerRegistry.GetPeers(settings).IsEmpty;
            var node = new ClusterNode(settings, certificates, server, detector, StartEtcd(), members, time, loggers);
            return mustJoin ? await node.WaitUntilAddedAsync(time, cancellationToken) : node;
        }

        var listed = new ExternalEtcdMembership(settings, settings.Etcd, fatal);
        await listed.JoinAsync(hasBlobs, isConverting, time, logger, cancellationToken);
        return new ClusterNode(settings, certificates, server, detector, etcd: null, listed, time, loggers);
    }

    /// <summary>Returns true if the node has never belonged to a bootstrapped cluster.</summary>
    public static bool IsNew(ClusterSettings settings) => settings.Etcd is null ? EtcdProcess.IsNew(settings) : ExternalEtcdMembership.IsNew(settings);

    /// <summary>
    /// Returns true if the node is new and knows no peers, so that it must look for a cluster. A node that is being recovered, or is the
    /// last member of its cluster, also knows no peers. For such a node the result is false, because there are no peers to find.
    /// </summary>
    public static bool MustFindCluster(ClusterSettings settings)
        => IsNew(settings) && PeerRegistry.GetPeers(settings).IsEmpty && !new ReplicaDirectory(settings.ReplicaDirectory).IsRecovering;

    /// <summary>Waits until a peer has an online disk from which this node can refill an empty disk. Returns false on timeout.</summary>
    public async Task<bool> WaitForPeerStorageAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (time.GetElapsedTime(started) < PeerStorageTimeout && PeerRegistry.GetPeers(_settings) is { IsEmpty: false } peers)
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

    /// <summary>Opens the metadata for a CLI command, whether or not the local server is running.</summary>
    [SuppressMessage("Reliability", "CA2000", Justification = "Connections use the certificates for the life of the process.")]
    public static IRowStore OpenRowsForCommand(ClusterSettings settings, TimeProvider time)
    {
        var certificates = ClusterCertificates.Create(settings.Secret, settings.Self.Host, time.GetUtcNow());
        var peers = IsNew(settings)
            ? new PeerReplicas(self: null, [settings.Self, .. PeerRegistry.GetPeers(settings)], certificates, time)
            : new PeerReplicas(settings.Self, PeerRegistry.GetPeers(settings), certificates, time);
        return OpenRows(settings, certificates, new EtcdGeneration(settings), peers, maxCommits: null, time, NullLogger.Instance);
    }

    /// <summary>
    /// Derives a root key from the cluster secret, for use when none is configured. The root key encrypts stored secrets and data keys.
    /// Returns 64 hex digits.
    /// </summary>
    public static string DeriveRootKey(string secret)
        => Convert.ToHexStringLower(
            HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), 32, salt: [], info: "bleepstore root key"u8.ToArray()));

    /// <summary>Opens the cluster metadata for the server.</summary>
    public IRowStore OpenRows(TimeProvider time)
    {
        var rows = OpenRows(_settings, _certificates, _detector.OwnGeneration, _peerReplicas, _settings.SnapshotThreshold, time, _logger);
        (_rows, _replica) = (rows, rows.Replica);
        _server.MapRows(new ReplicaEndpoint(rows.Replica).HandleAsync);
        _server.MapPosition(context => PositionProtocol.ServeAsync(context, _settings.Self, () => _rows.ReadIndex.GetVisiblePosition()));
        return rows;
    }

    /// <summary>Serves the local disks to peers. Returns the disks of all nodes as a set that owns <paramref name="local"/>.</summary>
    public async Task<IDiskSet> ShareDisksAsync(IDiskSet local, TimeProvider time, CancellationToken cancellationToken)
    {
        var (stopping, storeId) = (_shutdown.Token, _replica?.FindStoreId());
        var disks = new ClusterDisks(_settings.Self, local, _server, _certificates, time, _logger)
        {
            StoreId = storeId,
            RefreshPeers = () => RefreshMembershipAsync(stopping),
        };
        try
        {
            disks.SetPeers(PeerRegistry.GetPeers(_settings));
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
    public async Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken)
    {
        var pool = Pool?.GetCurrentStatusAsync(cancellationToken);
        var members = await _membership.FindAsync(cancellationToken)
            ?? [.. PeerRegistry.GetPeers(_settings).Prepend(_settings.Self).Select(peer => new ClusterMember(MemberId: 0, peer, HasStarted: true))];
        var reports = Task.WhenAll(members.Select(member => Health.FindAsync(member.Peer, cancellationToken)));
        var rows = await Task.WhenAll(members.Select(async member => member.Peer.Addr == _settings.Self.Addr
            ? _replica?.GetStatus()
            : await ProbeAsync(token => _peerReplicas.FindAsync(member.Peer, token), cancellationToken)));
        var status = await _membership.GetStatusAsync(_settings.Self, members, [.. rows], cancellationToken);
        status = status with { Nodes = [.. status.Nodes.Zip(await reports, static (node, report) => node with { Health = report })] };
        var outsiders = _detector.RejoiningNodes.Prepend(_settings.Self).Where(node => members.All(member => member.Peer.EtcdPeer != node.EtcdPeer));
        return ClusterAssessment.Assess(status, pool is null ? null : await pool, [.. outsiders.Select(node => node.Id)]);
    }

    /// <summary>Returns how many log positions the local metadata replica is behind the quorum, or null if unknown.</summary>
    public Task<long?> FindLagAsync(CancellationToken cancellationToken) => ProbeAsync<long>(
        async token => _rows is { } rows && await rows.ReadHeadAsync(token) is { } head ? Math.Max(0, head.Version - rows.Replica.View.ReceivedPosition) : null,
        cancellationToken);

    /// <summary>Writes the local metadata replica to a SQLite file.</summary>
    /// <exception cref="ClusterChangeException">The node has no metadata yet.</exception>
    public async Task<ClusterSnapshot> TakeSnapshotAsync(CancellationToken cancellationToken)
    {
        var path = Path.Join(_settings.Directory, "snapshot.db");
        var rows = _replica?.View.FindPast(0) ?? throw new ClusterChangeException("This node has no metadata yet.");
        var status = await GetStatusAsync(cancellationToken);
        try
        {
            File.Delete(path + ".new");
            await Task.Run(() => rows.CopyTo(path + ".new"), cancellationToken);
            using (var copy = File.OpenHandle(path + ".new", access: FileAccess.ReadWrite))
            {
                DurableFile.Sync(copy, path);
            }

            DurableFile.Move(path + ".new", path, overwrite: true);
            return new ClusterSnapshot(
                path, new FileInfo(path).Length, status.Term, status.Nodes.FirstOrDefault(node => node.Id == _settings.Self.Id)?.AppliedIndex ?? 0);
        }
        catch (IOException e)
        {
            throw new ClusterChangeException($"Failed to write the metadata snapshot: {e.Message}", e);
        }
    }

    /// <inheritdoc cref="MemberChanges.AddAsync"/>
    public async Task AddAsync(string host, int port, CancellationToken cancellationToken)
    {
        await Changes.AddAsync(host, port, cancellationToken);
        await RefreshMembershipAsync(cancellationToken);
    }

    /// <inheritdoc cref="MemberChanges.RemoveAsync"/>
    public async Task<ClusterRemoval> RemoveAsync(string name, bool isForced, CancellationToken cancellationToken)
    {
        var removal = await Changes.RemoveAsync(name, isForced, cancellationToken);
        if (removal is ("removed", _))
        {
            await RefreshMembershipAsync(cancellationToken);
        }

        return removal;
    }

    /// <inheritdoc cref="MemberChanges.PlanRemovalAsync"/>
    internal Task<PoolPlan?> PlanRemovalAsync(string name, bool isForced, bool isReplaced, CancellationToken cancellationToken)
        => Changes.PlanRemovalAsync(name, isForced, isReplaced, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _membershipLoop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _server.DisposeAsync();
        _etcd?.Dispose();
        await _detector.DisposeAsync();
        _membership.Dispose();
        _peerReplicas.Dispose();
        Health.Dispose();
        _certificates.Dispose();
        _shutdown.Dispose();
        _loggers.Dispose();
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The store owns its log.")]
    private static ReplicatedRowStore OpenRows(
        ClusterSettings settings,
        ClusterCertificates certificates,
        EtcdGeneration generation,
        PeerReplicas replicas,
        int? maxCommits,
        TimeProvider time,
        ILogger logger)
    {
        var members = PeerRegistry.GetPeers(settings).Select(peer => peer.EtcdClient).Prepend(settings.Self.EtcdClient);
        var etcd = settings.Etcd ?? new EtcdOptions([.. members], Tls: certificates.ClientOptions) { GetClusterId = generation.GetClusterId };
        return ReplicatedRowStore.Open(new EtcdLog(etcd, time), replicas, settings.ReplicaDirectory, maxCommits, time, logger);
    }

    private static async Task<T?> ProbeAsync<T>(Func<CancellationToken, Task<T?>> query, CancellationToken cancellationToken)
        where T : struct
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(StatusTimeout);
        try
        {
            return await query(limit.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    // Delays startup until this node has been added to the cluster. Without this wait, a non-member could serve requests by using etcd on
    // the other nodes, and would store replicas that the cluster does not track.
    private async Task<ClusterNode> WaitUntilAddedAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            while (await _membership.FindAsync(cancellationToken) is { } members && members.All(member => member.Peer.EtcdPeer != _settings.Self.EtcdPeer))
            {
                await Task.Delay(MembershipPollInterval, time, cancellationToken);
            }

            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    private async Task PollMembershipAsync(TimeProvider time)
    {
        while (true)
        {
            await Task.Delay(MembershipPollInterval, time, _shutdown.Token);
            await RefreshMembershipAsync(_shutdown.Token);
        }
    }

    /// <summary>Refreshes the peer list and promotes learners (members that do not vote yet) that have caught up.</summary>
    private async Task RefreshMembershipAsync(CancellationToken cancellationToken)
    {
        if (await _membership.FindAsync(cancellationToken) is { } members && members.Any(member => member.Peer.EtcdPeer == _settings.Self.EtcdPeer))
        {
            ImmutableArray<ClusterMember> otherMembers =
                [.. members.Where(member => member.Peer.Id.Length > 0 && member.Peer.EtcdPeer != _settings.Self.EtcdPeer)];
            _peerReplicas.SetPeers(otherMembers);
            _peerReplicas.Positions.SetMembers([.. members.Select(member => member.Peer)]);
            _detector.ExpectedNodes = [.. members.Select(member => member.Peer).Where(peer => peer.Id.Length == 0 && peer.EtcdPeer != _settings.Self.EtcdPeer)];
            foreach (var learner in otherMembers.Where(member => member is { HasStarted: true, IsLearner: true }))
            {
                // Require a full metadata replica. The learner's commit log is not enough, because compaction removes old commits.
                if (await _peerReplicas.FindAsync(learner.Peer, cancellationToken) is { Synced: > 0 })
                {
                    await _membership.TryPromoteAsync(learner, cancellationToken);
                }
            }

            ImmutableArray<ClusterPeer> others = [.. otherMembers.Select(member => member.Peer)];
            _disks?.SetPeers(members.Select(member => member.Peer).Where(peer => peer.EtcdPeer != _settings.Self.EtcdPeer));
            try
            {
                PeerRegistry.Save(_settings, others);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The disk is full or failed. The next refresh retries.
            }

            await (_rows?.UpdateRosterAsync(cancellationToken) ?? Task.CompletedTask);
        }
    }
}
