using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Shared;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Cluster;

/// <summary>Coordinates a Raft cluster. Applies etcd's commit log to a local metadata replica.</summary>
internal sealed class RaftCoordinator : ICoordinator
{
    private static readonly TimeSpan MembershipPollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly ClusterSettings _settings;
    private readonly ClusterCertificates _certificates;
    private readonly ILogger _logger;
    private readonly PeerServer _server;
    private readonly StaleNodeDetector _detector;
    private readonly EtcdProcess? _etcd;
    private readonly IMembership _membership;
    private readonly PeerReplicas _peerReplicas;
    private volatile MetadataReplica? _replica;
    private volatile ReplicatedRowStore? _rows;

    private RaftCoordinator(
        ClusterSettings settings,
        ClusterCertificates certificates,
        PeerServer server,
        StaleNodeDetector detector,
        EtcdProcess? etcd,
        IMembership membership,
        TimeProvider time,
        ILogger logger
    )
    {
        _settings = settings;
        _certificates = certificates;
        _server = server;
        _detector = detector;
        _etcd = etcd;
        _membership = membership;
        _logger = logger;
        _peerReplicas = new PeerReplicas(settings.Self, PeerRegistry.GetPeers(settings), certificates, time);
        detector.FindStoreId = () => _replica?.FindStoreId();
        detector.Start();
    }

    public ImmutableArray<ClusterPeer> KnownPeers => PeerRegistry.GetPeers(_settings);

    public IEnumerable<ClusterPeer> RejoiningNodes => _detector.RejoiningNodes;

    public string? StoreId => _replica?.FindStoreId();

    public bool CanRejoin => !_settings.Others.IsEmpty || _settings.Discovery is not null || _settings.Etcd is not null;

    /// <inheritdoc cref="MetadataReplica.ChecksumProblem"/>
    public string? ChecksumProblem => _replica?.ChecksumProblem;

    /// <summary>Null until the metadata is open.</summary>
    public ReadIndex? ReadIndex => _rows?.ReadIndex;

    /// <summary>Throws if the node's files forbid starting it as a member of a Raft cluster.</summary>
    /// <exception cref="IOException">The node belongs to another cluster.</exception>
    public static void RequireStartable(ClusterSettings settings)
    {
        StaleNodeDetector.RequireNoConflict(settings);
        if (File.Exists(MemberFile.PathOf(settings)) && !Directory.Exists(settings.ReplicaDirectory))
        {
            throw new IOException(
                "This node belongs to a cluster whose metadata is in PostgreSQL. Set metadata.engine to postgres."
            );
        }
    }

