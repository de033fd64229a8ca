using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>
/// Delivers events from the outbox (the queue of undelivered events) to one broker or webhook. Events are sent concurrently, but those for
/// the same object key stay in order. Memory use depends on the number of in-flight events, not on the size of the backlog.
/// </summary>
internal sealed class TargetDispatcher : IAsyncDisposable
{
    private const int PageSize = 500;
    private const int MaxInFlight = 1024;
    private const int LaneCount = 1024;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    // Wait briefly to batch events. Processing each one separately would cost more than the write that produced it.
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(25);

    // Retries never end, so this caps how long delivery stays paused after a broker recovers.
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxFirstRetryDelay = TimeSpan.FromHours(1);

    private readonly EventTarget _target;
    private readonly IMetadataStore _metadata;
    private readonly EventFormatter _formatter;
    private readonly DispatchSettings _settings;
    private readonly IDispatchObserver _observer;
    private readonly TimeProvider _time;
    private readonly Func<OutboxEvent, bool> _isAllowed;
    private readonly DeliveryTracker _tracker;
    private readonly JobRunner _jobs;
    private readonly RequestedPause _requestedPause;
    private readonly Task[] _lanes = [.. Enumerable.Repeat(Task.CompletedTask, LaneCount)];
    private readonly SemaphoreSlim _slots = new(MaxInFlight);
    private readonly SemaphoreSlim _signal = new(0);
    private readonly SemaphoreSlim _probe = new(1);
    private long _position;
    private int _failures;

    /// <summary>Creates the dispatcher. Call <see cref="RunAsync"/> to start delivery.</summary>
    public TargetDispatcher(EventTarget target, DispatchContext dispatch)
    {
        _target = target;
        _isAllowed = dispatch.IsAllowed;
        _jobs = dispatch.Jobs;
        (_metadata, _formatter, _settings, _observer, _time) = dispatch;
        _settings = target.Retries ?? _settings;
        _requestedPause = new RequestedPause(_time);
        _tracker = new DeliveryTracker(target.Name, dispatch);
    }

    /// <summary>Signals that new events may be available.</summary>
    public void Wake()
    {
        if (_signal.CurrentCount == 0)
        {
            _signal.Release();
        }
    }

    /// <summary>Rescans the outbox from the start to find requeued events.</summary>
    public void Rewind()
    {
        Interlocked.Exchange(ref _position, -1);
        Wake();
    }

    /// <summary>Delivers events until canceled. Unacknowledged events stay in the outbox.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await _target.Released.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var recording = _tracker.RecordAsync(cancellationToken);

