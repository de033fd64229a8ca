using System.Collections.Concurrent;
using System.Text;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata.Records;
using Microsoft.Extensions.Logging;

namespace BleepStore.Events.Delivery;

/// <summary>Delivery statistics for one target since startup.</summary>
internal sealed class TargetCounts
{
    private long _delivered;
    private long _rejected;
    private long _deadLettered;
    private long _latencyTicks;

    public long Delivered => Interlocked.Read(ref _delivered);

    public long Rejected => Interlocked.Read(ref _rejected);

    /// <summary>The events whose delivery has ended, either with an acknowledgment or in the dead-letter queue.</summary>
    public long Consumed => Delivered + Interlocked.Read(ref _deadLettered);

    /// <summary>The sum of the latencies of all delivered events. Each latency is the time from creation to acknowledgment.</summary>
    public TimeSpan Latency => new(Interlocked.Read(ref _latencyTicks));

    /// <summary>The reason delivery is paused, or null if it is running.</summary>
    public string? PauseReason { get; set; }

    public void Add(TimeSpan latency)
    {
        Interlocked.Increment(ref _delivered);
        Interlocked.Add(ref _latencyTicks, latency.Ticks);
    }

    public void AddRejection() => Interlocked.Increment(ref _rejected);

    public void AddDeadLetter() => Interlocked.Increment(ref _deadLettered);
}

/// <summary>Counts and logs event delivery results. Thread-safe.</summary>
internal sealed partial class DeliveryCounts(ILogger<DeliveryCounts> logger) : IDispatchObserver
{
    private const int MaxLabelLength = 128;

    private readonly ConcurrentDictionary<string, TargetCounts> _targets = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _discarded = new(StringComparer.Ordinal);

    /// <summary>The number of discarded events for each target that has had events that it could not take.</summary>
    public IEnumerable<KeyValuePair<string, long>> Discarded => _discarded;

    /// <summary>Statistics for every target with at least one delivery attempt.</summary>
    public IEnumerable<KeyValuePair<string, TargetCounts>> Targets => _targets;

    /// <summary>Called with the target and the latency of each delivered event.</summary>
    public Action<string, TimeSpan>? OnDelivered { get; set; }

    public long CountConsumed(string target) => _targets.GetValueOrDefault(target)?.Consumed ?? 0;

    public long CountDiscarded(string target) => _discarded.GetValueOrDefault(ToLabel(target));

    public EventTargetStatus GetStatus(string target) =>
        _targets.TryGetValue(target, out var counts)
            ? new(target, counts.Delivered, counts.Rejected, counts.PauseReason)
            : new(target, Delivered: 0, Rejected: 0, PauseReason: null);

    /// <summary>
    /// Clears the paused state of all targets. Call this when the server stops delivering events, because it can then no longer detect that
    /// a target has recovered.
    /// </summary>
    public void ClearPauses()
    {
        foreach (var counts in _targets.Values)
        {
            counts.PauseReason = null;
        }
    }

    public void Delivered(string target, TimeSpan sinceItHappened)
    {
        // The event may come from a server whose clock is ahead.
        var latency = sinceItHappened < TimeSpan.Zero ? TimeSpan.Zero : sinceItHappened;
        OnDelivered?.Invoke(target, latency);
        Of(target).Add(latency);
    }

    public void Refused(string target, string eventId, string reason, bool isLast)
    {
        Of(target).AddRejection();
        if (isLast)
        {
            Of(target).AddDeadLetter();
            Log.DeadLettered(logger, eventId, target, reason);
        }
        else
        {
            Log.Rejected(logger, eventId, target, reason);
        }
    }

    public void Paused(string target, string reason)
    {
        Of(target).PauseReason = reason;
        Log.Paused(logger, target, reason);
    }

    public void Resumed(string target)
    {
        Of(target).PauseReason = null;
        Log.Resumed(logger, target);
    }

    public void Displaced(int events) => Log.Evicted(logger, events);

    public void Unroutable(string target, string reason, int discarded)
    {
        var label = ToLabel(target);
        if (!_discarded.ContainsKey(label) && _discarded.Count >= MissingTargetSweeper.MaxTargets)
        {
            label = "*";
        }

        if (_discarded.TryAdd(label, 0))
        {
            Log.Unroutable(logger, label, reason);
        }

        // Log each time that the count doubles.
        var total = _discarded.AddOrUpdate(label, discarded, (_, before) => before + discarded);
        if (long.LeadingZeroCount(total) < long.LeadingZeroCount(total - discarded))
        {
            Log.Discarded(logger, label, total);
        }
    }

    public void Failed(string target, Exception exception) => Log.Failed(logger, target, exception);

    // The name of a missing target is whatever a bucket's owner wrote.
    private static string ToLabel(string target) =>
        string.Concat(target.EnumerateRunes().Where(rune => !Rune.IsControl(rune)).Take(MaxLabelLength));

    private TargetCounts Of(string target) => _targets.GetOrAdd(target, _ => new TargetCounts());

    private static partial class Log
    {
        [LoggerMessage(
            1501,
            LogLevel.Warning,
            "Event {EventId} was rejected by {Target} and will be retried: {Reason}"
        )]
        public static partial void Rejected(ILogger logger, string eventId, string target, string reason);

        [LoggerMessage(
            1502,
            LogLevel.Error,
            "Event {EventId} was rejected by {Target} and moved to the dead-letter queue (retry it with 'bleepstore events redrive'): {Reason}"
        )]
        public static partial void DeadLettered(ILogger logger, string eventId, string target, string reason);

        [LoggerMessage(
            1503,
            LogLevel.Warning,
            "Paused event delivery to {Target}; events are queued until it recovers: {Reason}"
        )]
        public static partial void Paused(ILogger logger, string target, string reason);

        [LoggerMessage(1504, LogLevel.Information, "Resumed event delivery to {Target}")]
        public static partial void Resumed(ILogger logger, string target);

        [LoggerMessage(1505, LogLevel.Warning, "Event queue full; evicted the {Count} oldest events")]
        public static partial void Evicted(ILogger logger, int count);

        [LoggerMessage(1506, LogLevel.Error, "Event delivery to {Target} failed; retrying")]
        public static partial void Failed(ILogger logger, string target, Exception exception);

        [LoggerMessage(
            1507,
            LogLevel.Warning,
            "Moving events for {Target} to the dead-letter queue (retry them with 'bleepstore events redrive'): {Reason}"
        )]
        public static partial void Unroutable(ILogger logger, string target, string reason);

        [LoggerMessage(
            1508,
            LogLevel.Warning,
            "Discarding the oldest events for the missing target {Target}, because its backlog is full. Discarded since startup: {Count}"
        )]
        public static partial void Discarded(ILogger logger, string target, long count);
    }
}
