using System.Collections.Immutable;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>Tracks in-flight events and records their delivery results in batches, either removing or dead-lettering each event.</summary>
internal sealed class Outcomes(string target, DispatchContext dispatch) : IDisposable
{
    private const int RowsPerCommand = 1000;
    private static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly HashSet<(long Sequence, int Ordinal)> _begun = [];
    private readonly Queue<(OutboxEvent Row, DeadLetter? Letter)> _ended = [];
    private readonly SemaphoreSlim _news = new(0);

    /// <summary>Marks an event as in flight. Returns false if it already is.</summary>
    public bool Begin(OutboxEvent row)
    {
        lock (_lock)
        {
            return _begun.Add(row.Place);
        }
    }

    public void Acknowledge(ImmutableArray<OutboxEvent> rows) => End(rows.Select(row => (row, (DeadLetter?)null)));

    public void GiveUp(ImmutableArray<OutboxEvent> rows, string reason, int attempts)
    {
        var now = dispatch.Time.GetUtcNow();
        End(rows.Select(row => (row, (DeadLetter?)new DeadLetter(row, reason, attempts, now))));
    }

    /// <summary>Records results until canceled, then flushes the remainder.</summary>
    public async Task RecordAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _news.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(GatherTime, dispatch.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (Take() is { Count: > 0 } batch)
            {
                try
                {
                    await WriteAsync(batch);
                }
                catch (Exception e) when (!cancellationToken.IsCancellationRequested)
                {
                    dispatch.Observer.Failed(target, e);
                    End(batch, isNew: false);
                    await Task.Delay(PauseAfterFailure, dispatch.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

    public void Dispose() => _news.Dispose();

    private async Task WriteAsync(List<(OutboxEvent Row, DeadLetter? Letter)> batch)
    {
        var letters = batch.Select(end => end.Letter).OfType<DeadLetter>().ToImmutableArray();
        if (letters.Length > 0)
        {
            // Untrack them first, so that an immediately requeued event is not skipped as still in flight.
            Forget(letters.Select(letter => letter.Event.Place));
            await dispatch.Metadata.ExecuteAsync(new GiveUpEvents { Time = dispatch.Time.GetUtcNow(), Letters = letters }, CancellationToken.None);
        }

        if (letters.Length < batch.Count)
        {
            ImmutableArray<(long, int)> places = [.. batch.Where(end => end.Letter is null).Select(end => end.Row.Place)];
            await dispatch.Metadata.ExecuteAsync(new AcknowledgeEvents { Time = dispatch.Time.GetUtcNow(), Events = places }, CancellationToken.None);
            Forget(places);
        }
    }

    private void Forget(IEnumerable<(long Sequence, int Ordinal)> places)
    {
        lock (_lock)
        {
            _begun.ExceptWith(places);
        }
    }

    private void End(IEnumerable<(OutboxEvent Row, DeadLetter? Letter)> rows, bool isNew = true)
    {
        lock (_lock)
        {
            foreach (var row in rows)
            {
                _ended.Enqueue(row);
            }
        }

        if (isNew && _news.CurrentCount == 0)
        {
            _news.Release();
        }
    }

    private List<(OutboxEvent Row, DeadLetter? Letter)> Take()
    {
        lock (_lock)
        {
            var batch = new List<(OutboxEvent, DeadLetter?)>(Math.Min(_ended.Count, RowsPerCommand));
            while (batch.Count < RowsPerCommand && _ended.TryDequeue(out var row))
            {
                batch.Add(row);
            }

            return batch;
        }
    }
}