        // A step waits for as long as its target is unavailable, which the queue's own health check reports.
        using var job = _jobs.Track("event_dispatch", stallLimit: TimeSpan.MaxValue);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                job.Begin();
                var hasMore = await DispatchPageAsync(cancellationToken);
                job.End();
                if (!hasMore)
                {
                    await WaitForEventsAsync(cancellationToken);
                }
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                break;
            }
            catch (Exception e)
            {
                job.Fail(e.Message);
                _observer.Failed(_target.Name, e);
                await Task.Delay(PollInterval, _time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        await Task.WhenAll(_lanes);
        await recording;
    }

    public async ValueTask DisposeAsync()
    {
        await _target.Sink.DisposeAsync();
        _slots.Dispose();
        _signal.Dispose();
        _probe.Dispose();
        _tracker.Dispose();
    }

    private async Task WaitForEventsAsync(CancellationToken cancellationToken)
    {
        do
        {
            await _signal.WaitAsync(PollInterval, cancellationToken);
        } while (!_target.IsTold() && Volatile.Read(ref _position) >= 0);
        await Task.Delay(BatchDelay, _time, cancellationToken);
    }

    /// <summary>Starts delivering this target's events from the next outbox page. Returns whether more pages may follow.</summary>
    private async Task<bool> DispatchPageAsync(CancellationToken cancellationToken)
    {
        Interlocked.CompareExchange(ref _position, 0, -1);
        var position = Volatile.Read(ref _position);
        var page = await _metadata.ReadOutboxAsync(position, PageSize, cancellationToken);
        var own = page.Where(row => EventRoute.IsFor(row.Target, _target.Name) && _isAllowed(row));
        var rows = own.Where(_tracker.TryTrack);
        foreach (var delivery in _target.IsPartitioned ? rows.Select(row => ImmutableArray.Create(row)) : Group(rows))
        {
            await _slots.WaitAsync(cancellationToken);
            Start(delivery, cancellationToken);
        }

        // Advance the position only if Rewind has not reset it in the meantime.
        Interlocked.CompareExchange(ref _position, page.IsEmpty ? position : page[^1].Sequence, position);
        return page.Length >= PageSize || Volatile.Read(ref _position) < 0;
    }

    /// <summary>
    /// Groups rows into messages. Normally, each row is one message. In BleepStore's own event format, consecutive rows from one batch delete
    /// form a single message. It has the sequencer of its first row, so it must not span another event, which may be about one of its keys.
    /// </summary>
    public static IEnumerable<ImmutableArray<OutboxEvent>> Group(IEnumerable<OutboxEvent> rows)
    {
        var batch = ImmutableArray.CreateBuilder<OutboxEvent>();
        foreach (var row in rows)
        {
            var isNative = EventRoute.Parse(row.Target).ConfigurationId is null;
            var isBatched = isNative && row.Intent.Type == EventTypes.ObjectsDeleted;
            if (batch.Count > 0 && (!IsNext(batch[^1], row) || (isNative && !isBatched)))
            {
                yield return batch.DrainToImmutable();
            }

            if (isBatched)
            {
                batch.Add(row);
            }
            else
            {
                yield return [row];
            }
        }

        if (batch.Count > 0)
        {
            yield return batch.DrainToImmutable();
        }
    }

    // In a versioned bucket, a gap between the sequencers may be an event that has already been delivered.
    private static bool IsNext(OutboxEvent previous, OutboxEvent row) =>
        previous.Sequence == row.Sequence && (row.Order <= previous.Order + 1 || S3EventRecord.FindVersionId(row) is null);

    private void Start(ImmutableArray<OutboxEvent> rows, CancellationToken cancellationToken)
    {
        var lanes = rows.Select(row => (int)((uint)HashCode.Combine(row.Bucket, row.Key) % LaneCount))
            .Distinct()
            .ToList();
        var previous = lanes.Count == 1 ? _lanes[lanes[0]] : Task.WhenAll(lanes.Select(lane => _lanes[lane]));
        var sending = SendAfterAsync(previous, rows, cancellationToken);
        lanes.ForEach(lane => _lanes[lane] = sending);
    }

    private async Task SendAfterAsync(
        Task previous,
        ImmutableArray<OutboxEvent> rows,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await previous;
            await SendAsync(rows, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The events stay in the outbox.
        }
        finally
        {
            _slots.Release();
        }
    }

    private async Task SendAsync(ImmutableArray<OutboxEvent> rows, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; )
        {
            string reason;
            try
            {
                if (await TryPublishAsync(_formatter.Format(rows), cancellationToken))
                {
                    _observer.Delivered(_target.Name, _time.GetUtcNow() - rows[0].Intent.Time);
                    _tracker.Acknowledge(rows);
                    return;
                }

                continue;
            }
            catch (EventRefusedException e)
            {
                reason = e.Message;
            }
            catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
            {
                // Treat an unexpected error as a rejection, so that the event is not lost and does not block later events forever.
                reason = $"{e.GetType().Name}: {e.Message}";
            }

            var isLast = attempt >= _settings.MaxAttempts;
            _observer.Refused(_target.Name, rows[0].Id, reason, isLast);
            if (isLast)
            {
                _tracker.MoveToDeadLetters(rows, reason, attempt);
                return;
            }

            await Task.Delay(DelayAfter(attempt, _settings.RetryDelay), _time, cancellationToken);
            attempt++;
        }
    }

    /// <summary>
    /// Publishes a message, or returns false if the target is unavailable. During an outage, only one event at a time is sent to test
    /// the target, with exponential backoff. The other events wait.
    /// </summary>
    private async Task<bool> TryPublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        var isProbe = false;
        if (Volatile.Read(ref _failures) > 0)
        {
            await _probe.WaitAsync(cancellationToken);
            isProbe = Volatile.Read(ref _failures) > 0;
            if (!isProbe)
            {
                _probe.Release();
            }
        }

        try
        {
            if (isProbe)
            {
                await Task.Delay(DelayAfter(_failures, _settings.RetryDelay), _time, cancellationToken);
            }

            await _requestedPause.WaitAsync(cancellationToken);
            await EventTracing.PublishAsync(_target.Name, _target.Sink, message, cancellationToken);
            if (Interlocked.Exchange(ref _failures, 0) > 0)
            {
                _observer.Resumed(_target.Name);
            }

            return true;
        }
        catch (EventSinkUnavailableException e)
        {
            _requestedPause.Extend(e.RetryAfter ?? TimeSpan.Zero);
            if (isProbe)
            {
                Interlocked.Increment(ref _failures);
            }
            else if (Interlocked.CompareExchange(ref _failures, 1, 0) == 0)
            {
                _observer.Paused(_target.Name, e.Message);
            }

            return false;
        }
        finally
        {
            if (isProbe)
            {
                _probe.Release();
            }
        }
    }

    // Exponential backoff with jitter, capped at 30 seconds unless the first delay is longer.
    private static TimeSpan DelayAfter(int attempt, TimeSpan first)
    {
        var cap = TimeSpan.FromTicks(Math.Clamp(first.Ticks, MaxRetryDelay.Ticks, MaxFirstRetryDelay.Ticks));

        // A zero delay would never grow, and retries against an unavailable target would spin.
        return new Backoff(
            TimeSpan.FromMilliseconds(Math.Max(1, first.TotalMilliseconds)),
            cap,
            Jitter: 0.25
        ).DelayAfter(attempt);
    }
}
