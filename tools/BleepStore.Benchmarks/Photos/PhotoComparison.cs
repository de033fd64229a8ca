using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;

namespace BleepStore.Benchmarks.Photos;

/// <summary>Measures each <see cref="PhotoLoad"/> in rounds of random order, and prints the results as Markdown tables.</summary>
/// <param name="withNewStores">Starts BleepStore and its peers with empty data directories, calls its argument, and stops them.</param>
/// <param name="jitLimit">The maximum duration of the <see cref="JitWarmup"/> for each load and build.</param>
internal sealed class PhotoComparison(
    Func<Func<IReadOnlyList<ComparedStore>, Task>, Task> withNewStores,
    int rounds,
    TimeSpan jitLimit,
    TextWriter output
)
{
    private readonly ProgressLine _progress = new(output);

    // For each load, the rounds of each store.
    private readonly Dictionary<PhotoLoad, List<LoadResult>[]> _results = [];

    public async Task RunAsync(IReadOnlyList<PhotoLoad> loads, CancellationToken cancellationToken)
    {
        var cold = loads.Where(static load => load.Access == PhotoAccess.FirstUpload).ToArray();
        foreach (var load in cold)
        {
            for (var round = 1; round <= rounds; round++)
            {
                await withNewStores(stores => RunRoundAsync(load, CreateProbes(stores, load), cancellationToken));
            }
        }

        await withNewStores(async stores =>
        {
            var tables = new PeerTables(stores, output);
            _progress.Clear();
            tables.WriteStart();
            foreach (var load in loads)
            {
                var isSettled = cold.Contains(load) || await MeasureWarmAsync(stores, load, cancellationToken);
                _progress.Clear();
                tables.WriteLoad(
                    isSettled ? load.Title : load.Title + " (JIT still running)",
                    _results[load],
                    target: null
                );
            }

            tables.WriteEnd();
        });
    }

    private static PhotoProbe[] CreateProbes(IReadOnlyList<ComparedStore> stores, PhotoLoad load) =>
        [.. stores.Select(store => new PhotoProbe(store, load))];

    /// <summary>Runs all rounds of a load. Returns false if the warmup reached its time limit.</summary>
    private async Task<bool> MeasureWarmAsync(
        IReadOnlyList<ComparedStore> stores,
        PhotoLoad load,
        CancellationToken cancellationToken
    )
    {
        var probes = CreateProbes(stores, load);
        var isWarm = true;
        _progress.Show($"{load.Title}: waiting for JIT compilation");
        foreach (var probe in probes)
        {
            isWarm &= await probe.WarmUpAsync(jitLimit, cancellationToken);
        }

        for (var round = 1; round <= rounds; round++)
        {
            await RunRoundAsync(load, probes, cancellationToken);
        }

        return isWarm;
    }

    private async Task RunRoundAsync(PhotoLoad load, PhotoProbe[] probes, CancellationToken cancellationToken)
    {
        _results.TryAdd(load, [.. probes.Select(static _ => new List<LoadResult>())]);
        foreach (var (probe, results) in probes.Zip(_results[load]).Shuffle())
        {
            _progress.Show(FormattableString.Invariant($"{load.Title}: round {results.Count + 1} of {rounds}"));
            results.Add(await probe.MeasureAsync(output, cancellationToken));
        }
    }
}
