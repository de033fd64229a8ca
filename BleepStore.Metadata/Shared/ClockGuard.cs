using BleepStore.Metadata.Commands;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Prevents a single wrong clock from causing data to be deleted early. This class compares the server's clock with a reference clock (the
/// database's, the cluster's, or a <see cref="SteadyClock"/>).
/// If the two disagree, it uses whichever time keeps the data longer. The reference clock is read only
/// occasionally. In between, its time is estimated from the last reading and a monotonic timer. A jump in the server's clock is therefore
/// detected without a database request.
/// </summary>
internal sealed class ClockGuard(IReferenceClock reference, TimeProvider time, TimeSpan retryTimeout)
{
    // Clocks that differ by no more than this are considered to agree. The reference time may come from an HTTP Date header, which can be
    // two seconds behind.
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan MaxAgeWhileSkewed = TimeSpan.FromSeconds(5);

    private readonly RowStoreRetryPolicy _retries = new(time, retryTimeout);
    private readonly Lock _gate = new();
    private volatile Reading? _reading;
    private Task _refresh = Task.CompletedTask;
    private long? _refreshedAt;

    /// <summary>Creates the guard of a server whose database has no clock.</summary>
    public static ClockGuard ForSingleServer(TimeProvider time, Func<TimeSpan> uptime) =>
        new(new SteadyClock(time, uptime), time, retryTimeout: TimeSpan.Zero);

    /// <inheritdoc cref="IMetadataStore.CheckTimeAsync"/>
    public async ValueTask<TimeBounds> CheckAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (_reading is null)
        {
            _reading = await _retries.ReadAsync(ReadAsync, cancellationToken);
        }
        else if (IsRefreshDue(now, MaxAge))
        {
            await RefreshAsync().WaitAsync(cancellationToken);
        }

        return BoundsOf(now);
    }

    /// <summary>Corrects the timestamp of a command that starts or ends a retention or expiration period.</summary>
    public async ValueTask<MetadataCommand<TResult>> CorrectAsync<TResult>(
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        if (command is ConditionalWrite<TResult> conditional)
        {
            return conditional with { Write = await CorrectAsync(conditional.Write, cancellationToken) };
        }

        if (reference is SteadyClock && await IsSteadyAsync(command.Time, cancellationToken))
        {
            return command;
        }

        var corrected = command.Time;
        if (ChecksRetention(command))
        {
            var bounds = await CheckAsync(command.Time, cancellationToken);
            corrected = bounds.Earliest;

            // A delete marker starts the expiration period of the version that it hides. Use the later time so that the version does not
            // expire early.
            command = command switch
            {
                DeleteObjects delete => (MetadataCommand<TResult>)(object)(delete with { MarkerTime = bounds.Latest }),
                ExpireObjects expire => (MetadataCommand<TResult>)(object)(expire with { MarkerTime = bounds.Latest }),
                _ => command,
            };
        }
        else if (command is PutObject or EnqueueWrite or CreateUpload or PutPart or CompleteUpload or DeleteObjects)
        {
            // These writes can start a retention or expiration period but never end one, so they may proceed even if the reference clock is
            // unreachable. As long as the last reading agrees with the local clock, these writes use that reading regardless of its age.
            if (IsRefreshDue(command.Time, TimeSpan.MaxValue))
            {
                await RefreshAsync().WaitAsync(cancellationToken);
            }

            corrected = BoundsOf(command.Time).Latest;
        }

        return corrected == command.Time ? command
            : command is EnqueueWrite queued
                ? (MetadataCommand<TResult>)
                    (object)(queued with { Time = corrected, Write = queued.Write with { Time = corrected } })
            : command with { Time = corrected };
    }

    private static bool ChecksRetention(object command) =>
        command is ExpireObjects or SetObjectRetention or ImportRows { Replaces: true }
        || (command is DeleteObjects delete && delete.Keys.Any(key => key.VersionId is not null));

    // A command may carry an original time in the past, which needs no correction while the clock itself is right.
    private async ValueTask<bool> IsSteadyAsync(DateTimeOffset commandTime, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var bounds = await CheckAsync(now, cancellationToken);
        return bounds.Earliest == bounds.Latest && commandTime <= now + Tolerance;
    }

    private TimeBounds BoundsOf(DateTimeOffset now)
    {
        var other = _reading is { Time: { } read } reading ? read + time.GetElapsedTime(reading.ReceivedAt) : now;
        return (now - other).Duration() <= Tolerance ? new TimeBounds(now, now)
            : other < now ? new TimeBounds(other, now)
            : new TimeBounds(now, other);
    }

    private bool IsRefreshDue(DateTimeOffset now, TimeSpan maxAge)
    {
        var bounds = BoundsOf(now);
        return _reading is not { } reading
            || time.GetElapsedTime(reading.ReceivedAt)
                >= (bounds.Earliest == bounds.Latest ? maxAge : MaxAgeWhileSkewed);
    }

    // Concurrent callers share one request, and failed requests are rate-limited.
    private Task RefreshAsync()
    {
        lock (_gate)
        {
            if (
                _refresh.IsCompleted && (_refreshedAt is not { } last || time.GetElapsedTime(last) >= MaxAgeWhileSkewed)
            )
            {
                _refresh = TryReadAsync();
                _refreshedAt = time.GetTimestamp();
            }

            return _refresh;
        }
    }

    private async Task TryReadAsync()
    {
        try
        {
            var reading = await ReadAsync(CancellationToken.None);
            _reading = reading.Time is null && _reading?.Time is not null ? _reading : reading;
        }
        catch (RowStoreException)
        {
            // Keep the previous reading. It is still a valid lower bound for the reference clock's current time.
        }
    }

    private async ValueTask<Reading> ReadAsync(CancellationToken cancellationToken) =>
        new(await reference.ReadTimeAsync(cancellationToken), time.GetTimestamp());

    private sealed record Reading(DateTimeOffset? Time, long ReceivedAt);
}
