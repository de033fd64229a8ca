using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>idle</c>: compares the CPU time of empty stores that receive no requests.</summary>
internal sealed class IdleCommand : Command
{
    private readonly StoreOptions _stores = new();
    private readonly PositiveOption<double> _seconds = new(
        "--seconds",
        "Seconds to measure, after waiting as long for the startup work to end",
        30
    );

    public IdleCommand()
        : base("idle", "Start BleepStore, MinIO and Garage with their data in TMPDIR, and compare their idle CPU time.")
    {
        _stores.AddTo(this);
        Options.Add(_seconds);
        SetAction(RunAsync);
    }

    // The first figure is that of the servers, and the second includes their child processes.
    private static (TimeSpan Servers, TimeSpan All) ReadCpu(ComparedStore store) =>
        (
            ProcessUsage.Cpu(store.Nodes.Select(node => node.Process.ProcessId)),
            ProcessUsage.Cpu(store.FindProcessIds())
        );

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        return await _stores.RunAsync(parsed, new StoreSetup(), CompareAsync, cancellationToken);

        async Task<bool> CompareAsync(IReadOnlyList<ComparedStore> stores, StoreShape shape)
        {
            var duration = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
            await Task.Delay(duration, cancellationToken);
            var before = stores.Select(ReadCpu).ToArray();
            await Task.Delay(duration, cancellationToken);
            var after = stores.Select(ReadCpu).ToArray();

            var output = parsed.InvocationConfiguration.Output;
            await output.WriteLineAsync(
                "\n| Percent of a core per node | Server | With etcd |\n|---|---|---|",
                CancellationToken.None
            );
            foreach (var (store, start, end) in stores.Zip(before, after))
            {
                var onePercent = duration * store.Nodes.Count / 100;
                var server = (end.Servers - start.Servers) / onePercent;
                var all = (end.All - start.All) / onePercent;
                await output.WriteLineAsync(
                    FormattableString.Invariant($"| {store.Name} {store.Version} | {server:0.00} | {all:0.00} |"),
                    CancellationToken.None
                );
            }

            return true;
        }
    }
}
