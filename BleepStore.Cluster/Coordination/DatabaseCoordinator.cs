using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata;
using BleepStore.Metadata.Shared;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Coordination;

/// <summary>Coordinates a cluster whose nodes share a metadata database, which also holds the <see cref="MemberTable"/> (ADR 41).</summary>
internal sealed class DatabaseCoordinator : ICoordinator
{
    // The reachable nodes with the lowest IDs greet the absent ones. If all nodes did, an outage would cost nodes × nodes requests.
    private const int MaxGreeters = 7;

    private static readonly TimeSpan GreetingInterval = TimeSpan.FromSeconds(1);

    private readonly ClusterSettings _settings;
    private readonly ClusterCertificates _certificates;
    private readonly TimeProvider _time;
    private readonly Action<string> _fatal;
    private readonly DatabaseProbes _probes;
    private readonly DatabaseJoiner _joiner;
    private readonly string _fingerprint;
    private readonly CancellationTokenSource _shutdown = new();
    private volatile IMetadataStore? _metadata;
    private ImmutableArray<ClusterPeer> _others = [];
    private Task _greetings = Task.CompletedTask;
    private ulong _number;

    /// <summary>Starts to answer other nodes. Call <see cref="PrepareAsync"/> and <see cref="JoinAsync"/> next.</summary>
    /// <param name="hasBlobs">True if the node's storage directories already belong to a store.</param>
    /// <param name="fatal">Called if the node is no longer a member.</param>
    public DatabaseCoordinator(
        ClusterSettings settings,
        bool hasBlobs,
        PeerServer server,
        ClusterCertificates certificates,
        TimeProvider time,
        ILogger logger,
        Action<string> fatal
    )
    {
        _settings = settings;
        _certificates = certificates;
        _time = time;
        _fatal = fatal;
        _fingerprint = MemberTable.FingerprintOf(settings.Secret);
        _probes = new DatabaseProbes(settings.Self, certificates, time);
        var founding = new StoreFounding(settings, certificates, _probes, time, logger);
        _joiner = new DatabaseJoiner(settings, hasBlobs, _probes, founding, time, logger);
        ClaimRequest = new ClaimRequest(settings);
        server.MapDatabase(_probes.ServeAsync);
        server.OnGreeting = greeting =>
        {
            if (greeting.Split(' ', 4) is [_, _, _, var node] && PeerProtocol.ReadPeer(node) is { } sender)
            {
                founding.OnGreeting(sender);
            }

            return "none";
        };
    }

    public ClaimRequest ClaimRequest { get; }

    /// <summary>Supplies the IDs of the members whose disks are unreachable.</summary>
    public Func<ImmutableArray<string>> ListOfflinePeers { get; set; } = static () => [];

    public ImmutableArray<ClusterPeer> KnownPeers => _others.RemoveAll(static peer => peer.Id.Length == 0);

    public IEnumerable<ClusterPeer> RejoiningNodes => [];

    public string? StoreId => _metadata?.StoreId;

    public bool CanRejoin => _settings is not { IsListed: true, Others.IsEmpty: true, Discovery: null };

    /// <inheritdoc cref="DatabaseJoiner.PrepareAsync"/>
    public Task PrepareAsync(IRowStore rows, CancellationToken cancellationToken) =>
        _joiner.PrepareAsync(rows, cancellationToken);

    /// <summary>Waits until this node is a member.</summary>
    /// <exception cref="IOException">The node must not join this store.</exception>
    public async Task JoinAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        _number = await _joiner.JoinAsync(metadata, cancellationToken);
        _metadata = metadata;

