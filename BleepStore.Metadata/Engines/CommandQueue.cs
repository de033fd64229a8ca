using BleepStore.Metadata.Commands;

namespace BleepStore.Metadata.Engines;

/// <summary>
/// A bounded queue of commands for the committer, the thread that writes metadata. Large commands (those that change many rows) and small
/// commands wait in separate FIFO queues. The committer alternates between the two queues, so the next batch of small commands waits for at
/// most one large command. Canceled commands are removed from the queue.
/// </summary>
/// <param name="limit">The maximum number of queued commands.</param>
/// <param name="bytesLimit">The maximum estimated size of all queued commands.</param>
internal sealed class CommandQueue(int limit, long bytesLimit)
{
    private readonly object _gate = new();
    private readonly LinkedList<PendingCommand> _small = new();
    private readonly LinkedList<PendingCommand> _large = new();
    private long _waitingBytes;
    private (int Count, long Bytes)? _awaited;
    private bool _tookLarge;
    private Exception? _closed;
    private TaskCompletionSource? _arrival;
    private volatile IChangeLog? _log;

    /// <summary>The log of the commands' changes, if any.</summary>
    public IChangeLog? Log
    {
        get => _log;
        set => _log = value;
    }

    /// <summary>Rejects the commands that need the log while it is failing. Set it before commands are queued concurrently.</summary>
    public IChangeGate? Gate { get; set; }

    /// <summary>The clock for <see cref="FailOlderThan"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Queues a command and returns its result after it commits.</summary>
    public Task<TResult> EnqueueAsync<TResult>(MetadataCommand<TResult> command, CancellationToken cancellationToken)
    {
        var need = Gate is null ? LogNeed.Upkeep : LogNeeds.Of(command);
        if (need == LogNeed.Required && !Gate!.AcceptsChanges)
        {
            return Task.FromException<TResult>(MetadataUnavailableException.NotLogged(outcomeUnknown: false));
        }

        if (need == LogNeed.Removal && Gate!.PrepareRemovalAsync() is { IsCompleted: false } preparation)
        {
            return EnqueueAfterAsync(preparation, command, cancellationToken);
        }

        var pending = new PendingCommand<TResult>(command, need == LogNeed.Required ? Gate : null)
        {
            QueuedAt = Time.GetTimestamp(),
        };
        lock (_gate)
        {
            if (_closed is not null)
            {
                return Task.FromException<TResult>(_closed);
            }

            if (Waiting >= limit || _waitingBytes >= bytesLimit)
            {
                return Task.FromException<TResult>(
                    new MetadataBusyException($"The metadata write queue is full ({Waiting} commands).")
                );
            }

            pending.Node = (pending.IsLarge ? _large : _small).AddLast(pending);
            _waitingBytes += pending.SizeBytes;
            if (_awaited is not { } awaited || IsFilled(awaited))
            {
                Wake();
            }
        }

        if (cancellationToken.CanBeCanceled)
        {
            pending.RegisterCancellation(this, cancellationToken);
        }

        return pending.Task;
    }

    /// <summary>
    /// Blocks until commands are available, then moves either one large command or a batch of small commands into <paramref name="batch"/>.
    /// Returns false if the queue is closed and empty.
    /// </summary>
    /// <param name="wait">If false, the method returns false immediately when the queue is empty.</param>
    public bool Take(List<PendingCommand> batch, int maxCount, long maxBytes, bool wait = true)
    {
        lock (_gate)
        {
            while (wait && Waiting == 0 && _closed is null)
            {
                Monitor.Wait(_gate);
            }

            _tookLarge = _large.Count > 0 && (_small.Count == 0 || !_tookLarge);
            var (from, batchLimit, bytes) = _tookLarge ? (_large, 1, 0L) : (_small, maxCount, 0L);
            while (
                from.First is { } node
                && (batch.Count == 0 || (batch.Count < batchLimit && bytes + node.Value.SizeBytes <= maxBytes))
            )
            {
                Remove(node.Value, node);
                bytes += node.Value.SizeBytes;
                batch.Add(node.Value);
            }

            return batch.Count > 0;
        }
    }

    /// <summary>Like <see cref="Take"/>, but waits without blocking the thread.</summary>
    public async ValueTask<bool> ReceiveAsync(List<PendingCommand> batch, int maxCount, long maxBytes)
    {
        while (true)
        {
            var arrival = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_gate)
            {
                if (Waiting > 0 || _closed is not null)
                {
                    return Take(batch, maxCount, maxBytes);
                }

                _arrival = arrival;
            }

            await arrival.Task;
        }
    }

    /// <summary>Blocks until <see cref="Take"/> would not. Returns false if the timeout passes first.</summary>
    public bool WaitForAny(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (Waiting == 0 && _closed is null)
            {
                Monitor.Wait(_gate, timeout);
            }

            return Waiting > 0 || _closed is not null;
        }
    }

    /// <summary>Blocks until more commands have arrived, a batch is full, the queue is closed or the timeout has passed.</summary>
    /// <param name="count">The number of new commands to wait for, in addition to those that are already queued.</param>
    public void WaitForMore(int count, int maxCount, long maxBytes, TimeSpan timeout)
    {
        lock (_gate)
        {
            var awaited = (Math.Min(Waiting + count, maxCount), maxBytes);
            if (_closed is null && !IsFilled(awaited))
            {
                _awaited = awaited;
                Monitor.Wait(_gate, timeout);
                _awaited = null;
            }
        }
    }

    /// <summary>Fails the commands that have been queued for at least the given time.</summary>
    public void FailOlderThan(TimeSpan age, Exception error)
    {
        List<PendingCommand> expired;
        lock (_gate)
        {
            expired = [.. _small.Concat(_large).Where(pending => Time.GetElapsedTime(pending.QueuedAt) >= age)];
            expired.ForEach(pending => Remove(pending, pending.Node!));
        }

        expired.ForEach(pending => pending.Fail(error));
    }

    /// <summary>Rejects new commands. Queued commands can still be taken.</summary>
    public void Close(Exception reason)
    {
        lock (_gate)
        {
            _closed ??= reason;
            Wake();
        }
    }

    /// <summary>Removes a canceled command. Returns false if the committer has already taken it.</summary>
    public bool TryRemove(PendingCommand pending)
    {
        lock (_gate)
        {
            if (pending.Node is not { } node)
            {
                return false;
            }

            Remove(pending, node);
            return true;
        }
    }

    private int Waiting => _small.Count + _large.Count;

    private bool IsFilled((int Count, long Bytes) awaited) =>
        Waiting >= awaited.Count || _waitingBytes >= awaited.Bytes;

    private void Wake()
    {
        Monitor.Pulse(_gate);
        _arrival?.TrySetResult();
    }

    private async Task<TResult> EnqueueAfterAsync<TResult>(
        Task preparation,
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        await preparation.WaitAsync(cancellationToken);
        return await EnqueueAsync(command, cancellationToken);
    }

    private void Remove(PendingCommand pending, LinkedListNode<PendingCommand> node)
    {
        node.List!.Remove(node);
        _waitingBytes -= pending.SizeBytes;
        pending.Node = null;
    }
}
