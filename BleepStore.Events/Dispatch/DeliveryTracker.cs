using System.Collections.Immutable;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>
/// Tracks in-flight events and records their delivery results in batches. A delivered event is removed from the queue, and an undeliverable
/// event becomes a dead letter (it is set aside until it is resent or discarded).
/// </summary>
internal sealed class DeliveryTracker(string target, DispatchContext dispatch) : IDisposable
{
    private const int RowsPerCommand = 1000;
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly HashSet<(long Sequence, int Ordinal)> _inFlight = [];
    private readonly HashSet<(long Sequence, int Ordinal)> _acknowledged = [];
    private readonly Queue<(OutboxEvent Row, DeadLetter? Letter)> _completed = [];
    private readonly SemaphoreSlim _signal = new(0);

    /// <summary>Call it before each read of the outbox. A page can contain events that are acknowledged while it is processed.</summary>
    public void BeginRead()
    {
        lock (_lock)
        {
            _inFlight.ExceptWith(_acknowledged);
            _acknowledged.Clear();
        }
    }

    /// <summary>Marks an event as in flight. Returns false if it already is.</summary>
    public bool TryTrack(OutboxEvent row)
    {
        lock (_lock)
        {
            return _inFlight.Add(row.Place);
        }
    }

    /// <summary>Stops tracking events that have no result.</summary>
    public void Forget(IEnumerable<OutboxEvent> rows)
    {
        lock (_lock)
        {
            _inFlight.ExceptWith(rows.Select(row => row.Place));
        }
    }

    public void Acknowledge(ImmutableArray<OutboxEvent> rows) => Complete(rows.Select(row => (row, (DeadLetter?)null)));

    public void MoveToDeadLetters(ImmutableArray<OutboxEvent> rows, string reason, int attempts)
    {
        var now = dispatch.Time.GetUtcNow();
        Complete(rows.Select(row => (row, (DeadLetter?)new DeadLetter(row, reason, attempts, now))));
    }

    /// <summary>Writes delivery results to the metadata store until canceled, and then writes any remaining results.</summary>
    public async Task RecordAsync(CancellationToken cancellationToken)
    {
        using var job = dispatch.Jobs.Track("event_acknowledgment");
        while (true)
        {
            await _signal.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(BatchDelay, dispatch.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (Take() is { Count: > 0 } batch)
            {
                try
                {
                    job.Begin();
                    await WriteAsync(batch);
                    job.End();
                }
                catch (Exception e) when (!cancellationToken.IsCancellationRequested)
                {
                    dispatch.Observer.Failed(target, e);
                    job.Fail(e.Message);
                    Complete(batch, isNew: false);
                    await Task.Delay(RetryDelay, dispatch.Time, cancellationToken)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
                catch (Exception e)
                {
                    // The server is stopping. These events are redelivered after the restart.
                    dispatch.Observer.Failed(target, e);
                    return;
                }
            }

            if (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }

    public void Dispose() => _signal.Dispose();

    private async Task WriteAsync(List<(OutboxEvent Row, DeadLetter? Letter)> batch)
    {
        var letters = batch.Select(end => end.Letter).OfType<DeadLetter>().ToImmutableArray();
        if (letters.Length > 0)
        {
            // Stop tracking the events before they become dead letters. A dead letter can be requeued immediately. If the event were still
            // tracked at that point, the dispatcher would consider it in flight and skip it.
            Forget(letters.Select(letter => letter.Event));
            await dispatch.Metadata.ExecuteAsync(
                new GiveUpEvents { Time = dispatch.Time.GetUtcNow(), Letters = letters },
                CancellationToken.None
            );
        }

        if (letters.Length < batch.Count)
        {
            ImmutableArray<(long, int)> positions =
            [
                .. batch.Where(end => end.Letter is null).Select(end => end.Row.Place),
            ];
            await dispatch.Metadata.ExecuteAsync(
                new AcknowledgeEvents { Time = dispatch.Time.GetUtcNow(), Events = positions },
                CancellationToken.None
            );
            lock (_lock)
            {
                _acknowledged.UnionWith(positions);
            }
        }
    }

    private void Complete(IEnumerable<(OutboxEvent Row, DeadLetter? Letter)> rows, bool isNew = true)
    {
        lock (_lock)
        {
            foreach (var row in rows)
            {
                _completed.Enqueue(row);
            }
        }

        if (isNew && _signal.CurrentCount == 0)
        {
            _signal.Release();
        }
    }

    private List<(OutboxEvent Row, DeadLetter? Letter)> Take()
    {
        lock (_lock)
        {
            var batch = new List<(OutboxEvent, DeadLetter?)>(Math.Min(_completed.Count, RowsPerCommand));
            while (batch.Count < RowsPerCommand && _completed.TryDequeue(out var row))
            {
                batch.Add(row);
            }

            return batch;
        }
    }
}
