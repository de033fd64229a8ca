using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>Sends each message to one target until it is accepted, becomes a dead letter, or is deleted from the outbox. Thread-safe.</summary>
internal sealed class MessageSender : IDisposable
{
    // Events on which a receiver hangs must not use up the connections that the other events need.
    private const int MaxConcurrentRetries = 16;

    // A message becomes a dead letter if it still fails after the target has accepted others for this long.
    private static readonly TimeSpan MaxTimeAlone = TimeSpan.FromHours(1);

    // Retries never end, so this caps how long delivery stays paused after a broker recovers.
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxFirstRetryDelay = TimeSpan.FromHours(1);

    private readonly EventTarget _target;
    private readonly DispatchContext _dispatch;
    private readonly DispatchSettings _settings;
    private readonly DeliveryTracker _tracker;
    private readonly RequestedPause _requestedPause;
    private readonly SemaphoreSlim _retries = new(MaxConcurrentRetries);

    public MessageSender(EventTarget target, DispatchContext dispatch, DeliveryTracker tracker)
    {
        _target = target;
        _dispatch = dispatch;
        _settings = target.Retries ?? dispatch.Settings;
        _tracker = tracker;
        _requestedPause = new RequestedPause(dispatch.Time);
        Gate = new OutageGate(target.Name, dispatch, DelayAfter);
    }

    public OutageGate Gate { get; }

    /// <summary>Completes when nothing of the message remains to be sent.</summary>
    /// <param name="onFailed">Called after each failure that the message may have caused.</param>
    public async Task SendAsync(
        ImmutableArray<OutboxEvent> rows,
        Action<StuckEvent> onFailed,
        CancellationToken cancellationToken
    )
    {
        var state = new SendState(rows);
        while (await AttemptAsync(state, cancellationToken) is { } failure)
        {
            if (failure is EventSinkUnavailableException { MayBeCausedByEvent: false })
            {
                continue;
            }

            var reason = failure is EventSinkUnavailableException or EventRefusedException
                ? failure.Message
                : $"{failure.GetType().Name}: {failure.Message}";
            if (CountFailure(state, failure, reason))
            {
                _tracker.MoveToDeadLetters(state.Rows, reason, state.Failures);
                return;
            }

            state.FailingSince ??= _dispatch.Time.GetUtcNow();
            onFailed(StuckEvent.Of(state.Rows, state.FailingSince.Value, reason));
            await Task.Delay(DelayAfter(state.Failures), _dispatch.Time, cancellationToken);
        }
    }

    public void Dispose()
    {
        Gate.Dispose();
        _retries.Dispose();
    }

    /// <summary>Counts a failure that the message may have caused, and returns whether it was the last.</summary>
    private bool CountFailure(SendState state, Exception failure, string reason)
    {
        state.Failures++;
        if (failure is not EventSinkUnavailableException)
        {
            // An unexpected error counts as a rejection, so that the event is not lost and does not block its key forever.
            state.Rejections++;
            var isRejected = state.Rejections >= _settings.MaxAttempts;
            _dispatch.Observer.Refused(_target.Name, state.Rows[0].Id, reason, isRejected);
            return isRejected;
        }

        // The retries of an hour are reported once.
        var isLast = state.TimeAlone >= MaxTimeAlone;
        if (isLast || (state.TimeAlone is not null && !state.IsReported))
        {
            state.IsReported = true;
            _dispatch.Observer.Refused(_target.Name, state.Rows[0].Id, reason, isLast);
        }

        return isLast;
    }

    /// <summary>Returns the failure, or null if nothing remains to be sent.</summary>
    private async Task<Exception?> AttemptAsync(SendState state, CancellationToken cancellationToken)
    {
        var isRetry = state.Failures > 0;
        await (isRetry ? _retries.WaitAsync(cancellationToken) : Task.CompletedTask);
        try
        {
            await Gate.EnterAsync(state.History, cancellationToken);
            await _requestedPause.WaitAsync(cancellationToken);
            await (isRetry ? ForgetDeletedAsync(state, cancellationToken) : Task.CompletedTask);
            if (state.Rows.IsEmpty)
            {
                Gate.OnInconclusive(state.History);
                return null;
            }

            state.TimeAlone = Gate.FindTimeAlone(state.History);
            await EventTracing.PublishAsync(
                _target.Name,
                _target.Sink,
                _dispatch.Formatter.Format(state.Rows),
                cancellationToken
            );
            Gate.OnAccepted();
            _dispatch.Observer.Delivered(_target.Name, _dispatch.Time.GetUtcNow() - state.Rows[0].Intent.Time);
            _tracker.Acknowledge(state.Rows);
            return null;
        }
        catch (EventSinkUnavailableException e)
        {
            _requestedPause.Extend(e.RetryAfter ?? TimeSpan.Zero);
            Gate.OnFailed(state.History, e);
            return e;
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            Gate.OnInconclusive(state.History);
            return e;
        }
        finally
        {
            if (isRetry)
            {
                _retries.Release();
            }
        }
    }

    // An operator can drop a failing event on any server, so only the outbox knows.
    private async Task ForgetDeletedAsync(SendState state, CancellationToken cancellationToken)
    {
        try
        {
            var stored = await _dispatch.Metadata.ReadOutboxAsync(
                state.Rows[0].Sequence - 1,
                limit: 1,
                cancellationToken
            );
            var places = stored.Select(row => row.Place).ToHashSet();
            _tracker.Forget(state.Rows.Where(row => !places.Contains(row.Place)));
            state.Rows = state.Rows.RemoveAll(row => !places.Contains(row.Place));
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // The metadata's failure is not the event's, so the retry goes ahead.
            _dispatch.Observer.Failed(_target.Name, e);
        }
    }

    // Exponential backoff with jitter, capped at 30 seconds unless the first delay is longer.
    private TimeSpan DelayAfter(int failures)
    {
        var first = _settings.RetryDelay;
        var cap = TimeSpan.FromTicks(Math.Clamp(first.Ticks, MaxRetryDelay.Ticks, MaxFirstRetryDelay.Ticks));

        // A zero delay would never grow, and retries against an unavailable target would spin.
        return new Backoff(
            TimeSpan.FromMilliseconds(Math.Max(1, first.TotalMilliseconds)),
            cap,
            Jitter: 0.25
        ).DelayAfter(failures);
    }

    private sealed class SendState(ImmutableArray<OutboxEvent> rows)
    {
        public ImmutableArray<OutboxEvent> Rows { get; set; } = rows;

        public SendHistory History { get; } = new();

        /// <summary>The result of <see cref="OutageGate.FindTimeAlone"/> when the last attempt began.</summary>
        public TimeSpan? TimeAlone { get; set; }

        public DateTimeOffset? FailingSince { get; set; }

        public int Failures { get; set; }

        public int Rejections { get; set; }

        public bool IsReported { get; set; }
    }
}
