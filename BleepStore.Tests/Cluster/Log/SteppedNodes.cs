using System.Collections.Immutable;
using BleepStore.Cluster;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>
/// Real replicas whose commit delivery, peer links and time the test controls. A node receives commits only in <see cref="Node.Deliver"/>,
/// which applies them on the calling thread.
/// </summary>
internal sealed class SteppedNodes(int count) : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Node?[] _nodes = new Node?[count];
    private CommitRecord _epoch = CommitRecord.StartEpoch("head"u8.ToArray());

    public MemoryLog Log { get; } = new();

    public SteppedClock Time { get; } = new();

    /// <summary>The position of the last commit that the test appended.</summary>
    public long Position { get; private set; }

    /// <summary>The links that are down.</summary>
    public HashSet<(int From, int To)> Cuts { get; } = [];

    public IEnumerable<Node> Running => _nodes.OfType<Node>();

    public Node this[int node] => _nodes[node]!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts all nodes, and brings them to the state in which the members read without the log.</summary>
    public async Task StartAllAsync(params int[] members)
    {
        await StartEpochAsync();
        await AppendRosterAsync(members);
        for (var node = 0; node < count; node++)
        {
            (await StartAsync(node, members)).Deliver();
            await this[node].Store.ReadHeadAsync(Token);
        }
    }

    public async Task<Node> StartAsync(int node, int[] members)
    {
        var started = _nodes[node] = new Node(this, node, _directory.Join($"n{node}"));
        started.SetMembers(members);
        await started.WaitUntilFollowingAsync();
        return started;
    }

    /// <summary>Stops a node.</summary>
    /// <param name="losesReplica">True to lose the applied commits, as a crash does with those that were not flushed.</param>
    public async Task StopAsync(int node, bool losesReplica)
    {
        if (Interlocked.Exchange(ref _nodes[node], null) is { } stopped)
        {
            await stopped.Store.DisposeAsync();
            stopped.Dispose();
            if (losesReplica)
            {
                Directory.Delete(_directory.Join($"n{node}"), recursive: true);
            }
        }
    }

    public async Task StartEpochAsync()
    {
        _epoch = CommitRecord.StartEpoch(_epoch.Head);
        Position = (await Log.TryStartEpochAsync(Position, new NewEntry(_epoch, new RecordWriter()), Token))!.Value;
    }

    /// <summary>Appends a commit that no node has received yet.</summary>
    public async Task<long> AppendAsync(RowCommit? commit = null) =>
        Position = (
            await Log.TryAppendAsync(
                Position,
                new NewEntry(_epoch with { Changes = commit?.Changes ?? [] }, new RecordWriter()),
                Token
            )
        )!.Value;

    public Task<long> AppendRosterAsync(params int[] members) =>
        AppendAsync(
            new Roster(value: null).Replace(
                _epoch.Epoch,
                Roster.Format(members.Select(node => PositionProtocol.AddressOf(PeerOf(node))))
            )
        );

    public async ValueTask DisposeAsync()
    {
        for (var node = 0; node < count; node++)
        {
            await StopAsync(node, losesReplica: false);
        }

        Log.Dispose();
        _directory.Dispose();
    }

    private static ClusterPeer PeerOf(int node) => new($"n{node}", "127.0.0.1", node + 1);

    internal sealed class Node : ICommitLog, IPeerReplicas
    {
        private readonly SteppedNodes _cluster;
        private readonly TaskCompletionSource _following = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile Action? _resume;
        private long _limit;

        public Node(SteppedNodes cluster, int number, string directory)
        {
            (_cluster, Number) = (cluster, number);
            Positions = new PeerPositions(
                PeerOf(number),
                [],
                peer => new Link(cluster, number, peer.Port - 1),
                cluster.Time
            );
            Store = ReplicatedRowStore.Open(this, this, directory, maxCommits: null, cluster.Time, NullLogger.Instance);
        }

        public int Number { get; }

        public ReplicatedRowStore Store { get; }

        public PeerPositions Positions { get; }

        /// <summary>The highest position that the node's clients can have seen.</summary>
        public long Visible => Store.Replica.View.HighestPosition;

        /// <summary>If set, the node's responses to queries arrive only when this task completes.</summary>
        public Task? ResponseDelay { get; set; }

        /// <summary>The number of queries that the node has received.</summary>
        public int Queries { get; set; }

        public void SetMembers(params int[] members) => Positions.SetMembers([.. members.Select(PeerOf)]);

        public Task WaitUntilFollowingAsync() => _following.Task.WaitAsync(TestTimeout.Limit, Token);

        /// <summary>Lets the node receive the log's commits up to a position.</summary>
        public void Deliver(long position = long.MaxValue)
        {
            _limit = Math.Max(_limit, Math.Min(position, _cluster.Position));

            // The follower's own awaits resume inline only without a synchronization context.
            var context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(syncContext: null);
            _resume?.Invoke();
            SynchronizationContext.SetSynchronizationContext(context);
        }

        public IAsyncEnumerable<IReadOnlyList<LogEntry>> FollowAsync(long position, CancellationToken cancellationToken)
        {
            var follower = new SteppedFollower(
                position,
                after => _cluster.Log.FindNext(after) is { } entry && entry.Position <= _limit ? entry : null,
                () => _following.TrySetResult(),
                cancellationToken
            );
            _resume = follower.Resume;
            return follower;
        }

        public ValueTask<HeadRow?> FindHeadAsync(CancellationToken cancellationToken) =>
            _cluster.Log.FindHeadAsync(cancellationToken);

        public ValueTask<long?> TryStartEpochAsync(
            long expected,
            NewEntry entry,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public async ValueTask<long?> TryAppendAsync(long known, NewEntry entry, CancellationToken cancellationToken) =>
            _cluster.Position = (await _cluster.Log.TryAppendAsync(known, entry, cancellationToken))!.Value;

        public ValueTask<LogEntry?> FindAsync(long position, CancellationToken cancellationToken) =>
            _cluster.Log.FindAsync(position, cancellationToken);

        public ValueTask CompactAsync(long position, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<long> GetSizeAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

        public Task<ImmutableArray<ReplicaProgress>> GetProgressAsync(CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public IAsyncEnumerable<SnapshotTransfer> OpenSnapshotsAsync(
            long position,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public void Dispose() => Positions.Dispose();
    }

    private sealed class Link(SteppedNodes cluster, int from, int to) : IPositionLink
    {
        public bool TryPrepare() => cluster._nodes[to] is not null && !cluster.Cuts.Contains((from, to));

        public async ValueTask<VisiblePosition> QueryAsync()
        {
            if (!TryPrepare())
            {
                return default;
            }

            var peer = cluster[to];
            var response = peer.Store.ReadIndex.GetVisiblePosition();
            peer.Queries++;
            await (peer.ResponseDelay ?? Task.CompletedTask);
            return response;
        }

        public void Dispose() { }
    }
}
