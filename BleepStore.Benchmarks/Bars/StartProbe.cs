using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Bars;

/// <summary>Kills and restarts the server, then reports its idle memory. Startup time is reported as the latency of a single operation.</summary>
internal sealed class StartProbe(string name, BarBed bed, BarScale scale) : IProbe
{
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);

    public string Name => name;

    public async Task<LoadResult> RunAsync(bool isFirst, Action<string> progress, CancellationToken cancellationToken)
    {
        var latency = new LatencyHistogram();
        latency.Add(await bed.RestartStoreAsync(cancellationToken));
        await Task.Delay(scale.Requests is null ? Settling : TimeSpan.Zero, cancellationToken);
        return LoadResult.OfTimes(latency, latency.Max) with { ResidentBytes = ProcessUsage.Resident(bed.Store.ProcessIds) };
    }
}
