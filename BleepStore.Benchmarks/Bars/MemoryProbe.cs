using System.Diagnostics;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Bars;

/// <summary>Measures the server's resident memory after an optional idle period.</summary>
/// <param name="name">Name of the probe.</param>
/// <param name="bed">The benchmark environment.</param>
/// <param name="rest">The idle time before measuring.</param>
internal sealed class MemoryProbe(string name, BarBed bed, TimeSpan rest) : IProbe
{
    public string Name => name;

    public async Task<LoadResult> RunAsync(bool isFirst, Action<string> progress, CancellationToken cancellationToken)
    {
        var begun = Stopwatch.GetTimestamp();
        await Task.Delay(rest, cancellationToken);
        var latency = new LatencyHistogram();
        latency.Add(Stopwatch.GetElapsedTime(begun));
        return LoadResult.OfTimes(latency, latency.Max) with { ResidentBytes = ProcessUsage.Resident(bed.Store.ProcessIds) };
    }
}