    /// <summary>Starts etcd if necessary, and joins the cluster.</summary>
    /// <inheritdoc cref="ClusterNode.StartAsync"/>
    [SuppressMessage("Reliability", "CA2000", Justification = "The coordinator disposes them.")]
    public static async Task<RaftCoordinator> StartAsync(
        ClusterSettings settings,
        bool hasBlobs,
        bool isConverting,
        PeerServer server,
        ClusterCertificates certificates,
        TimeProvider time,
        ILogger logger,
        Action<string> fatal,
        CancellationToken cancellationToken
    )
    {
        var detector = new StaleNodeDetector(settings, certificates, time, logger, fatal);
        server.OnGreeting = detector.Answer;
        if (settings.Discovery is { } discovery && MustFindCluster(settings))
        {
            PeerRegistry.Save(
                settings,
                await new DnsPeerFinder(discovery).FindOthersAsync(
                    settings,
                    certificates,
                    time,
                    logger,
                    cancellationToken
                )
            );
        }

        settings = settings.Discovery is null ? settings : settings with { Others = PeerRegistry.GetPeers(settings) };
        if (settings.Etcd is null)
        {
            await new NodeRemoval(settings).WaitUntilAddedAsync(
                certificates,
                detector.OwnGeneration,
                time,
                logger,
                cancellationToken
            );

            // A copy must not start etcd, which would act as the original's member. A recovery leaves the original's cluster on purpose.
            var former =
                isConverting || new ReplicaDirectory(settings.ReplicaDirectory).IsRecovering
                    ? null
                    : AddressChange.FindFormer(settings);
            await AddressChange.RequireStoppedAsync(settings.Self, former, certificates, time, cancellationToken);

            EtcdProcess StartEtcd() => new(settings, certificates, detector, hasBlobs, time, logger, fatal);
            using (var none = new PeerReplicas(settings.Self, [], certificates, time))
            {
                none.Positions.SetMembers([settings.Self]);
                ReplicatedRowStore OpenOwnRows() =>
                    OpenRows(
                        settings with
                        {
                            Others = [],
                        },
                        certificates,
                        detector.OwnGeneration,
                        none,
                        maxCommits: null,
                        time,
                        logger
                    );
                await ClusterRecovery.DiscardEtcdAsync(settings, StartEtcd, OpenOwnRows, time, cancellationToken);
            }

            if (!isConverting && MustFindCluster(settings))
            {
                await detector.WaitForFormerClusterAsync(cancellationToken);
                if (settings.Discovery is null && MustFindCluster(settings))
                {
                    settings.BeforeFoundingAlone?.Invoke();
                }
            }

            if (!isConverting)
            {
                await new PeerSearch(settings, certificates, detector, time, logger).RunAsync(cancellationToken);
            }

            var members = new EtcdMembership(
                [settings.Self, .. PeerRegistry.GetPeers(settings)],
                certificates,
                detector.OwnGeneration.GetClusterId
            )
            {
                Self = settings.Self,
            };
            var mustJoin = IsNew(settings) && !PeerRegistry.GetPeers(settings).IsEmpty;
            var raft = new RaftCoordinator(
                settings,
                certificates,
                server,
                detector,
                StartEtcd(),
                members,
                time,
                logger
            );
            return mustJoin || former is not null
                ? await raft.WaitUntilListedAsync(former, time, cancellationToken)
                : raft;
        }

        var listed = new ExternalEtcdMembership(settings, settings.Etcd, fatal);
        await listed.JoinAsync(hasBlobs, isConverting, time, logger, cancellationToken);
        return new RaftCoordinator(settings, certificates, server, detector, etcd: null, listed, time, logger);
    }

    /// <summary>Returns true if the node has never belonged to a bootstrapped cluster.</summary>
    public static bool IsNew(ClusterSettings settings) =>
        settings.Etcd is null ? EtcdProcess.IsNew(settings) : ExternalEtcdMembership.IsNew(settings);

    /// <summary>
    /// Returns true if other new nodes may form a cluster with this one. A node that is being recovered has no etcd data for a moment, but
    /// holds a store.
    /// </summary>
    public static bool MayBootstrap(ClusterSettings settings) =>
        IsNew(settings) && !new ReplicaDirectory(settings.ReplicaDirectory).IsRecovering;

    /// <summary>
    /// Returns true if the node is new and knows no peers, so that it must look for a cluster. A node that is being recovered, or is the
    /// last member of its cluster, also knows no peers. For such a node the result is false, because there are no peers to find.
    /// </summary>
    public static bool MustFindCluster(ClusterSettings settings) =>
        MayBootstrap(settings) && PeerRegistry.GetPeers(settings).IsEmpty;

