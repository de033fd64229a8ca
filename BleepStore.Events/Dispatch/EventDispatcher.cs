using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>The dependencies shared by the event dispatchers.</summary>
/// <param name="Metadata">The store that contains the outbox, the queue of undelivered events.</param>
/// <param name="Formatter">Converts outbox rows to messages.</param>
internal sealed record DispatchContext(
    IMetadataStore Metadata,
    EventFormatter Formatter,
    DispatchSettings Settings,
    IDispatchObserver Observer,
    TimeProvider Time
)
{
    /// <summary>Records the status of the delivery loops.</summary>
    internal JobRunner Jobs { get; init; } = new(Time);

    /// <summary>Returns whether the account of an event's bucket may use the event's target.</summary>
    internal Func<OutboxEvent, bool> IsAllowed { get; init; } = _ => true;
}

/// <summary>
/// Delivers the events in the outbox (the queue of undelivered events) to each target independently. An unavailable target does not affect
/// other targets. It affects S3 requests only when its backlog is full.
/// </summary>
internal sealed class EventDispatcher : IAsyncDisposable
{
    // The backlog is counted periodically, not for each write, so a burst can exceed queue.max_pending.
    private static readonly TimeSpan CountInterval = TimeSpan.FromMilliseconds(500);
    private const int RowsPerCommand = 1000;

    private readonly DispatchContext _context;
    private readonly ImmutableArray<TargetDispatcher> _targets;
    private readonly ImmutableArray<string> _names;
    private readonly TargetBacklogs _backlogs;
    private readonly MissingTargetSweeper _sweeper;

    /// <summary>Creates the dispatcher. Call <see cref="RunAsync"/> to start delivery.</summary>
    /// <param name="targets">The configured targets. Events for any other target are dead-lettered.</param>
    public EventDispatcher(ImmutableArray<EventTarget> targets, DispatchContext context)
    {
        _context = context;
        _names = [.. targets.Select(target => target.Name)];
        _backlogs = new TargetBacklogs(context.Metadata, _names, context.Settings) { IsAllowed = context.IsAllowed };
        _targets = [.. targets.Select(target => new TargetDispatcher(target, context))];
        _sweeper = new MissingTargetSweeper(context, _names, FindUnroutableReason);
    }

    /// <summary>Whether any target's backlog is full. Requests that produce events for such a target must be rejected.</summary>
    public bool IsFull => !FullTargets.IsEmpty;

    /// <summary>The targets whose backlog is full.</summary>
    internal ImmutableArray<string> FullTargets => _backlogs.FullTargets.AddRange(FullMissingTargets);

    /// <inheritdoc cref="MissingTargetSweeper.FullTargets"/>
    internal ImmutableArray<string> FullMissingTargets => _sweeper.FullTargets;

    /// <summary>The most recently sampled queue sizes.</summary>
    public OutboxCounters Waiting { get; private set; }

    /// <summary>
    /// Called with a queued event whose target is not configured. Returns true if another component handles that event. Otherwise, the
    /// event is dead-lettered.
    /// </summary>
    internal Func<OutboxEvent, bool> TryHandOff { get; init; } = _ => false;

    /// <inheritdoc cref="TargetDispatcher.ListStuck"/>
    internal ImmutableArray<StuckEvent> ListStuck(string target) => _targets[_names.IndexOf(target)].ListStuck();

    /// <summary>Signals that new events are available.</summary>
    public void Wake()
    {
        foreach (var target in _targets)
        {
            target.Wake();
        }
    }

    /// <summary>Rescans the outbox after events have been requeued.</summary>
    public void Rewind()
    {
        _sweeper.Rewind();
        foreach (var target in _targets)
        {
            target.Rewind();
        }
    }

    /// <summary>Delivers events until canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll([
            .. _targets.Select(target => target.RunAsync(cancellationToken)),
            WatchAsync(cancellationToken),
        ]);

    public async ValueTask DisposeAsync()
    {
        foreach (var target in _targets)
        {
            await target.DisposeAsync();
        }
    }

    private string? FindUnroutableReason(OutboxEvent row)
    {
        if (!_names.Any(name => EventRoute.IsFor(row.Target, name)))
        {
            return TryHandOff(row) ? null : "The event's target is not configured.";
        }

        return _context.IsAllowed(row) ? null : "The bucket's account is not among the target's accounts.";
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        using var job = _context.Jobs.Track("event_backlog_check", log: error => _context.Observer.Failed("", error));
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                job.Begin();
                Waiting = await _context.Metadata.CountEventsAsync(cancellationToken);
                await _backlogs.UpdateAsync(Waiting.Events, cancellationToken);
                if (
                    _context.Settings.OnFull != FullOutbox.Block
                    && await _backlogs.FindExcessAsync(RowsPerCommand, cancellationToken) is { IsEmpty: false } excess
                )
                {
                    await EvictAsync(excess, cancellationToken);
                    job.End();
                    continue;
                }

                var hasMore = await _sweeper.SweepAsync(Waiting, cancellationToken);
                job.End();
                if (hasMore)
                {
                    continue;
                }
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                job.Fail(e);
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }

            await Task.Delay(CountInterval, _context.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // A backlog must stay under watch, because its size decides whether writes are rejected.
            if (Waiting.Events == 0)
            {
                await _context.Jobs.Rest.WaitForTickAsync(overdue: TimeSpan.Zero, new WorkSignal(), cancellationToken);
            }
        }
    }

    private async Task EvictAsync(ImmutableArray<OutboxEvent> oldest, CancellationToken cancellationToken)
    {
        var now = _context.Time.GetUtcNow();
        if (_context.Settings.OnFull == FullOutbox.DropOldest)
        {
            await _context.Metadata.ExecuteAsync(
                new AcknowledgeEvents { Time = now, Events = [.. oldest.Select(row => row.Place)] },
                cancellationToken
            );
        }
        else
        {
            await _context.Metadata.ExecuteAsync(
                new GiveUpEvents
                {
                    Time = now,
                    Letters =
                    [
                        .. oldest.Select(row => new DeadLetter(
                            row,
                            "Evicted because the event queue was full.",
                            Attempts: 0,
                            now
                        )),
                    ],
                },
                cancellationToken
            );
        }

        _context.Observer.Displaced(oldest.Length);
    }
}
