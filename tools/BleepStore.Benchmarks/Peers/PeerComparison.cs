using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;

namespace BleepStore.Benchmarks.Peers;

/// <summary>Sends the same loads to several stores in interleaved rounds.</summary>
/// <param name="stores">BleepStore, followed by its peers.</param>
/// <param name="duration">The minimum duration of a round. Each round is preceded by a warmup that lasts a third as long.</param>
/// <param name="jitLimit">The maximum duration of the <see cref="JitWarmup"/> for each row of the table.</param>
internal sealed class PeerComparison(
    IReadOnlyList<ComparedStore> stores,
    TimeSpan duration,
    TimeSpan jitLimit,
    int rounds,
    TextWriter output
)
{
    /// <summary>A round lasts until it has completed this many requests.</summary>
    public const int MinRequests = 50;

    private readonly ProgressLine _progress = new(output);

    /// <summary>Measures the rows. Returns false if a request failed.</summary>
    public async Task<bool> RunAsync(
        IEnumerable<PeerRow> rows,
        Func<PeerRow, double?> targetOf,
        CancellationToken cancellationToken
    )
    {
        var tables = new PeerTables(stores, output);
        tables.WriteStart();
        var errors = new List<string>();
        foreach (var row in rows)
        {
            var probes = stores.Select(store => new Probe(store, row)).ToArray();
            _progress.Show($"{row.Title}: waiting for JIT compilation");
            var isWarm = true;
            foreach (var probe in probes.Where((_, index) => index == 0 || stores[index].IsBaseline))
            {
                isWarm &= await JitWarmup.RunAsync(
                    time => probe.SendAsync(TimeSpan.Zero, time, minRequests: 0, static _ => { }, cancellationToken),
                    jitLimit
                );
            }

            var measured = await MeasureAsync(row, probes, cancellationToken);
            errors.AddRange(
                stores
                    .Select(store => (store.Name, Result: LoadResult.MedianOf(measured[store.Name])))
                    .Where(store => store.Result.Errors > 0)
                    .Select(store => $"FAILED  {store.Name}, {row.Title}: {store.Result.FirstError}")
            );
            _progress.Clear();
            tables.WriteLoad(
                isWarm ? row.Title : row.Title + " (JIT still running)",
                [.. stores.Select(store => measured[store.Name])],
                targetOf(row)
            );
        }

        tables.WriteEnd();
        await output.WriteAsync(string.Concat(errors.Select(error => error + "\n")), CancellationToken.None);
        return errors.Count == 0;
    }

    private async Task<Dictionary<string, List<LoadResult>>> MeasureAsync(
        PeerRow row,
        Probe[] probes,
        CancellationToken cancellationToken
    )
    {
        var measured = probes.ToDictionary(probe => probe.Name, _ => new List<LoadResult>(), StringComparer.Ordinal);
        for (var round = 1; round <= rounds; round++)
        {
            foreach (var probe in probes.Shuffle())
            {
                var label = FormattableString.Invariant($"{row.Title}: {probe.Name}, round {round} of {rounds}");
                _progress.Show(label);
                await JitWarmup.WaitUntilIdleAsync(output, cancellationToken);
                var result = await probe.SendAsync(
                    duration / 3,
                    duration,
                    MinRequests,
                    rate => _progress.Show($"{label}: {rate}"),
                    cancellationToken
                );
                measured[probe.Name].Add(result);
            }
        }

        return measured;
    }

    private sealed class Probe(ComparedStore store, PeerRow row)
    {
        private const int PreparationConnections = 16;

        private readonly Workload[] _workloads =
        [
            .. store.Nodes.Take(row.Spread(store.Nodes.Count).Nodes).Select(node => row.CreateWorkload(node.Requests)),
        ];

        public string Name => store.Name;

        public async Task<LoadResult> SendAsync(
            TimeSpan warmup,
            TimeSpan time,
            int minRequests,
            Action<string> progress,
            CancellationToken cancellationToken
        )
        {
            var targets = store
                .Nodes.Zip(_workloads, (node, workload) => (node.Endpoint, Workload: workload))
                .ToArray();
            Array.ForEach(targets, target =>
                target.Workload.Prepare(new Preparation(target.Endpoint, PreparationConnections))
            );

            // Keep the previous round's dirty pages from slowing this one.
            await ExternalCommand.RunAsync("sync", ["--file-system", Path.GetTempPath()], cancellationToken);
            var connections = row.Spread(store.Nodes.Count).Connections;
            var settings = new LoadSettings
            {
                Connections = connections,
                Warmup = warmup,
                Duration = time,
                MinRequests = minRequests,
            };
            var processIds = store.FindProcessIds();
            return await LoadRun.RunAsync(
                targets,
                processIds,
                settings,
                rate => progress(FormattableString.Invariant($"{rate:n0}/s")),
                cancellationToken
            );
        }
    }
}