    /// <summary>Opens the metadata for a CLI command, whether or not the local server is running.</summary>
    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "Connections use the certificates for the life of the process."
    )]
    public static IRowStore OpenRowsForCommand(ClusterSettings settings, TimeProvider time)
    {
        var certificates = ClusterCertificates.Create(settings.Secret, settings.Self.Host, time.GetUtcNow());
        var peers = IsNew(settings)
            ? new PeerReplicas(self: null, [settings.Self, .. PeerRegistry.GetPeers(settings)], certificates, time)
            : new PeerReplicas(settings.Self, PeerRegistry.GetPeers(settings), certificates, time);
        return OpenRows(
            settings,
            certificates,
            new EtcdGeneration(settings),
            peers,
            maxCommits: null,
            time,
            NullLogger.Instance
        );
    }

    /// <summary>Opens the cluster metadata for the server.</summary>
    public IRowStore OpenRows(TimeProvider time)
    {
        var rows = OpenRows(
            _settings,
            _certificates,
            _detector.OwnGeneration,
            _peerReplicas,
            _settings.SnapshotThreshold,
            time,
            _logger,
            _membership
        );
        _rows = rows;
        _replica = rows.Replica;
        _server.MapRows(new ReplicaEndpoint(rows.Replica).HandleAsync);
        _server.MapPosition(context =>
            PositionProtocol.ServeAsync(context, _settings.Self, () => _rows.ReadIndex.GetVisiblePosition())
        );
        return rows;
    }

    /// <summary>Call this once the metadata is open, which needs a leader. The node may stop before its next poll has seen that leader.</summary>
    public void MarkBootstrapped() => _etcd?.MarkBootstrapped();

    public Task<ImmutableArray<ClusterMember>?> FindMembersAsync(CancellationToken cancellationToken) =>
        _membership.FindAsync(cancellationToken);

    /// <summary>Updates the peers, and promotes learners (members that do not vote yet) that have caught up.</summary>
    public async Task FollowAsync(ImmutableArray<ClusterMember> members, CancellationToken cancellationToken)
    {
        ImmutableArray<ClusterMember> otherMembers =
        [
            .. members.Where(member => member.Peer.Id.Length > 0 && member.Peer.EtcdPeer != _settings.Self.EtcdPeer),
        ];
        _peerReplicas.SetPeers(otherMembers);
        _peerReplicas.Positions.SetMembers([.. members.Select(member => member.Peer)]);
        _detector.ExpectedNodes =
        [
            .. members
                .Select(member => member.Peer)
                .Where(peer => peer.Id.Length == 0 && peer.EtcdPeer != _settings.Self.EtcdPeer),
        ];
        foreach (var learner in otherMembers.Where(member => member is { HasStarted: true, IsLearner: true }))
        {
            // Require a full metadata replica. The learner's commit log is not enough, because compaction removes old commits.
            if (await _peerReplicas.FindAsync(learner.Peer, cancellationToken) is { Synced: > 0 })
            {
                await _membership.TryPromoteAsync(learner, cancellationToken);
            }
        }

        ImmutableArray<ClusterPeer> others = [.. otherMembers.Select(member => member.Peer)];
        try
        {
            PeerRegistry.Save(_settings, others);
            if (_etcd is not null && IsListed(members))
            {
                AddressChange.SaveListed(_settings);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is full or failed. The next refresh retries.
            JobState.Current?.ReportFailure($"Failed to save the list of peers: {e.Message}");
        }

        await (_rows?.UpdateRosterAsync(cancellationToken) ?? Task.CompletedTask);
    }

    public Task AddAsync(
        ClusterPeer peer,
        ImmutableArray<ClusterMember> members,
        CancellationToken cancellationToken
    ) =>
        members.FirstOrDefault(member => !member.HasStarted) is { } expected
            ? throw new ClusterChangeException(
                $"{expected.Peer.Addr} was added but has not started. Start or remove it first."
            )
            : _membership.AddAsync(peer, cancellationToken);

    public Task RemoveAsync(ClusterMember member, CancellationToken cancellationToken) =>
        _membership.RemoveAsync(member, cancellationToken);

    public async Task<bool> IsReachableAsync(ClusterPeer peer, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ProbeTimeout);
        try
        {
            return await _peerReplicas.FindAsync(peer, limit.Token) is not null;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    public async Task<ImmutableArray<string>> FindBehindAsync(
        ClusterPeer leaving,
        CancellationToken cancellationToken
    ) => _replica is { } replica ? await _peerReplicas.FindBehindAsync(replica.Sync(), leaving, cancellationToken) : [];

    public async Task<ClusterStatus> GetStatusAsync(
        ImmutableArray<ClusterMember> members,
        Task<ClusterNodeHealth?[]> reports,
        CancellationToken cancellationToken
    )
    {
        var rows = await Task.WhenAll(
            members.Select(async member =>
                member.Peer.Addr == _settings.Self.Addr
                    ? _replica?.GetStatus()
                    : await StatusProbe.RunAsync(
                        token => _peerReplicas.FindAsync(member.Peer, token),
                        cancellationToken
                    )
            )
        );
        return await _membership.GetStatusAsync(_settings.Self, members, [.. rows], cancellationToken);
    }

    public Task<long?> FindLagAsync(CancellationToken cancellationToken) =>
        StatusProbe.RunAsync<long>(
            async token =>
                _rows is { } rows && await rows.ReadHeadAsync(token) is { } head
                    ? Math.Max(0, head.Version - rows.Replica.View.ReceivedPosition)
                    : null,
            cancellationToken
        );

    /// <summary>Writes the local metadata replica to a SQLite file.</summary>
    /// <exception cref="ClusterChangeException">The node has no metadata yet.</exception>
    public async Task<ClusterSnapshot> TakeSnapshotAsync(ClusterStatus status, CancellationToken cancellationToken)
    {
        var path = Path.Join(_settings.Directory, "snapshot.db");
        var rows = _replica?.View.FindPast(0) ?? throw new ClusterChangeException("This node has no metadata yet.");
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
                path,
                new FileInfo(path).Length,
                status.Term,
                status.Nodes.FirstOrDefault(node => node.Id == _settings.Self.Id)?.AppliedIndex ?? 0
            );
        }
        catch (IOException e)
        {
            throw new ClusterChangeException($"Failed to write the metadata snapshot: {e.Message}", e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _etcd?.Dispose();
        await _detector.DisposeAsync();
        _membership.Dispose();
        _peerReplicas.Dispose();
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The store owns its log.")]
    private static ReplicatedRowStore OpenRows(
        ClusterSettings settings,
        ClusterCertificates certificates,
        EtcdGeneration generation,
        PeerReplicas replicas,
        int? maxCommits,
        TimeProvider time,
        ILogger logger,
        IMembership? membership = null
    )
    {
        var members = PeerRegistry.GetPeers(settings).Select(peer => peer.EtcdClient).Prepend(settings.Self.EtcdClient);
        var etcd = settings.Etcd
            ?? new EtcdOptions([.. members], Tls: certificates.ClientOptions)
            {
                GetClusterId = generation.GetClusterId,
                BypassesProxy = true,
            };
        etcd = membership is EtcdMembership own ? etcd with { GetEndpoints = own.GetVoters } : etcd;
        return ReplicatedRowStore.Open(
            new EtcdLog(etcd with { Confirmation = settings.ReadConfirmation }, time),
            replicas,
            settings.ReplicaDirectory,
            maxCommits,
            time,
            logger,
            settings.Jobs
        );
    }

    private bool IsListed(ImmutableArray<ClusterMember> members) =>
        members.Any(member => member.Peer.EtcdPeer == _settings.Self.EtcdPeer)
        && !members.Any(member =>
            member.Peer.Id == _settings.Self.Id && member.Peer.EtcdPeer != _settings.Self.EtcdPeer
        );

    // Delays startup until the cluster lists this node at its address. Without this wait, a non-member or a copy of a member could serve
    // requests by using etcd on the other nodes, and would store shards that no other node can read.
    private async Task<RaftCoordinator> WaitUntilListedAsync(
        ClusterPeer? former,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        try
        {
            while (
                await _membership.FindAsync(cancellationToken) is { } members ? !IsListed(members) : former is not null
            )
            {
                await AddressChange.RequireStoppedAsync(_settings.Self, former, _certificates, time, cancellationToken);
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
}
