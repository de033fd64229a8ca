using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Limits the total number of connections across endpoints; Kestrel's own limit applies per endpoint. At the limit, a new connection
/// replaces an idle one. If every connection has a request in progress, the new connection is closed. Thread-safe.
/// </summary>
/// <param name="maxConnections">The maximum number of open connections.</param>
/// <param name="overflow">
/// An optional second limit. When <paramref name="maxConnections"/> is reached, additional connections count against the second limit.
/// </param>
/// <param name="maxRequests">The maximum number of concurrent requests that the open connections may be able to carry.</param>
internal sealed class ConnectionLimit(
    long maxConnections,
    ConnectionLimit? overflow = null,
    long maxRequests = long.MaxValue
)
{
    /// <summary>The maximum number of replaced connections that may still be sending a response. If there are more, the oldest one is aborted.</summary>
    public const int MaxClosing = 16;

    // The maximum number of connections to examine when looking for the one that has been idle longest.
    private const int MaxCandidates = 64;

    private readonly Lock _lock = new();
    private readonly LinkedList<Entry> _open = [];
    private readonly LinkedList<Entry> _closing = [];
    private long _requests;

    /// <summary>True if more than half of the connections are in use.</summary>
    public bool IsCrowded => _open.Count > maxConnections / 2;

    /// <summary>Counts an admitted connection as several requests instead of one. Idle connections are closed to make room.</summary>
    /// <returns>False if there is no room.</returns>
    public static bool TryMultiplex(ConnectionContext connection, int requests)
    {
        var (owner, node) = connection.Features.GetRequiredFeature<Admission>();
        owner.Remove(node);
        node.Value = node.Value with { Requests = requests };
        return (owner.TryAdd(node) ?? owner.TryReplaceIdle(node)) is not null;
    }

    /// <summary>
    /// Connection middleware that enforces the limit. Each connection must have a <see cref="ListenerFeature"/>. Register this middleware
    /// before TLS, so that no handshake is performed for a rejected connection.
    /// </summary>
    public ConnectionDelegate Enforce(ConnectionDelegate next) =>
        async connection =>
        {
            var node = new LinkedListNode<Entry>(
                new Entry(
                    connection,
                    connection.Features.GetRequiredFeature<ListenerFeature>(),
                    connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>()
                )
            );
            if (
                (TryAdd(node) ?? overflow?.TryAdd(node) ?? TryReplaceIdle(node) ?? overflow?.TryReplaceIdle(node))
                is not { } owner
            )
            {
                return;
            }

            connection.Features.Set(new Admission(owner, node));
            try
            {
                await next(connection);
            }
            finally
            {
                owner.Remove(node);
            }
        };

    /// <summary>Closes the idle connections now, and the others when their requests end. New connections are still accepted.</summary>
    public void CloseAll()
    {
        Entry[] open;
        lock (_lock)
        {
            open = [.. _open];
        }

        foreach (var entry in open)
        {
            entry.Lifetime.RequestClose();
        }
    }

    private ConnectionLimit? TryAdd(LinkedListNode<Entry> node)
    {
        lock (_lock)
        {
            if (_open.Count >= maxConnections || _requests + node.Value.Requests > maxRequests)
            {
                return null;
            }

            _open.AddLast(node);
            _requests += node.Value.Requests;
            return this;
        }
    }

    private ConnectionLimit? TryReplaceIdle(LinkedListNode<Entry> node)
    {
        while (TryCloseIdle())
        {
            if (TryAdd(node) is not null)
            {
                return this;
            }
        }

        return null;
    }

    private bool TryCloseIdle()
    {
        Entry replaced;
        Entry? overdue = null;
        lock (_lock)
        {
            if (FindIdle() is not { } idle)
            {
                return false;
            }

            replaced = idle.Value;
            Remove(idle);
            _closing.AddLast(idle);
            if (_closing is { Count: > MaxClosing, First: { } oldest })
            {
                overdue = oldest.Value;
                _closing.Remove(oldest);
            }
        }

        // Close gracefully, so that a buffered response is still delivered. RequestClose has no effect on a connection that is stalled in a
        // handshake or while sending headers. Therefore, abort the oldest closing connection when there are more than MaxClosing.
        replaced.Lifetime.RequestClose();
        try
        {
            overdue?.Connection.Abort();
        }
        catch (ObjectDisposedException)
        {
            // The connection has just ended.
        }

        return true;
    }

    private LinkedListNode<Entry>? FindIdle()
    {
        var candidates = new List<(LinkedListNode<Entry> Node, long Since)>();
        for (var left = _open.Count; left > 0 && candidates.Count < MaxCandidates; left--)
        {
            // Move examined connections to the end, so that the next search starts with different ones.
            var node = _open.First!;
            _open.Remove(node);
            _open.AddLast(node);
            if (node.Value.Listener.IdleSince is { } since)
            {
                candidates.Add((node, since));
            }
        }

        // A silent connection is one that has never sent a request. If most candidates are silent, evict a silent one, so that a connection
        // flood cannot displace active clients. Otherwise, evict the candidate that has been idle longest: a few silent connections are
        // probably clients that have just connected.
        var silent = candidates.FindAll(candidate => !candidate.Node.Value.Listener.HasServed);
        return candidates.Count == 0
            ? null
            : (silent.Count > candidates.Count / 2 ? silent : candidates).MinBy(candidate => candidate.Since).Node;
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        lock (_lock)
        {
            _requests -= node.List == _open ? node.Value.Requests : 0;
            node.List?.Remove(node);
        }
    }

    private sealed record Entry(
        ConnectionContext Connection,
        ListenerFeature Listener,
        IConnectionLifetimeNotificationFeature Lifetime,
        int Requests = 1
    );

    private sealed record Admission(ConnectionLimit Owner, LinkedListNode<Entry> Node);
}
