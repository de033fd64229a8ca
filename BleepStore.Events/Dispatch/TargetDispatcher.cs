using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>
/// Delivers events from the outbox (the queue of undelivered events) to one broker or webhook. Events are sent concurrently, but those for
/// the same object key stay in order. Memory use depends on the number of in-flight events, not on the size of the backlog.
/// </summary>
internal sealed class TargetDispatcher : IAsyncDisposable
{
    private const int PageSize = 500;
    private const int MaxListed = 20;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    // Wait briefly to batch events. Processing each one separately would cost more than the write that produced it.
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(25);

    private readonly EventTarget _target;
    private readonly DispatchContext _dispatch;
    private readonly TimeProvider _time;
    private readonly DeliveryTracker _tracker;
    private readonly DeliveryWindow _window;
    private readonly MessageSender _sender;
    private readonly List<Task> _sending = [];
    private readonly SemaphoreSlim _signal = new(0);
    private readonly WorkSignal _room = new();
    private long _position;

    /// <summary>Creates the dispatcher. Call <see cref="RunAsync"/> to start delivery.</summary>
    public TargetDispatcher(EventTarget target, DispatchContext dispatch)
    {
        _target = target;
        _dispatch = dispatch;
        _time = dispatch.Time;
        _tracker = new DeliveryTracker(target.Name, dispatch);
        _window = new DeliveryWindow(_tracker.Forget);
        _sender = new MessageSender(target, dispatch, _tracker);
    }

    /// <summary>Returns the oldest events on which the target has failed, and that hold up their keys.</summary>
    public ImmutableArray<StuckEvent> ListStuck() => _window.ListFailed(MaxListed);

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
        _window.Rewind();
        Wake();
    }

    /// <summary>Delivers events until canceled. Unacknowledged events stay in the outbox.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await _target.Released.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var recording = _tracker.RecordAsync(cancellationToken);

        // A step waits for as long as its target is unavailable, which the queue's own health check reports.
        using var job = _dispatch.Jobs.Track("event_dispatch", stallLimit: TimeSpan.MaxValue);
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
                _dispatch.Observer.Failed(_target.Name, e);
                await Task.Delay(PollInterval, _time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        await Task.WhenAll(_sending);
        await recording;
    }

    public async ValueTask DisposeAsync()
    {
        await _target.Sink.DisposeAsync();
        _signal.Dispose();
        _sender.Dispose();
        _tracker.Dispose();
    }

    private async Task WaitForEventsAsync(CancellationToken cancellationToken)
    {
        do
        {
            await _signal.WaitAsync(PollInterval, cancellationToken);
        } while (!_target.IsTold() && !_window.NeedsRescan);
        await Task.Delay(BatchDelay, _time, cancellationToken);
    }

    /// <summary>Starts delivering this target's events from the next outbox page. Returns whether more pages may follow.</summary>
    private async Task<bool> DispatchPageAsync(CancellationToken cancellationToken)
    {
        _sending.RemoveAll(task => task.IsCompleted);
        _position = _window.BeginRead(_position);
        _tracker.BeginRead();
        var page = await _dispatch.Metadata.ReadOutboxAsync(_position, PageSize, cancellationToken);
        var own = page.Where(row => EventRoute.IsFor(row.Target, _target.Name) && _dispatch.IsAllowed(row));
        var rows = own.Where(_tracker.TryTrack);
        foreach (var group in _target.IsPartitioned ? rows.Select(row => ImmutableArray.Create(row)) : Group(rows))
        {
            await WaitForRoomAsync(cancellationToken);
            if (_window.Add(group) is { } message)
            {
                _sending.Add(SendInTurnAsync(message, cancellationToken));
            }
        }

        _position = page.IsEmpty ? _position : page[^1].Sequence;
        return page.Length >= PageSize || _window.NeedsRescan;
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

    // A gap between the sequencers may be an event that has already been delivered. In an unversioned bucket, it is only a missing key.
    private static bool IsNext(OutboxEvent previous, OutboxEvent row) =>
        previous.Sequence == row.Sequence && (row.Order <= previous.Order + 1 || row.VersionId.Length == 0);

    private async ValueTask WaitForRoomAsync(CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        while (!_window.HasRoom(looksAhead: _sender.Gate.IsInDoubt))
        {
            await _room.WaitAsync(PollInterval, _time, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();

            // Failed messages become dead letters only while others succeed, so a window that is full of them still admits a few.
            if (_window.IsIdle && _time.GetElapsedTime(started) >= PollInterval)
            {
                return;
            }
        }
    }

    private async Task SendInTurnAsync(PendingMessage message, CancellationToken cancellationToken)
    {
        try
        {
            await message.Turn.Task.WaitAsync(cancellationToken);
            if (!message.Rows.IsEmpty)
            {
                await _sender.SendAsync(message.Rows, OnFailed, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The events stay in the outbox.
            return;
        }

        _window.Remove(message);
        _room.Set();
        if (_window.NeedsRescan)
        {
            Wake();
        }
        else if (message.Failure is not null && _window.IsEmpty)
        {
            _sender.Gate.OnEmpty();
        }

        void OnFailed(StuckEvent failure)
        {
            _window.SetFailure(message, failure);
            _room.Set();
        }
    }
}
