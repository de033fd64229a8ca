using System.Collections.Immutable;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Disks;

/// <summary>The disks of all cluster members. This class owns the local disks and serves them to peers.</summary>
/// <param name="server">The peer API server. Disposing this instance stops the server before it closes the local disks.</param>
internal sealed class ClusterDisks(
    ClusterPeer self,
    IDiskSet local,
    PeerServer server,
    ClusterCertificates certificates,
    TimeProvider time,
    ILogger logger
) : IDiskSet
{
    // StartTimeout limits how long a starting node waits for its peers. AnnouncementTimeout limits how long a node takes to respond when a
    // peer announces that it has started.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AnnouncementTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly List<Task> _closing = [];
    private ImmutableArray<PeerLink> _links = [];
    private volatile Snapshot _snapshot = new(Source: default, [], [], []);
    private volatile Func<WriteReport> _reportWrites = static () => WriteReport.None;
    private bool _isDisposed;

    public ClusterPeer Self => self;

    /// <summary>The ID of the store that this node serves, if known.</summary>
    public string? StoreId { get; init; }

    /// <inheritdoc cref="ClusterSettings.Jobs"/>
    public JobRunner? Jobs { get; init; }

    public RestState Rest => field ??= Jobs?.Rest ?? new RestState(time);

    /// <summary>Rereads the member list and passes it to <see cref="SetPeers"/>. Called when an unknown node announces itself.</summary>
    public Func<Task> RefreshPeers { get; init; } = static () => Task.CompletedTask;

    public ImmutableArray<IDisk> Disks => Current.Disks;

    public ImmutableArray<string> Nodes => Current.Nodes;

    public bool IsExpectingNode { get; private set; }

    public RepairCounter Repairs { get; } = new();

    /// <summary>The IDs of the members that this node cannot send shards to.</summary>
    public ImmutableArray<string> OfflinePeers =>
        [.. _links.Where(static link => !link.IsOnline).Select(static link => link.Peer.Id)];

    public IEnumerable<(string Node, WriteReport Writes)> PeerWrites =>
        _links
            .Where(static link => link is { IsOnline: true, Report: not null })
            .Select(static link => (link.Peer.Id, link.Report!.Writes));

    /// <summary>The handler from <see cref="AcceptRepairs"/>, or null.</summary>
    public Func<RepairJob, CancellationToken, ValueTask<bool>>? RunRepair { get; private set; }

    /// <summary>The handler from <see cref="AcceptSearches"/>, or null.</summary>
    public Func<IReadOnlyList<DiskId>, CancellationToken, Task>? RunSearch { get; private set; }

    /// <summary>The argument of <see cref="ReportClientsTo"/>, or null.</summary>
    public ClientTraffic? Clients { get; private set; }

    public bool IsCongested =>
        _links.Any(static link => link.Pace.IsSlow || link.Disks.Any(static disk => disk.IsCongested));

    public TimeProvider Time => time;

    /// <summary>A hash of the parts of this node's <see cref="Report"/> that its peers need to learn promptly.</summary>
    public int Fingerprint =>
        Current.Local.Aggregate(HashCode.Combine(RunRepair is null), static (hash, disk) =>
            HashCode.Combine(hash, disk.Id, disk.Status.IsOnline, disk.Status.IsWritable, disk.Status.IsUnchecked)
        );

    /// <inheritdoc cref="PeerServer.Requests"/>
    public long ReceivedRequests => server.Requests;

    internal ImmutableArray<PeerLink> Links => _links;

    private Snapshot Current => _snapshot is var snapshot && snapshot.Source == local.Disks ? snapshot : Refresh();

    /// <summary>
    /// Starts serving the local disks and exchanges disk reports with the peers. Waits briefly for peers that are also starting.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        server.MapDisks(new DiskEndpoints(this).HandleAsync);
        var started = time.GetTimestamp();
        await Task.WhenAll(_links.Select(static link => link.AnnounceAsync()))
            .WaitAsync(StartTimeout, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (_links.Any(static link => link.IsStarting) && time.GetElapsedTime(started) < StartTimeout)
        {
            await Task.Delay(StartPollInterval, time, cancellationToken);
        }

        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Sets the other cluster members. While a node is rejoining, its entry in the member list has no node ID. For such an entry, the
    /// existing link to the same address is kept.
    /// </summary>
    public void SetPeers(IEnumerable<ClusterPeer> others)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return;
            }

            var before = _links;
            var peers = others.ToList();
            IsExpectingNode = peers.Exists(static peer => peer.Id.Length == 0);
            _links =
            [
                .. peers
                    .Select(peer =>
                        peer.Id.Length == 0
                            ? before.FirstOrDefault(link => link.Peer.Addr == peer.Addr)
                            : before.FirstOrDefault(link => link.Peer == peer)
                                ?? new PeerLink(peer, this, certificates, time, logger)
                    )
                    .OfType<PeerLink>(),
            ];
            _closing.RemoveAll(static task => task.IsCompleted);
            _closing.AddRange(
                before
                    .Except(_links)
                    .Select(static link => Task.Run(() => link.DisposeAsync().AsTask(), CancellationToken.None))
            );
            Refresh();
        }
    }

    public IDisk? FindLocal(DiskId id)
    {
        foreach (var disk in Current.Local)
        {
            if (disk.Id == id)
            {
                return disk;
            }
        }

        return null;
    }

    public NodeDisks Report() =>
        new(self.Id, StoreId, [.. Current.Local.Select(static disk => new ReportedDisk(disk.Id, disk.Status))])
        {
            RunsRepairs = RunRepair is not null,
            RunsSearches = RunSearch is not null,
            DeletesMany = true,
            IsCalm = Rest.IsCalm,
            Writes = _reportWrites(),
        };

    public async Task<string[]> TestDrivesAsync(CancellationToken cancellationToken)
    {
        var peers = _links.Where(static link => link.IsOnline).Select(link => link.TestDrivesAsync(cancellationToken));
        var silent = await Task.WhenAll(peers.Prepend(TestLocalDrivesAsync(cancellationToken)));
        return [.. silent.SelectMany(static paths => paths)];
    }

    /// <summary>Like <see cref="TestDrivesAsync"/>, but only for this node.</summary>
    public Task<string[]> TestLocalDrivesAsync(CancellationToken cancellationToken) =>
        local.TestDrivesAsync(cancellationToken);

    public void PublishWrites(Func<WriteReport> report) => _reportWrites = report;

    public void ReportClientsTo(ClientTraffic clients) => Clients = clients;

    public bool IsReachable(string node) =>
        node == self.Id || _links.Any(link => link.Peer.Id == node && link.IsOnline);

    public void AcceptRepairs(Func<RepairJob, CancellationToken, ValueTask<bool>>? run) => RunRepair = run;

    public void AcceptSearches(Func<IReadOnlyList<DiskId>, CancellationToken, Task>? run) => RunSearch = run;

    /// <summary>
    /// Returns true if a disk report comes from the expected peer. The peer's address might instead be in use by a different node, or by a
    /// node of a different store. Shards must not be written to that node's disks.
    /// </summary>
    public bool IsFrom(NodeDisks report, ClusterPeer peer) =>
        report.Node == peer.Id && (report.StoreId is null || StoreId is null || StoreId == report.StoreId);

    /// <summary>Fetches the disk list of a peer that has just started. Gives up after a short time, and never throws.</summary>
    public async Task OnAnnouncementAsync(string node) =>
        await WelcomeAsync(node)
            .WaitAsync(AnnouncementTimeout, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Rebuilds the list of disks, and keeps the previous array if nothing has changed.</summary>
    public Snapshot Refresh()
    {
        lock (_lock)
        {
            var before = _snapshot;
            var source = local.Disks;
            ImmutableArray<SharedDisk> own =
            [
                .. source
                    .Cast<ILocalDisk>()
                    .Select(disk =>
                        before.Local.FirstOrDefault(shared => shared.Inner == disk)
                        ?? new SharedDisk(disk, self, Repairs)
                    ),
            ];

            // A disk that was moved to another node can be reported by both nodes. The report in which the disk is online takes precedence.
            var all = own.Concat<IDisk>(_links.SelectMany(static link => link.Disks));
            ImmutableArray<IDisk> disks =
            [
                .. all.GroupBy(static disk => disk.Id)
                    .Select(static same => same.FirstOrDefault(static disk => disk.Status.IsOnline) ?? same.First()),
            ];
            ImmutableArray<string> nodes =
            [
                .. _links
                    .Select(static link => link.Peer.Id)
                    .Append(self.Id)
                    .Distinct(StringComparer.Ordinal)
                    .Order(StringComparer.Ordinal),
            ];
            return _snapshot = new Snapshot(
                source,
                own,
                disks.SequenceEqual(before.Disks) ? before.Disks : disks,
                nodes.SequenceEqual(before.Nodes, StringComparer.Ordinal) ? before.Nodes : nodes
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
        }

        // The server would wait for the requests that it holds for resting peers.
        Rest.Wake();
        await server.DisposeAsync();
        await Task.WhenAll(_links.Select(static link => link.DisposeAsync().AsTask()).Concat(_closing));
        await local.DisposeAsync();
    }

    private async Task WelcomeAsync(string node)
    {
        if (_links.All(link => link.Peer.Id != node))
        {
            await RefreshPeers();
        }

        if (_links.FirstOrDefault(link => link.Peer.Id == node) is { } known)
        {
            // If a poll is already running, PollAsync only waits for it, and that poll may have begun before the peer was ready. Poll again
            // if the peer is still offline.
            await known.PollAsync();
            if (!known.IsOnline)
            {
                await known.PollAsync();
            }
        }
    }

    /// <summary>The disks and nodes at one moment.</summary>
    /// <param name="Source">The array of local disks from which <paramref name="Local"/> was built.</param>
    internal sealed record Snapshot(
        ImmutableArray<IDisk> Source,
        ImmutableArray<SharedDisk> Local,
        ImmutableArray<IDisk> Disks,
        ImmutableArray<string> Nodes
    );
}
