using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;

namespace BleepStore.Benchmarks.Peers;

/// <summary>Sends the same loads to several stores in interleaved rounds, and prints the medians as a Markdown table.</summary>
/// <param name="stores">BleepStore, followed by its peers.</param>
/// <param name="duration">The minimum duration of a round. Each round is preceded by a warmup that lasts a third as long.</param>
/// <param name="jitLimit">The maximum duration of the <see cref="JitWarmup"/> for each row of the table.</param>
internal sealed class PeerComparison(IReadOnlyList<ComparedStore> stores, TimeSpan duration, TimeSpan jitLimit, int rounds, TextWriter output)
{
    /// <summary>A round lasts until it has completed this many requests.</summary>
    public const int MinRequests = 50;

    private readonly ProgressLine _progress = new(output);

    /// <summary>Measures the rows. Returns false if a request failed.</summary>
    public async Task<bool> RunAsync(IEnumerable<PeerRow> rows, Func<PeerRow, double?> targetOf, CancellationToken cancellationToken)
    {
        await output.WriteLineAsync(string.Join(", ", stores.Select(store => $"{store.Name} {store.Version}")));
        var names = string.Join(" | ", stores.Select(store => store.Name));
        await output.WriteLineAsync($"\n| Requests per second ± half the range (CPU per request) | {names} | Ratio to the faster peer | Target |");
        await output.WriteLineAsync($"|{string.Concat(Enumerable.Repeat("---|", stores.Count + 3))}");
        var errors = new List<string>();
        foreach (var row in rows)
        {
            var probes = stores.Select(store => new Probe(store, row, duration)).ToArray();
            _progress.Show($"{row.Title}: waiting for JIT compilation");
            var isWarm = await JitWarmup.RunAsync(
                time => probes[0].SendAsync(TimeSpan.Zero, time, minRequests: 0, static _ => { }, cancellationToken), jitLimit);
            var measured = await InterleavedRounds.RunAsync(probes, rounds, text => _progress.Show($"{row.Title}: {text}"), cancellationToken);
            var results = stores.Select(store => LoadResult.MedianOf(measured[store.Name])).ToArray();
            errors.AddRange(stores.Zip(results)
                .Where(pair => pair.Second.Errors > 0)
                .Select(pair => $"FAILED  {pair.First.Name}, {row.Title}: {pair.Second.FirstError}"));
            _progress.Clear();
            await output.WriteLineAsync(Format(isWarm ? row.Title : row.Title + " (JIT still running)", measured, results, targetOf(row)));
        }

        await output.WriteAsync(string.Concat(errors.Select(error => error + "\n")));
        return errors.Count == 0;
    }

    private static string FormatCell(IReadOnlyList<LoadResult> measured, LoadResult median)
    {
        var range = measured.Max(round => round.OperationsPerSecond) - measured.Min(round => round.OperationsPerSecond);
        var percent = 50 * range / median.OperationsPerSecond;
        return FormattableString.Invariant($"{median.OperationsPerSecond:n1} ±{percent:0}% ({median.CpuMicrosecondsPerOperation:n0} µs)");
    }

    private string Format(string title, IReadOnlyDictionary<string, IReadOnlyList<LoadResult>> measured, LoadResult[] results, double? target)
    {
        var cells = stores.Zip(results, (store, result) => FormatCell(measured[store.Name], result));
        var fasterPeer = results.Where((_, index) => index > 0 && !stores[index].IsReference).Max(result => result.OperationsPerSecond);
        var ratio = results[0].OperationsPerSecond / fasterPeer;
        var isValid = double.IsFinite(ratio) && results.All(result => result.Errors == 0);
        var verdict = target is null
            ? ""
            : FormattableString.Invariant($"≥ {target}{(!isValid ? " (**invalid run**)" : ratio < target ? " (**missed**)" : "")}");
        return FormattableString.Invariant($"| {title} | {string.Join(" | ", cells)} | {ratio:0.00} | {verdict} |");
    }

    private sealed class Probe(ComparedStore store, PeerRow row, TimeSpan roundTime) : IProbe
    {
        private const int PreparationConnections = 16;

        private readonly Workload[] _workloads = [.. store.Nodes.Take(row.Spread(store.Nodes.Count).Nodes).Select(node => row.CreateWorkload(node.Requests))];

        public string Name => store.Name;

        public Task<LoadResult> RunAsync(bool isFirst, Action<string> progress, CancellationToken cancellationToken)
            => SendAsync(roundTime / 3, roundTime, MinRequests, progress, cancellationToken);

        public async Task<LoadResult> SendAsync(TimeSpan warmup, TimeSpan time, int minRequests, Action<string> progress, CancellationToken cancellationToken)
        {
            var targets = store.Nodes.Zip(_workloads, (node, workload) => (node.Endpoint, Workload: workload)).ToArray();
            Array.ForEach(targets, target => target.Workload.Prepare(new Preparation(target.Endpoint, PreparationConnections)));

            // Keep the previous round's dirty pages from slowing this one.
            await ExternalCommand.RunAsync("sync", ["--file-system", Path.GetTempPath()], cancellationToken);
            var connections = row.Spread(store.Nodes.Count).Connections;
            var settings = new LoadSettings { Connections = connections, Warmup = warmup, Duration = time, MinRequests = minRequests };
            int[] processIds = [.. store.Nodes.SelectMany(node => ProcessUsage.WithChildren(node.Process.ProcessId))];
            return await LoadRun.RunAsync(targets, processIds, settings, rate => progress(FormattableString.Invariant($"{rate:n0}/s")), cancellationToken);
        }
    }
}
