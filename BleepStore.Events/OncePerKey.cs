namespace BleepStore.Events;

/// <summary>Runs a setup step once for each key, such as a topic. Concurrent callers share one attempt, and a failed attempt can be repeated.</summary>
internal sealed class OncePerKey
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Task> _attempts = new(StringComparer.Ordinal);

    public Task RunAsync(string key, Func<Task> step)
    {
        lock (_lock)
        {
            return _attempts.TryGetValue(key, out var attempt) && attempt is { IsFaulted: false, IsCanceled: false }
                ? attempt
                : _attempts[key] = Task.Run(step);
        }
    }

    /// <summary>Makes the next call for this key run the step again.</summary>
    public void Reset(string key)
    {
        lock (_lock)
        {
            _attempts.Remove(key);
        }
    }
}
