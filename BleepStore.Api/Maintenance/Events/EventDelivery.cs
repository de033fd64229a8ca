using System.Collections.Immutable;
using BleepStore.Api.Maintenance.Presence;
using BleepStore.Api.Rules.Content;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Events.Dispatch;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Maintenance.Events;

/// <summary>Event targets and delivery settings.</summary>
/// <param name="Targets">The name and sink factory of each target.</param>
/// <param name="GlobalTarget">The target that receives all events, if any.</param>
/// <param name="Dispatch">Retry and queue limits.</param>
internal sealed record DeliverySettings(ImmutableArray<(string Name, Func<IEventSink> Create)> Targets, string? GlobalTarget, DispatchSettings Dispatch)
{
    /// <summary>Determines when a write is acknowledged to the client.</summary>
    public WriteMode Consistency { get; init; }

    /// <summary>Whether BleepStore's own events, as opposed to S3 notifications, use the CloudEvents format.</summary>
    public bool UsesCloudEvents { get; init; }

    public static readonly DeliverySettings None = new([], GlobalTarget: null, new DispatchSettings());
}

/// <summary>
/// Delivers events in the background from the outbox, the queue of undelivered events in the metadata. Stays idle if there are no targets,
/// subscribers or pending events.
/// </summary>
internal sealed class EventDelivery : BackgroundService
{
    private readonly DeliverySettings _settings;
    private readonly IMetadataStore _metadata;
    private readonly DispatchContext _context;
    private readonly LiveEvents _live;
    private readonly DeliveryCounts _counts;
    private readonly Heartbeat _heartbeat;
    private EventDispatcher? _dispatcher;

    public EventDelivery(
        DeliverySettings settings, LiveEvents live, IMetadataStore metadata, StoreRegion region, DeliveryCounts counts, Heartbeat heartbeat, TimeProvider time)
    {
        _heartbeat = heartbeat;
        (_live, _counts) = (live, counts);
        _settings = settings;
        _metadata = metadata;
        var formatter = new EventFormatter(new S3EventRecord(region.Name, RequestIds.HostId)) { UsesCloudEvents = settings.UsesCloudEvents };
        _context = new DispatchContext(metadata, formatter, settings.Dispatch, counts, time);
    }

    /// <summary>True while the outbox is full and writes that generate events must be rejected.</summary>
    public bool IsFull => _dispatcher?.IsFull ?? false;

    /// <summary>The most recent outbox counts.</summary>
    public OutboxCounters Pending => _dispatcher?.Waiting ?? default;

    public bool HasTargets => !_settings.Targets.IsEmpty;

    /// <summary>Describes the first paused target, or returns null if none is paused.</summary>
    public string? FindPauseReason() => _counts.Targets.Select(target => target.Value.PauseReason is { } fault ? $"{target.Key}: {fault}" : null).FirstOrDefault(fault => fault is not null);

    /// <summary>The targets that currently receive all events.</summary>
    public ImmutableArray<string> GlobalTargets => (_settings.GlobalTarget, _live.HasSubscribers) switch
    {
        (null, false) => [],
        (null, true) => [LiveEvents.Name],
        ({ } all, false) => [all],
        ({ } all, true) => [all, LiveEvents.Name],
    };

    /// <summary>Signals that new events are available.</summary>
    public void Wake() => _dispatcher?.Wake();

    /// <summary>Rescans the outbox after events have been requeued.</summary>
    public void Rewind() => _dispatcher?.Rewind();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Yield();
        if (_settings.Targets.IsEmpty && (await _metadata.CountEventsAsync(stoppingToken)).Events == 0)
        {
            await _live.FirstSubscription.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _heartbeat.RunWhileLeaderAsync(DeliverAsync, stoppingToken);
    }

    private async Task DeliverAsync(CancellationToken cancellationToken)
    {
        ImmutableArray<EventTarget> targets = [.. _settings.Targets.Select(target => new EventTarget(target.Name, target.Create())), new EventTarget(LiveEvents.Name, _live) { IsTold = () => _live.HasSubscribers }];
        await using var dispatcher = new EventDispatcher(targets, _context);
        _dispatcher = dispatcher;
        await dispatcher.RunAsync(cancellationToken);
        _dispatcher = null;
    }
}
