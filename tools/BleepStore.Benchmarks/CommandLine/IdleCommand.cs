using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>idle</c>: compares the CPU time, disk writes and memory of empty stores that receive no requests.</summary>
internal sealed class IdleCommand : Command
{
    private const string Header = """

        | Per node | Server, percent of a core | With etcd | GB written per day | Resident MiB |
        |---|---|---|---|---|
        """;

    private readonly StoreOptions _stores = new();
    private readonly PositiveOption<double> _settle = new("--settle", "Seconds to wait before measuring", 600);
    private readonly PositiveOption<double> _seconds = new("--seconds", "Seconds to measure", 120);

    public IdleCommand()
        : base("idle", "Start BleepStore, MinIO and Garage with their data in TMPDIR, and compare their idle costs.")
    {
        _stores.AddTo(this);
        Options.Add(_settle);
        Options.Add(_seconds);
        SetAction(RunAsync);
    }

    private static Usage Read(ComparedStore store) =>
        new(
            ProcessUsage.Cpu(store.Nodes.Select(node => node.Process.ProcessId)),
            ProcessUsage.Cpu(store.FindProcessIds()),
            ProcessUsage.BytesWritten(store.FindProcessIds())
        );

    private static string Describe(ComparedStore store, Usage start, Usage end, TimeSpan duration)
    {
        var nodeTime = duration * store.Nodes.Count;
        var server = 100 * (end.ServerCpu - start.ServerCpu) / nodeTime;
        var all = 100 * (end.TotalCpu - start.TotalCpu) / nodeTime;
        var written = (end.BytesWritten - start.BytesWritten) / nodeTime.TotalDays / 1e9;
        var resident = (ProcessUsage.Resident(store.FindProcessIds()) / store.Nodes.Count) >> 20;
        return FormattableString.Invariant(
            $"| {store.Name} {store.Version} | {server:0.00} | {all:0.00} | {written:0.0} | {resident} |"
        );
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        return await _stores.RunAsync(parsed, new StoreSetup(), CompareAsync, cancellationToken);

        async Task<bool> CompareAsync(IReadOnlyList<ComparedStore> stores, StoreShape shape)
        {
            var duration = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
            await Task.Delay(TimeSpan.FromSeconds(parsed.GetValue(_settle)), cancellationToken);
            var before = stores.Select(Read).ToArray();
            await Task.Delay(duration, cancellationToken);
            var after = stores.Select(Read).ToArray();

            var output = parsed.InvocationConfiguration.Output;
            await output.WriteLineAsync(Header, CancellationToken.None);
            foreach (var (store, start, end) in stores.Zip(before, after))
            {
                await output.WriteLineAsync(Describe(store, start, end, duration), CancellationToken.None);
            }

            return true;
        }
    }

    /// <summary>A store's totals since its start. All but the first include the servers' child processes.</summary>
    private readonly record struct Usage(TimeSpan ServerCpu, TimeSpan TotalCpu, long BytesWritten);
}
