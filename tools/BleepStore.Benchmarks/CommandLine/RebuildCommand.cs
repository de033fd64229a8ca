using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Rebuild;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>rebuild</c>: compares the rebuild of a disk in a small and a large store.</summary>
internal sealed class RebuildCommand : Command
{
    private const double MaxTimeRatio = 1.5;
    private const double MaxMemoryRatio = 1.25;
    private const double MaxStatusSeconds = 5;
    private const double MaxEstimateFactor = 2;

    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly PositiveOption<int> _small = new("--small", "Number of objects in the small store", 100_000);
    private readonly PositiveOption<int> _large = new("--large", "Number of objects in the large store", 1_000_000);
    private readonly ByteSizeOption _size = new("--size", "256")
    {
        Description = "Object size. Objects above 256 KiB are erasure coded",
    };

    public RebuildCommand()
        : base(
            "rebuild",
            "Replace one of six disks in a small and a large store in TMPDIR, and compare the rebuilds. Exits 1 if a rebuild fails."
        )
    {
        foreach (var option in new Option[] { _server.AcceptExistingOnly(), _small, _large, _size })
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private static string Format(RebuildResult small, RebuildResult large)
    {
        var time = large.MicrosecondsPerShard / small.MicrosecondsPerShard;
        var memory = (double)large.PeakBytes / small.PeakBytes;
        var worstFactor = Math.Max(small.WorstEstimateFactor ?? 1, large.WorstEstimateFactor ?? 1);
        return FormattableString.Invariant(
            $"""

            | Rebuild of one disk | {small.Objects:n0} objects | {large.Objects:n0} objects | Target |
            |---|---|---|---|
            | Shards rebuilt | {small.Shards:n0} | {large.Shards:n0} | |
            | Duration | {Seconds(small.Duration)} | {Seconds(large.Duration)} | |
            | Time per shard | {small.MicrosecondsPerShard:n0} µs | {large.MicrosecondsPerShard:n0} µs ({time:0.00}×) | {Target(
                time,
                MaxTimeRatio,
                "×"
            )} |
            | CPU time per shard | {small.Cpu.TotalMicroseconds / small.Shards:n0} µs | {large.Cpu.TotalMicroseconds
                / large.Shards:n0} µs | |
            | Peak memory | {small.PeakBytes >> 20} MiB | {large.PeakBytes >> 20} MiB ({memory:0.00}×) | {Target(
                memory,
                MaxMemoryRatio,
                "×"
            )} |
            {StatusRow("First progress after", result => result.FirstProgress)}
            | First estimate after | {Seconds(small.FirstEstimate)} | {Seconds(large.FirstEstimate)} | |
            | Worst estimate | {Factor(small)} | {Factor(large)} | {Target(worstFactor, MaxEstimateFactor, "×")} |
            """
        );

        // A rebuild that ends before the status reports on it has not kept the operator waiting for longer than its duration.
        string StatusRow(string title, Func<RebuildResult, TimeSpan?> read) =>
            $"| {title} | {Seconds(read(small))} | {Seconds(read(large))} | "
            + $"{Target(new[] { small, large }.Max(result => read(result) ?? result.Duration).TotalSeconds, MaxStatusSeconds, " s")} |";

        static string Seconds(TimeSpan? time) =>
            time is { } known ? FormattableString.Invariant($"{known.TotalSeconds:0.0} s") : "none";

        static string Factor(RebuildResult result) =>
            result.WorstEstimateFactor is { } factor ? FormattableString.Invariant($"{factor:0.00}×") : "none";

        static string Target(double value, double limit, string unit) =>
            FormattableString.Invariant($"≤ {limit}{unit}{(value > limit ? " (**missed**)" : "")}");
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_small) > parsed.GetValue(_large) || parsed.GetValue(_size) == 0)
        {
            throw new LoadException("--small must not exceed --large, and --size must not be 0.");
        }

        var output = parsed.InvocationConfiguration.Output;
        await output.WriteLineAsync(Machine.Describe().ToString(), CancellationToken.None);
        await using var deployment = new Deployment(
            parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore")
        );
        using var run = new RebuildRun(
            await deployment.StartPoolAsync(storesAllInPool: true, cancellationToken),
            parsed.GetValue(_size),
            output
        );
        await run.GrowAsync(parsed.GetValue(_small), cancellationToken);

        // Discard the first rebuild. It includes JIT compilation, which would make the small store look slow.
        await run.RebuildAsync(cancellationToken);
        var small = await run.RebuildAsync(cancellationToken);
        await run.GrowAsync(parsed.GetValue(_large), cancellationToken);
        await output.WriteLineAsync(Format(small, await run.RebuildAsync(cancellationToken)), CancellationToken.None);
        return 0;
    }
}
