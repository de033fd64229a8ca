using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Events.Dispatch;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using Microsoft.Extensions.Hosting;

namespace BleepStore.Events.Delivery;

/// <summary>Event targets and delivery settings.</summary>
/// <param name="Targets">Each target's name, and a factory for its sink (the client that sends events to the target).</param>
/// <param name="GlobalTarget">The target that receives all events, if any.</param>
/// <param name="Dispatch">Retry and queue limits.</param>
internal sealed record DeliverySettings(
    ImmutableArray<(string Name, Func<IEventSink> Create)> Targets,
    string? GlobalTarget,
    DispatchSettings Dispatch
)
{
    /// <summary>Determines when a write is acknowledged to the client.</summary>
    public WriteMode Consistency { get; init; }

    /// <summary>Whether BleepStore's own events, as opposed to S3 notifications, use the CloudEvents format.</summary>
    public bool UsesCloudEvents { get; init; }

    /// <summary>The Redis targets that get their client from dependency injection.</summary>
    public ImmutableArray<(string Name, SinkSettings Settings)> RedisTargets { get; init; } = [];

    /// <summary>
    /// Maps a target's name to the accounts that may use the target, named as in the configuration. A target
    /// without a list has no entry. See <see cref="TargetAccess.IsReserved"/>.
    /// </summary>
    public ImmutableDictionary<string, ImmutableArray<string>> TargetAccounts { get; init; } =
        ImmutableDictionary<string, ImmutableArray<string>>.Empty;

    /// <summary>The retry settings of each target, by name. A target without an entry uses <see cref="Dispatch"/>.</summary>
    public ImmutableDictionary<string, DispatchSettings> TargetRetries { get; init; } =
        ImmutableDictionary<string, DispatchSettings>.Empty;

    /// <summary>The targets that are <see cref="EventTarget.IsPartitioned"/>.</summary>
    public ImmutableArray<string> PartitionedTargets { get; init; } = [];

    /// <summary>The targets that belong to this store alone, so that a copy never holds their events.</summary>
    public ImmutableArray<string> OwnTargets { get; init; } = [];

    /// <summary>The sink kind of <see cref="GlobalTarget"/>. Without a global target, the kinds of all targets, separated by commas.</summary>
    public string Backend { get; init; } = "";

    public static readonly DeliverySettings None = new([], GlobalTarget: null, new DispatchSettings());

    public bool HasTarget(string name) => Targets.Any(target => target.Name == name);
}

/// <summary>Supplies <see cref="EventFormatter.WriteAlternate"/>.</summary>
internal sealed record AlternateEventFormat(Action<Utf8JsonWriter, OutboxEvent> Write);

/// <summary>Replaces a target's sink factory with a factory that uses dependency injection.</summary>
internal sealed record HostedSink(string Target, Func<IEventSink> Create);

/// <summary>
/// Delivers events in the background from the outbox, the queue of undelivered events in the metadata. If several servers share a store,
/// only the maintenance leader (the server chosen for background work) delivers events. Its heartbeats report the delivery state to the
/// other servers. Without targets, this service stays idle until there are subscribers or events.
/// </summary>
internal sealed class EventDelivery : BackgroundService
{
    private readonly DeliverySettings _settings;
    private readonly DispatchContext _context;
    private readonly LiveEvents _live;
    private readonly HeldTargets _held;
    private readonly DeliveryCounts _counts;
    private readonly IServerPresence _heartbeat;
    private readonly BacklogSampler _backlog;
    private readonly IEnumerable<HostedSink> _hostedSinks;
    private readonly WorkSignal _hasEvents = new();
    private readonly ConcurrentDictionary<string, bool> _missing = new(StringComparer.Ordinal);
    private volatile EventDispatcher? _dispatcher;
    private volatile EventTarget[] _targets = [];
    private ImmutableArray<ServerRecord> _peers = [];
    private long _redrives;

