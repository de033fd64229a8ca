namespace BleepStore.S3.Pipeline.Live;

/// <summary>Hands finished requests to their watchers, and keeps the latest errors. An unwatched success needs no lock or memory. Thread-safe.</summary>
/// <param name="getServer">Returns the name of this server.</param>
internal sealed class LiveRequests(Func<string> getServer, TimeProvider time) : IRequestObserver
{
    /// <summary>Also limits the whole store, because a watcher registers with every server.</summary>
    public const int MaxWatchers = 16;

    public const string TooManyWatchers =
        "The server has reached its limit of live request streams. Close another trace or Activity page.";

    private readonly Lock _lock = new();
    private readonly RecentErrors _errors = new();
    private volatile TraceWatcher[] _watchers = [];

    public string Server => getServer();

    public int WatcherCount => _watchers.Length;

    /// <summary>Registers a watcher, which the caller must dispose. Returns null if there are already <see cref="MaxWatchers"/>.</summary>
    public TraceWatcher? TryWatch(TraceFilter filter)
    {
        lock (_lock)
        {
            if (_watchers.Length == MaxWatchers)
            {
                return null;
            }

            var watcher = new TraceWatcher(filter, this, time);
            var earlier = filter.HasEarlierErrors ? _errors.Find(filter) : null;
            foreach (var error in earlier ?? [])
            {
                watcher.Add(error);
            }

            watcher.Notify(Server, TraceNotice.Watching, $"Watching {Server}.", earlier?.Length);
            _watchers = [.. _watchers, watcher];
            return watcher;
        }
    }

    public void Remove(TraceWatcher watcher)
    {
        lock (_lock)
        {
            _watchers = Array.FindAll(_watchers, other => other != watcher);
        }
    }

    public void Completed(in RequestSummary summary)
    {
        if (!TraceFilter.IsError(summary))
        {
            Publish(summary, plain: null, detailed: null);
            return;
        }

        if (ConsoleRequestFeature.IsExpectedMiss(summary))
        {
            return;
        }

        var plain = TracedRequest.Of(summary, Server, time.GetUtcNow());
        var detailed = WithHttp(plain, summary);
        var caller = TracedCaller.Of(summary);

        // Under the lock, a new watcher gets each error either as an earlier one or live, and all watchers get the errors in the same order.
        lock (_lock)
        {
            _errors.Add(detailed, caller);
            Publish(summary, plain, detailed);
        }
    }

    private static TracedRequest WithHttp(TracedRequest request, in RequestSummary summary) =>
        summary.Context is { } context ? request with { Http = TracedHttp.Of(context, summary.Query) } : request;

    /// <summary>Creates the entries that are null only if a watcher needs them.</summary>
    private void Publish(in RequestSummary summary, TracedRequest? plain, TracedRequest? detailed)
    {
        foreach (var watcher in _watchers)
        {
            if (!watcher.Filter.Matches(summary))
            {
                continue;
            }

            plain ??= TracedRequest.Of(summary, Server, time.GetUtcNow());
            if (watcher.Filter.HasHttp)
            {
                detailed ??= WithHttp(plain, summary);
                watcher.Add(detailed);
            }
            else
            {
                watcher.Add(plain);
            }
        }
    }
}
