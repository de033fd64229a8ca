namespace BleepStore.Metadata.Shared;

/// <summary>
/// Coalesces concurrent point reads into batched requests. Reads queue only while other requests are in flight, so batching adds no latency when the
/// store is idle.
/// </summary>
/// <param name="withCompanions">Whether to fetch companion rows too.</param>
internal sealed class GatheredReads(IRowReader rows, bool withCompanions, Retries retries)
{
    // Two concurrent requests keep both the database and this server busy.
    private const int Lanes = 2;
    private const int RowsPerRequest = 100;

    private readonly Lock _gate = new();
    private readonly Queue<Question> _waiting = new();
    private int _running;

    /// <summary>Reads rows and returns them in the same order as the keys.</summary>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, CancellationToken cancellationToken)
    {
        if (rows.IsNear)
        {
            return await retries.ReadAsync(token => rows.ReadAsync(keys, withCompanions, token), cancellationToken);
        }

        var question = new Question(keys);
        List<Question>? mine = null;
        lock (_gate)
        {
            if (_running < Lanes)
            {
                _running++;
                mine = [question];
            }
            else
            {
                _waiting.Enqueue(question);
            }
        }

        if (mine is not null)
        {
            _ = Task.Run(() => RunAsync(mine), CancellationToken.None);
        }

        return await question.Answer.Task.WaitAsync(cancellationToken);
    }

    private async Task RunAsync(List<Question>? questions)
    {
        for (; questions is not null; questions = TakeNext())
        {
            try
            {
                // Deduplicate, since concurrent callers often read the same row.
                var places = new Dictionary<RowKey, int>();
                foreach (var key in questions.SelectMany(question => question.Keys))
                {
                    places.TryAdd(key, places.Count);
                }

                var keys = places.OrderBy(place => place.Value).Select(place => place.Key).ToArray();
                var found = await retries.ReadAsync(token => rows.ReadAsync(keys, withCompanions, token), CancellationToken.None);
                foreach (var question in questions)
                {
                    question.Answer.TrySetResult([.. question.Keys.Select(key => found[places[key]])]);
                }
            }
#pragma warning disable CA1031 // The exception is propagated to the waiting callers.
            catch (Exception error)
            {
                questions.ForEach(question => question.Answer.TrySetException(error));
            }
#pragma warning restore CA1031
        }
    }

    private List<Question>? TakeNext()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _running--;
                return null;
            }

            var taken = new List<Question>();
            for (var count = 0; _waiting.TryPeek(out var next) && (taken.Count == 0 || count + next.Keys.Count <= RowsPerRequest);)
            {
                taken.Add(_waiting.Dequeue());
                count += next.Keys.Count;
            }

            return taken;
        }
    }

    private sealed class Question(IReadOnlyList<RowKey> keys)
    {
        public IReadOnlyList<RowKey> Keys { get; } = keys;

        public TaskCompletionSource<IReadOnlyList<FoundRow>> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
