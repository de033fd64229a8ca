using BleepStore.Tests.Events.Brokers;

[assembly: AssemblyFixture(typeof(SharedBrokers))]

namespace BleepStore.Tests.Events.Brokers;

/// <summary>One shared broker of each kind, started on first use and stopped after all tests.</summary>
public sealed class SharedBrokers : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Task<IBroker>> _brokers = new(StringComparer.Ordinal);

    /// <summary>The broker of a kind.</summary>
    public Task<IBroker> GetAsync(string kind, Func<Task<IBroker>> start)
    {
        lock (_lock)
            return _brokers.TryGetValue(kind, out var broker) ? broker : _brokers[kind] = start();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var starting in _brokers.Values)
        {
            await ((Task)starting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (starting.IsCompletedSuccessfully)
                await (await starting).DisposeAsync();
        }
    }
}
