using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>One message on its way to a target. Only the <see cref="DeliveryWindow"/> changes its rows, and only before its turn.</summary>
internal sealed class PendingMessage(ImmutableArray<OutboxEvent> rows)
{
    public ImmutableArray<OutboxEvent> Rows { get; set; } = rows;

    /// <summary>Completes when no earlier message has any of its keys.</summary>
    public TaskCompletionSource Turn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The number of its keys that have an earlier message.</summary>
    public int Blockers { get; set; }

    /// <summary>Set once the target has failed on this message.</summary>
    public StuckEvent? Failure { get; set; }
}

/// <summary>
/// Holds the part of a target's backlog that is in memory, and keeps each key's messages in order. A message that has failed takes no room
/// from other keys: it is counted separately, and the later events of its keys go back to the outbox. Thread-safe.
/// </summary>
/// <param name="onSkipped">Receives the rows that are left in the outbox. A rescan finds them again.</param>
internal sealed class DeliveryWindow(Action<IEnumerable<OutboxEvent>> onSkipped)
{
    internal const int MaxActive = 1024;
    private const int MaxMessages = 10_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Bucket, string Key), Lane> _lanes = [];
    private readonly HashSet<PendingMessage> _failed = [];
    private readonly List<(string Bucket, string Key)> _reopened = [];
    private long _rescanAfter = long.MaxValue;
    private int _count;

    /// <summary>Whether every message in memory has failed.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_lock)
            {
                return _count == _failed.Count;
            }
        }
    }

    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    public bool NeedsRescan => Volatile.Read(ref _rescanAfter) != long.MaxValue;

    /// <summary>Returns whether another message fits.</summary>
    /// <param name="looksAhead">True while the target may only be failing on the oldest events, so that newer ones are needed to test it.</param>
    public bool HasRoom(bool looksAhead)
    {
        lock (_lock)
        {
            return _count < MaxMessages && (looksAhead || _count - _failed.Count < MaxActive);
        }
    }

    /// <summary>Queues a message, without the rows whose key is waiting for a failed one. Returns null if no row remains.</summary>
    public PendingMessage? Add(ImmutableArray<OutboxEvent> rows)
    {
        lock (_lock)
        {
            var message = new PendingMessage(rows);
            foreach (var key in KeysOf(rows))
            {
                var lane = _lanes.GetValueOrDefault(key) ?? (_lanes[key] = new Lane());
                if (lane.IsClosed)
                {
                    Skip(message, key, lane);
                    continue;
                }

                message.Blockers += lane.Messages.Count > 0 ? 1 : 0;
                lane.Messages.Enqueue(message);
            }

            if (message.Rows.IsEmpty)
            {
                return null;
            }

            _count++;
            StartIfFirst(message);
            return message;
        }
    }

    /// <summary>Records a failure of a message whose turn has come, and returns the later events of its keys to the outbox.</summary>
    public void SetFailure(PendingMessage message, StuckEvent failure)
    {
        lock (_lock)
        {
            message.Failure = failure;
            if (!_failed.Add(message))
            {
                return;
            }

            foreach (var key in KeysOf(message.Rows))
            {
                var lane = _lanes[key];
                foreach (var later in lane.Messages.Skip(1))
                {
                    Skip(later, key, lane);
                    Unblock(later);
                }

                lane.Messages.Clear();
                lane.Messages.Enqueue(message);
            }
        }
    }

    /// <summary>Removes a message whose turn has come, and starts the next ones.</summary>
    public void Remove(PendingMessage message)
    {
        lock (_lock)
        {
            _count--;
            _failed.Remove(message);
            foreach (var key in KeysOf(message.Rows))
            {
                var lane = _lanes[key];
                lane.Messages.Dequeue();
                if (lane.Messages.TryPeek(out var next))
                {
                    Unblock(next);
                }
                else if (lane.FirstSkipped is { } sequence)
                {
                    // The lane stays closed until the rescan begins, or a later event could overtake the skipped ones.
                    _reopened.Add(key);
                    _rescanAfter = Math.Min(_rescanAfter, sequence - 1);
                }
                else
                {
                    _lanes.Remove(key);
                }
            }
        }
    }

    /// <summary>Requests a rescan of the whole outbox.</summary>
    public void Rewind()
    {
        lock (_lock)
        {
            _rescanAfter = 0;
        }
    }

    /// <summary>Returns the sequence number after which the caller must read next: its own position, or an earlier one for a rescan.</summary>
    public long BeginRead(long position)
    {
        lock (_lock)
        {
            _reopened.ForEach(key => _lanes.Remove(key));
            _reopened.Clear();
            return Math.Min(position, Interlocked.Exchange(ref _rescanAfter, long.MaxValue));
        }
    }

    /// <summary>Returns the oldest messages that have failed.</summary>
    public ImmutableArray<StuckEvent> ListFailed(int limit)
    {
        lock (_lock)
        {
            return
            [
                .. _failed.OrderBy(message => message.Rows[0].Place).Take(limit).Select(message => message.Failure!),
            ];
        }
    }

    private static IEnumerable<(string Bucket, string Key)> KeysOf(ImmutableArray<OutboxEvent> rows) =>
        rows.Length == 1 ? [(rows[0].Bucket, rows[0].Key)] : rows.Select(row => (row.Bucket, row.Key)).Distinct();

    private static void Unblock(PendingMessage message)
    {
        message.Blockers--;
        StartIfFirst(message);
    }

    private static void StartIfFirst(PendingMessage message)
    {
        if (message.Blockers == 0)
        {
            message.Turn.SetResult();
        }
    }

    private void Skip(PendingMessage message, (string Bucket, string Key) key, Lane lane)
    {
        var skipped = message.Rows.Where(row => (row.Bucket, row.Key) == key).ToList();
        message.Rows = message.Rows.RemoveAll(row => (row.Bucket, row.Key) == key);
        lane.FirstSkipped = Math.Min(lane.FirstSkipped ?? long.MaxValue, skipped[0].Sequence);
        if (lane.Messages.Count == 0)
        {
            _rescanAfter = Math.Min(_rescanAfter, skipped[0].Sequence - 1);
        }

        onSkipped(skipped);
    }

    /// <summary>The messages of one key, oldest first.</summary>
    private sealed class Lane
    {
        public Queue<PendingMessage> Messages { get; } = [];

        /// <summary>The sequence number of the key's first event that was left in the outbox.</summary>
        public long? FirstSkipped { get; set; }

        public bool IsClosed =>
            FirstSkipped is not null || (Messages.TryPeek(out var first) && first.Failure is not null);
    }
}