    public EventDelivery(
        DeliverySettings settings,
        LiveEvents live,
        HeldTargets held,
        IMetadataStore metadata,
        S3EventRecord record,
        DeliveryCounts counts,
        TargetAccess access,
        IServerPresence heartbeat,
        IEnumerable<HostedSink> hostedSinks,
        JobRunner jobs,
        AlternateEventFormat? alternate = null
    )
    {
        _settings = settings;
        _live = live;
        _held = held;
        _counts = counts;
        _heartbeat = heartbeat;
        _hostedSinks = hostedSinks;
        var formatter = new EventFormatter(record)
        {
            UsesCloudEvents = settings.UsesCloudEvents,
            WriteAlternate = alternate?.Write,
        };
        _context = new DispatchContext(metadata, formatter, settings.Dispatch, counts, jobs.Time)
        {
            Jobs = jobs,
            IsAllowed = row => access.Allows(row.Target, row.Intent.BucketOwner),
        };
        _backlog = new BacklogSampler(_context, [.. settings.Targets.Select(target => target.Name)]);
        heartbeat.GetEventStatus = GetStatus;
        heartbeat.OnPeersRead += OnPeersRead;
    }

    /// <summary>The targets whose backlog is full. Writes that generate events for them must be rejected.</summary>
    public ImmutableArray<string> FullTargets =>
        _dispatcher?.FullTargets ?? _backlog.FullTargets.AddRange(LeaderStatus?.FullMissingTargets ?? []);

    public bool IsFull => !FullTargets.IsEmpty;

    /// <summary>The most recent outbox counts.</summary>
    public OutboxCounters Pending => _dispatcher?.Waiting ?? _backlog.Pending;

    public bool HasTargets => !_settings.Targets.IsEmpty;

    /// <summary>The targets that currently receive all events.</summary>
    public ImmutableArray<string> GlobalTargets =>
        _settings.GlobalTarget is { } all ? _live.Targets.Insert(0, all) : _live.Targets;

    private ServerEventStatus? LeaderStatus => _peers.FirstOrDefault(peer => peer.IsLeader)?.Events;

    /// <summary>Returns the state of each configured target, as reported by the server that delivers the events.</summary>
    public ImmutableArray<EventTargetStatus> GetTargets()
    {
        var reported = LeaderStatus?.Targets ?? [];
        return
        [
            .. _settings.Targets.Select(target =>
                reported.FirstOrDefault(status => status.Name == target.Name)
                ?? _counts.GetStatus(target.Name) with
                {
                    Stuck = _dispatcher?.ListStuck(target.Name) ?? [],
                }
            ),
        ];
    }

    /// <summary>Names the first target to which delivery is paused, and the reason. Returns null if there is none.</summary>
    public string? FindPauseReason() =>
        GetTargets().FirstOrDefault(target => target.PauseReason is not null) is { } paused
            ? $"{paused.Name}: {paused.PauseReason}"
            : null;

