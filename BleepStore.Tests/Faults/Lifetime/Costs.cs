using System.Collections.Concurrent;
using System.Diagnostics;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Adds up where runs spend their time. The CPU time is that of the process, so it is exact only for one run at a time. Thread-safe.</summary>
internal sealed class Costs
{
    private readonly ConcurrentDictionary<string, (int Count, TimeSpan Real, TimeSpan Cpu)> _sums = new(
        StringComparer.Ordinal
    );

    public async Task MeasureAsync(string what, Func<Task> work)
    {
        var started = Stopwatch.GetTimestamp();
        var before = Environment.CpuUsage.TotalTime;
        await work();
        var real = Stopwatch.GetElapsedTime(started);
        var cpu = Environment.CpuUsage.TotalTime - before;
        _sums.AddOrUpdate(what, (1, real, cpu), (_, sum) => (sum.Count + 1, sum.Real + real, sum.Cpu + cpu));
    }

    /// <summary>Steps include the commands, requests and waits that are also listed by themselves.</summary>
    public IEnumerable<string> Describe() =>
        _sums
            .OrderByDescending(entry => entry.Value.Real)
            .Take(40)
            .Select(entry =>
                $"{entry.Value.Real.TotalSeconds, 7:F1} s {entry.Value.Cpu.TotalSeconds, 7:F1} CPU s {entry.Value.Count, 7} x {entry.Key}"
            );
}
