namespace BleepStore.Metadata.Shared;

/// <summary>
/// Coalesces concurrent point reads into batched requests. Reads queue only while other requests are in flight, so batching adds no latency when the
/// store is idle.
/// </summary>
/// <param name="withCompanions">Whether to also fetch each row's related row, such as the one that holds a small object's data.</param>
internal sealed class ReadBatcher(IRowReader rows, bool withCompanions, RowStoreRetryPolicy retries)
{
    // Two concurrent requests keep both the database and this server busy.
    private const int MaxConcurrentRequests = 2;
    private const int RowsPerRequest = 100;

    private readonly Lock _gate = new();
    private readonly Queue<PendingRead> _waiting = new();
    private int _running;

    /// <summary>Reads rows and returns them in the same order as the keys.</summary>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, CancellationToken cancellationToken)
    {
        if (rows.IsLocal)
        {
            return await retries.ReadAsync(token => rows.ReadAsync(keys, withCompanions, token), cancellationToken);
        }

        var read = new PendingRead(keys);
        List<PendingRead>? firstBatch = null;
        lock (_gate)
        {
            if (_running < MaxConcurrentRequests)
            {
                _running++;
                firstBatch = [read];
            }
            else
            {
                _waiting.Enqueue(read);
            }
        }

        if (firstBatch is not null)
        {
            _ = Task.Run(() => RunAsync(firstBatch), CancellationToken.None);
        }

        return await read.Completion.Task.WaitAsync(cancellationToken);
    }

    private async Task RunAsync(List<PendingRead>? reads)
    {
        for (; reads is not null; reads = TakeNext())
        {
            try
            {
                // Deduplicate, since concurrent callers often read the same row.
                var indexes = new Dictionary<RowKey, int>();
                foreach (var key in reads.SelectMany(read => read.Keys))
                {
                    indexes.TryAdd(key, indexes.Count);
                }

                var keys = indexes.OrderBy(entry => entry.Value).Select(entry => entry.Key).ToArray();
                var found = await retries.ReadAsync(token => rows.ReadAsync(keys, withCompanions, token), CancellationToken.None);
                foreach (var read in reads)
                {
                    read.Completion.TrySetResult([.. read.Keys.Select(key => found[indexes[key]])]);
                }
            }
#pragma warning disable CA1031 // The exception is propagated to the waiting callers.
            catch (Exception error)
            {
                reads.ForEach(read => read.Completion.TrySetException(error));
            }
#pragma warning restore CA1031
        }
    }

    private List<PendingRead>? TakeNext()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _running--;
                return null;
            }

            var taken = new List<PendingRead>();
            for (var count = 0; _waiting.TryPeek(out var next) && (taken.Count == 0 || count + next.Keys.Count <= RowsPerRequest);)
            {
                taken.Add(_waiting.Dequeue());
                count += next.Keys.Count;
            }

            return taken;
        }
    }

    private sealed class PendingRead(IReadOnlyList<RowKey> keys)
    {
        public IReadOnlyList<RowKey> Keys { get; } = keys;

        public TaskCompletionSource<IReadOnlyList<FoundRow>> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