    /// <summary>
    /// Returns whether no target is paused and every broker is reachable. A server that does not deliver events has no connections, so it
    /// relies on the state that the delivering server reports.
    /// </summary>
    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken)
    {
        // Connecting can change a broker's queues and streams, so a held target is left alone.
        var sinks = _targets
            .Where(target => target.Released.IsCompleted)
            .Select(target => target.Sink)
            .OfType<IConnectedSink>();
        try
        {
            return GetTargets().All(target => target.PauseReason is null)
                && (
                    await Task.WhenAll(sinks.Select(sink => sink.IsConnectedAsync(cancellationToken)))
                        .WaitAsync(cancellationToken)
                ).All(isUp => isUp);
        }
        catch (Exception e)
            when (e is EventSinkUnavailableException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Signals that events may have been added to the outbox for these routes.</summary>
    public void OnCommitted(ImmutableArray<string> routes)
    {
        foreach (var route in routes)
        {
            if (!_live.TryClaim(route))
            {
                NoteIfMissing(route);
            }
        }

        if (_dispatcher is { } dispatcher)
        {
            dispatcher.Wake();
        }
        else
        {
            _backlog.RequestSample();
        }
    }

    /// <summary>Returns and forgets the targets that are not configured, but that the rules of a recent write named.</summary>
    public string[] TakeMissingTargets() => [.. _missing.Keys.Where(target => _missing.TryRemove(target, out _))];

    /// <summary>Makes the delivering server rescan the outbox after events have been requeued.</summary>
    public void Rewind()
    {
        _hasEvents.Set();
        _dispatcher?.Rewind();
        Interlocked.Increment(ref _redrives);
        _heartbeat.SendNow();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Yield();
        var hasWork = HasTargets || await HasQueuedEventsAsync(stoppingToken);
        var streaming = new LiveEventReader(_live, _context).RunAsync(stoppingToken);
        var sampling = HasTargets && _context.Metadata.IsShared ? _backlog.RunAsync(stoppingToken) : Task.CompletedTask;
        if (hasWork || await _hasEvents.WaitAsync(Timeout.InfiniteTimeSpan, _context.Time, stoppingToken))
        {
            var job = Job.Every("event_delivery", Timeout.InfiniteTimeSpan, DeliverAsync);
            await _heartbeat.RunWhileLeaderAsync(token => _context.Jobs.RunAsync(job, token), stoppingToken);
        }

        await Task.WhenAll(streaming, sampling);
    }

    private void NoteIfMissing(string route)
    {
        foreach (var (name, _) in _settings.Targets)
        {
            if (EventRoute.IsFor(route, name))
            {
                return;
            }
        }

        if (_missing.Count < MissingTargetSweeper.MaxTargets)
        {
            _missing[EventRoute.Parse(route).Target] = true;
        }

        // A leader without targets ignores the outbox until some server reports a redrive.
        if (Interlocked.Read(ref _redrives) == 0)
        {
            Rewind();
        }
    }

    private async Task<bool> HasQueuedEventsAsync(CancellationToken cancellationToken)
    {
        try
        {
            var counters = await _context.Metadata.CountEventsAsync(cancellationToken);
            return counters.Events > 0 || counters.DeadLetters >= _settings.Dispatch.MaxPending;
        }
        catch (Exception)
        {
            // The dispatcher checks again, and reports the error if it recurs.
            return true;
        }
    }

    private async Task DeliverAsync(CancellationToken cancellationToken)
    {
        await _held.RefreshAsync(cancellationToken);
        ImmutableArray<EventTarget> targets =
        [
            .. _settings.Targets.Select(target => new EventTarget(
                target.Name,
                _hostedSinks.FirstOrDefault(hosted => hosted.Target == target.Name)?.Create() ?? target.Create()
            )
            {
                Retries = _settings.TargetRetries.GetValueOrDefault(target.Name),
                Released = _held.WhenReleasedAsync(target.Name),
                IsPartitioned = _settings.PartitionedTargets.Contains(target.Name),
            }),
        ];

        // Claim only the live events that earlier servers left behind. A newer one may be for a stream whose heartbeat has not arrived yet.
        var start = _context.Metadata.PublishedSequence;
        await using var dispatcher = new EventDispatcher(targets, _context)
        {
            TryHandOff = row => row.Sequence <= start ? _live.TryClaim(row.Target) : LiveEvents.IsLive(row.Target),
        };
        _dispatcher = dispatcher;
        _targets = [.. targets];
        try
        {
            // The step is complete once the sinks exist. The dispatcher's loops report their own status.
            JobState.Current?.End();
            await dispatcher.RunAsync(cancellationToken);
        }
        finally
        {
            _dispatcher = null;
            _targets = [];
            _counts.ClearPauses();
        }
    }

    private ServerEventStatus? GetStatus()
    {
        var status = new ServerEventStatus(
            _live.OwnTarget,
            Interlocked.Read(ref _redrives),
            _dispatcher is null ? [] : GetTargets()
        )
        {
            FullMissingTargets = _dispatcher?.FullMissingTargets ?? [],
        };
        return status is { LiveTarget: null, Redrives: 0, Targets.IsEmpty: true, FullMissingTargets.IsEmpty: true }
            ? null
            : status;
    }

    private void OnPeersRead(ImmutableArray<ServerRecord> peers)
    {
        var previous = _peers;
        _peers = peers;
        _live.SetPeerTargets([.. peers.Select(peer => peer.Events?.LiveTarget).OfType<string>()]);
        if (peers.Any(peer => peer.Events is { Targets.IsEmpty: false } or { Redrives: > 0 }))
        {
            _hasEvents.Set();
        }

        if (_dispatcher is not { } dispatcher)
        {
            _backlog.RequestSample();
        }
        else if (
            peers.Any(peer =>
                peer.Events?.Redrives
                > (previous.FirstOrDefault(known => known.Boot == peer.Boot)?.Events?.Redrives ?? 0)
            )
        )
        {
            dispatcher.Rewind();
        }
    }
}