        // The pool must not open without the members, or it would consider this node the whole cluster.
        await FollowAsync(ToMembers(await ReadAsync(cancellationToken)), cancellationToken);
        _greetings = GreetAbsentNodesAsync(metadata.StoreId, _shutdown.Token);
    }

    public async Task<ImmutableArray<ClusterMember>?> FindMembersAsync(CancellationToken cancellationToken)
    {
        try
        {
            return _metadata is null ? null : ToMembers(await ReadAsync(cancellationToken));
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;
        }
    }

    public Task FollowAsync(ImmutableArray<ClusterMember> members, CancellationToken cancellationToken)
    {
        _others = [.. members.Where(member => member.MemberId != _number).Select(member => member.Peer)];
        return Task.CompletedTask;
    }

    public Task AddAsync(
        ClusterPeer peer,
        ImmutableArray<ClusterMember> members,
        CancellationToken cancellationToken
    ) =>
        ChangeAsync(
            current =>
                current.Any(member => member.IsAt(peer))
                    ? current
                    : current.Add(MemberTable.Entry.Of(MemberTable.NewNumber(), peer, hasStarted: false)),
            cancellationToken
        );

    // The caller has checked that this member can leave. A node that started or rejoined since then may hold new shards.
    public Task RemoveAsync(ClusterMember member, CancellationToken cancellationToken) =>
        ChangeAsync(
            current =>
                current.Any(entry =>
                    entry.IsAt(member.Peer) && (entry.Number, entry.HasStarted) != (member.MemberId, member.HasStarted)
                )
                    ? throw new ClusterChangeException(
                        $"The node at {member.Peer.Addr} has just joined. Run the command again."
                    )
                    : current.RemoveAll(entry => entry.Number == member.MemberId),
            cancellationToken
        );

    public async Task<bool> IsReachableAsync(ClusterPeer peer, CancellationToken cancellationToken)
    {
        if (await _probes.FindAsync(peer, cancellationToken) is not { } report)
        {
            return false;
        }

        return report.StoreId == StoreId && PeerProtocol.ReadPeer(report.Node)?.Id == peer.Id;
    }

    public Task<ImmutableArray<string>> FindBehindAsync(ClusterPeer leaving, CancellationToken cancellationToken) =>
        Task.FromResult(ImmutableArray<string>.Empty);

    public async Task<ClusterStatus> GetStatusAsync(
        ImmutableArray<ClusterMember> members,
        Task<ClusterNodeHealth?[]> reports,
        CancellationToken cancellationToken
    )
    {
        var nodes = members.Zip(await reports.WaitAsync(cancellationToken), (member, report) =>
            new ClusterNodeStatus(
                member.Peer.Id,
                member.Peer.Addr,
                StateOf(member, report),
                AppliedIndex: 0,
                MetadataBytes: 0
            )
            {
                Zone = member.Peer.Zone,
            }
        );
        return new ClusterStatus(_settings.Self.Id, LeaderId: null, Term: 0, CommitIndex: 0, [.. nodes]);

        string StateOf(ClusterMember member, ClusterNodeHealth? report)
        {
            if (!member.HasStarted)
            {
                return "expected";
            }

            return report is null && member.Peer.Addr != _settings.Self.Addr ? "unreachable" : ClusterNodeStatus.Member;
        }
    }

    public Task<long?> FindLagAsync(CancellationToken cancellationToken) =>
        StatusProbe.RunAsync<long>(async token => await FindMembersAsync(token) is null ? null : 0, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _greetings;
        _shutdown.Dispose();
    }

    private static ImmutableArray<ClusterMember> ToMembers(MemberTable table) =>
        [.. table.Members.Select(static entry => new ClusterMember(entry.Number, entry.ToPeer(), entry.HasStarted))];

    /// <summary>Reads the member list, and stops this node unless it is listed. Two nodes therefore cannot remove each other.</summary>
    private async Task<MemberTable> ReadAsync(CancellationToken cancellationToken)
    {
        var table = await MemberTable.FindAsync(_metadata!, cancellationToken)
            ?? throw new IOException("The metadata database has no member list.");
        var reason = FindReason();
        if (reason is null)
        {
            return table;
        }

        // A lost commit can look like a removal. Let the rollback guard decide first, because it also pauses deletions.
        await _metadata!.ReadActivityAsync(cancellationToken);
        _fatal(reason);
        throw new IOException(reason);

        string? FindReason()
        {
            if (table.Secret != _fingerprint)
            {
                return "The cluster secret was changed. Set cluster.secret to the new value, and restart this node";
            }

            if (table.Members.Any(member => member.Number == _number && member.IsAt(_settings.Self)))
            {
                return null;
            }

            if (table.Members.FirstOrDefault(member => member.Id == _settings.Self.Id) is { } successor)
            {
                return $"Another server has joined the cluster as node {successor.Id} at {successor.ToPeer().Addr}. Check cluster.node_id on both";
            }

            return DatabaseJoiner.NotListedMessage(_settings.Self);
        }
    }

    private async Task ChangeAsync(
        Func<ImmutableArray<MemberTable.Entry>, ImmutableArray<MemberTable.Entry>> change,
        CancellationToken cancellationToken
    )
    {
        for (var isSaved = false; !isSaved; )
        {
            var table = await ReadAsync(cancellationToken);
            isSaved = await (table with { Members = change(table.Members) }).TrySaveAsync(
                _metadata!,
                _time,
                cancellationToken
            );
        }
    }

    /// <summary>
    /// Tells the members that are not serving that they belong to this cluster. A wiped node with the wrong database, or with none, then
    /// creates no store of its own. The format is that of <see cref="StaleNodeDetector"/>.
    /// </summary>
    private async Task GreetAbsentNodesAsync(string storeId, CancellationToken cancellationToken)
    {
        await using var greeter = new Greeter(_certificates, _time);
        var job = Job.Every("peer_greetings", GreetingInterval, Greet) with
        {
            InitialDelay = GreetingInterval,
            MayRest = true,
        };
        await (_settings.Jobs ?? new JobRunner(_time)).RunAsync(job, cancellationToken);

        void Greet()
        {
            var others = _others;
            var offline = ListOfflinePeers();
            var lower = others.Where(peer =>
                peer.Id.Length > 0 && string.CompareOrdinal(peer.Id, _settings.Self.Id) < 0
            );
            var isGreeter = lower.Count(peer => !offline.Contains(peer.Id)) < MaxGreeters;
            greeter.Greet(
                [.. others.Where(peer => isGreeter && (peer.Id.Length == 0 || offline.Contains(peer.Id)))],
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{storeId} {others.Length + 1} none {PeerProtocol.Write(_settings.Self)}"
                )
            );
        }
    }
}
