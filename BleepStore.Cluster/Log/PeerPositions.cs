using System.Collections.Immutable;
using BleepStore.Cluster.Peers;

namespace BleepStore.Cluster.Log;

/// <summary>Keeps a <see cref="IPositionLink"/> to every other cluster member. Thread-safe.</summary>
internal sealed class PeerPositions : IDisposable
{
    private static readonly Backoff PollDelays = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100));

    private readonly Func<ClusterPeer, IPositionLink> _connect;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private Dictionary<string, IPositionLink> _links = [];
    private volatile Group _group = new(Members: null, []);
    private long _confirmed;

    /// <summary>Creates the links.</summary>
    /// <param name="self">This node, or null for a CLI command that does not use a node's data directory.</param>
    /// <param name="seeds">The peers to query until <see cref="SetMembers"/> is called.</param>
    public PeerPositions(
        ClusterPeer? self,
        IEnumerable<ClusterPeer> seeds,
        Func<ClusterPeer, IPositionLink> connect,
        TimeProvider time
    )
    {
        Self = self is null ? null : PositionProtocol.AddressOf(self);
        _connect = connect;
        _time = time;
        Connect(seeds, members: null);
    }

    /// <summary>This node's address in a <see cref="Roster"/>.</summary>
    public string? Self { get; }

    /// <summary>The last known member list in the format of <see cref="Roster.Members"/>, or null.</summary>
    public string? Members => _group.Members;

    /// <summary>Sets the member list, including this node and the nodes that have not started yet.</summary>
    public void SetMembers(IReadOnlyList<ClusterPeer> members) =>
        Connect(members, Roster.Format(members.Select(PositionProtocol.AddressOf).Distinct(StringComparer.Ordinal)));

    /// <summary>
    /// Queries all other nodes of a roster and returns their highest position. Returns null if any of them does not report a position in
    /// the roster's epoch. Completes immediately if a peer is known to be unavailable.
    /// </summary>
    public async ValueTask<long?> FindHighestAsync(Roster roster)
    {
        var (members, links) = _group;
        if (members != roster.Members)
        {
            return null;
        }

        var isReady = true;
        foreach (var link in links)
        {
            isReady &= link.TryPrepare();
        }

        if (!isReady)
        {
            return null;
        }

        var queries = new ValueTask<VisiblePosition>[links.Length];
        for (var i = 0; i < queries.Length; i++)
        {
#pragma warning disable CA2012 // Each query is awaited once, below.
            queries[i] = links[i].QueryAsync();
#pragma warning restore CA2012
        }

        var highest = 0L;
        var isComplete = true;
        foreach (var query in queries)
        {
            var (epoch, position) = await query;
            highest = Math.Max(highest, position);
            isComplete = isComplete && epoch == roster.Epoch;
        }

        return isComplete ? highest : null;
    }

    /// <summary>
    /// Waits until this process may apply a commit. Readers do not query a process that is missing from the roster. Such a process must
    /// therefore wait until a peer has applied the commit. Otherwise, it could show its clients a commit that a later read misses.
    /// </summary>
    /// <param name="roster">The roster that applies before the commit, or null if there is none.</param>
    public async ValueTask WaitForTurnAsync(Roster? roster, long position, CancellationToken cancellationToken)
    {
        for (var attempt = 1; roster?.Contains(Self) == false && !IsConfirmed(); attempt++)
        {
            // Do not wait for the responses, because an unavailable peer must not delay the next query to the others.
            foreach (var link in _group.Links)
            {
                _ = ConfirmAsync(link);
            }

            if (!IsConfirmed())
            {
                await Task.Delay(PollDelays.DelayAfter(attempt), _time, cancellationToken);
            }
        }

        // The only member of a cluster has no peer to wait for. It can be missing from the roster after cluster recovery.
        bool IsConfirmed() =>
            Volatile.Read(ref _confirmed) >= position || _group is { Members: not null, Links.IsEmpty: true };
    }

    /// <inheritdoc/>
    public void Dispose() => Connect([], members: null);

    private async Task ConfirmAsync(IPositionLink link)
    {
        var position = (await link.QueryAsync()).Position;
        lock (_gate)
        {
            Volatile.Write(ref _confirmed, Math.Max(_confirmed, position));
        }
    }

    private void Connect(IEnumerable<ClusterPeer> peers, string? members)
    {
        Dictionary<string, IPositionLink> unused;
        lock (_gate)
        {
            unused = _links;
            _links = [];
            foreach (var peer in peers)
            {
                if (PositionProtocol.AddressOf(peer) is var address && address != Self && !_links.ContainsKey(address))
                {
                    _links[address] = unused.GetValueOrDefault(address) ?? _connect(peer);
                    unused.Remove(address);
                }
            }

            _group = new Group(members, [.. _links.Values]);
        }

        foreach (var link in unused.Values)
        {
            link.Dispose();
        }
    }

    private sealed record Group(string? Members, ImmutableArray<IPositionLink> Links);
}
