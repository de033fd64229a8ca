using System.Collections.Concurrent;
using BleepStore.Common;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>Remembers which remote targets throttle this server. Reading it does not load the HTTP client. Thread-safe.</summary>
internal sealed class TargetThrottling(TimeProvider time)
{
    private readonly ConcurrentDictionary<string, ThrottleHistory> _targets = new(StringComparer.Ordinal);

    public ThrottleHistory Of(string target) =>
        _targets.GetOrAdd(target, static (_, clock) => new ThrottleHistory(clock), time);

    public void Forget(string target) => _targets.TryRemove(target, out _);

    public IEnumerable<StatusFinding> ListFindings() =>
        _targets
            .Select(each => each.Value.FindThrottling($"The replication target {each.Key}"))
            .OfType<StatusFinding>();
}
