using System.Collections.Concurrent;

namespace BleepStore.S3.Pipeline.Live;

/// <summary>Feeds one watcher with the requests of the other servers, and tells it whenever a server's requests start or stop arriving.</summary>
internal sealed class PeerFollower(ITracePeers peers, TraceWatcher watcher, TimeProvider time)
{
    /// <summary>How often the servers are listed and failed connections are retried.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(3);

    /// <summary>Longer than two keep-alive intervals.</summary>
    public static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(12);

    private readonly Dictionary<string, Link> _links = new(StringComparer.Ordinal);

    // The request ID of the last error forwarded for each server name. It outlives a link, because a server can rejoin under a new name.
    private readonly ConcurrentDictionary<string, string> _lastErrors = new(StringComparer.Ordinal);
    private bool _isListFailing;

    /// <summary>Runs until canceled, and then closes its connections. Never throws.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (var isFirst = true; !cancellationToken.IsCancellationRequested; isFirst = false)
        {
            if (await FindPeersAsync(cancellationToken) is { } current)
            {
                await UpdateAsync(current, isFirst);
            }

            await Task.Delay(PollInterval, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(_links.Values.Select(link => link.DisposeAsync().AsTask()));
    }

    private async Task<TracePeer[]?> FindPeersAsync(CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(SilenceTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var current = await peers.ListAsync(either.Token);
            if (_isListFailing)
            {
                watcher.Notify(watcher.Server, TraceNotice.ListRecovered, "The list of servers is available again.");
            }

            _isListFailing = false;
            return current;
        }
        catch (Exception e)
        {
            if (!_isListFailing && !cancellationToken.IsCancellationRequested)
            {
                watcher.Notify(
                    watcher.Server,
                    TraceNotice.ListFailed,
                    $"Failed to list the servers, so the requests of some may be missing: {e.Message}"
                );
            }

            _isListFailing = true;
            return null;
        }
    }

    private async Task UpdateAsync(TracePeer[] current, bool isFirst)
    {
        foreach (var name in _links.Keys.Except(current.Select(peer => peer.Name), StringComparer.Ordinal).ToArray())
        {
            await _links[name].DisposeAsync();
            _links.Remove(name);
            watcher.Notify(name, TraceNotice.Left, $"{name} is no longer listed as a server of the store.");
        }

        foreach (var peer in current)
        {
            if (!_links.TryGetValue(peer.Name, out var link))
            {
                link = _links[peer.Name] = new Link(watcher, _lastErrors, isFirst, time);
            }

            link.Connect(peer);
        }
    }

    /// <summary>The connection to one server.</summary>
    private sealed class Link(
        TraceWatcher watcher,
        ConcurrentDictionary<string, string> lastErrors,
        bool isFromStart,
        TimeProvider time
    ) : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private Task _reading = Task.CompletedTask;
        private string? _reported;

        /// <summary>Connects unless a connection is open.</summary>
        public void Connect(TracePeer peer)
        {
            if (_reading.IsCompleted)
            {
                _reading = ReadAsync(peer);
            }
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _reading;
            _stop.Dispose();
        }

        private async Task ReadAsync(TracePeer peer)
        {
            using var silence = new CancellationTokenSource(SilenceTimeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, _stop.Token);
            var earlier = new List<TracedRequest>();
            var reason = "The connection was closed.";
            try
            {
                await foreach (var batch in peer.Watch(watcher.Filter, either.Token))
                {
                    silence.CancelAfter(SilenceTimeout);
                    Forward(peer, batch, earlier);
                }
            }
            catch (Exception e)
            {
                reason = silence.IsCancellationRequested
                    ? $"Nothing has arrived from it for {SilenceTimeout.TotalSeconds} seconds."
                    : e.Message;
            }

            if (!_stop.IsCancellationRequested)
            {
                Report(peer, TraceNotice.Missing, $"The requests of {peer.Name} are missing. {reason}");
            }
        }

        private void Forward(TracePeer peer, TraceLine[] batch, List<TracedRequest> earlier)
        {
            foreach (var line in batch)
            {
                switch (line)
                {
                    case TracedRequest { Earlier: true } error:
                        earlier.Add(error);
                        break;
                    case TracedRequest request:
                        Forward(request);
                        break;
                    case TraceNotice { Event: TraceNotice.Watching } notice:
                        Start(peer, notice, earlier);
                        earlier.Clear();
                        break;
                    case TraceNotice:
                        watcher.Add(line);
                        break;
                }
            }
        }

        private void Forward(TracedRequest request)
        {
            watcher.Add(request);
            if (request.Status >= StatusCodes.Status400BadRequest || request.Reason is not null)
            {
                lastErrors[request.Server] = request.RequestId;
            }
        }

        /// <summary>Forwards the earlier errors that no previous connection has delivered, and then announces the server.</summary>
        private void Start(TracePeer peer, TraceNotice notice, List<TracedRequest> earlier)
        {
            var delivered =
                earlier.FindLastIndex(error => lastErrors.GetValueOrDefault(error.Server) == error.RequestId) + 1;
            foreach (var error in earlier.Skip(delivered))
            {
                Forward(error);
            }

            var kind = isFromStart && _reported is null ? TraceNotice.Watching : TraceNotice.Joined;
            Report(peer, kind, $"Watching {peer.Name}.", notice.Count - delivered);
        }

        private void Report(TracePeer peer, string kind, string message, long? count = null)
        {
            if (message != _reported)
            {
                _reported = message;
                watcher.Notify(peer.Name, kind, message, count);
            }
        }
    }
}
