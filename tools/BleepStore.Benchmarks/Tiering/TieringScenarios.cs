using System.Diagnostics;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Tiering;

/// <summary>Runs the tiering benchmarks, and prints each as a Markdown table with its target.</summary>
internal sealed class TieringScenarios(TextWriter output)
{
    private const int LargeObjects = 8;
    private const double MaxMemoryRatio = 1.25;

    private static readonly Payload Medium = new(256 << 10);

    /// <summary>Measures the time from the first upload until the last object has moved.</summary>
    public async Task CompareAsync(
        TieringServer own,
        TieringServer minio,
        int objects,
        long largeBytes,
        int rounds,
        CancellationToken cancellationToken
    )
    {
        await MeasureAsync(own, Math.Max(1, objects / 10), Medium, cancellationToken);
        await MeasureAsync(minio, Math.Max(1, objects / 100), Medium, cancellationToken);
        await output.WriteLineAsync(
            "\n| Upload and move | BleepStore | MinIO | Ratio | Target |\n|---|---|---|---|---|",
            CancellationToken.None
        );
        foreach (var (count, payload) in new[] { (objects, Medium), (LargeObjects, new Payload(largeBytes)) })
        {
            List<Timing> ownRounds = [];
            List<Timing> minioRounds = [];
            for (var round = 0; round < rounds; round++)
            {
                ownRounds.Add(await MeasureAsync(own, count, payload, cancellationToken));
                minioRounds.Add(await MeasureAsync(minio, count, payload, cancellationToken));
            }

            var ours = Timing.MeanOf(ownRounds);
            var theirs = Timing.MeanOf(minioRounds);
            var size =
                payload.LengthBytes >= 1 << 20
                    ? Text($"{payload.LengthBytes >> 20} MiB")
                    : Text($"{payload.LengthBytes >> 10} KiB");
            var ratio = SpeedRatio.Of(ownRounds.Select(run => 1 / run.Moved), minioRounds.Select(run => 1 / run.Moved));
            var verdict = Verdict(ratio is { IsAtLeastTie: true });
            await output.WriteLineAsync(
                Text(
                    $"""
                    | {count:n0} objects of {size} | {ours.Moved:0.0} s | {theirs.Moved:0.0} s | {ratio} | ≥ a tie{verdict} |
                    | of which the uploads took | {ours.Uploaded:0.0} s | {theirs.Uploaded:0.0} s | | |
                    | CPU time of the server, without the tier | {ours.Cpu:0.0} s | {theirs.Cpu:0.0} s | | |
                    """
                ),
                CancellationToken.None
            );
        }
    }

    /// <summary>Measures the peak memory from the moment that a rule makes versions due until they have all moved.</summary>
    public async Task MeasureMemoryAsync(TieringServer server, int due, CancellationToken cancellationToken)
    {
        // Discard the first run. The heap and the JIT compiler take their memory in it.
        var few = Math.Max(1, due / 10);
        await RunAsync(Math.Max(1, few / 4));
        var small = await RunAsync(few);
        var large = await RunAsync(due);
        var ratio = (double)large.Peak / small.Peak;
        var verdict = Verdict(ratio <= MaxMemoryRatio);
        await output.WriteLineAsync(
            Text(
                $"""

                | Versions of 1 KiB | {few:n0} due | {due:n0} due | Target |
                |---|---|---|---|
                | Peak memory | {small.Peak >> 20} MiB | {large.Peak
                    >> 20} MiB ({ratio:0.00}×) | ≤ {MaxMemoryRatio}×{verdict} |
                | Versions moved per second | {small.Rate:n0} | {large.Rate:n0} | |
                """
            ),
            CancellationToken.None
        );

        async Task<(long Peak, double Rate)> RunAsync(int objects)
        {
            var prefix = server.NextPrefix();
            await server.UploadAsync(prefix, objects, new Payload(1 << 10), cancellationToken);
            ProcessUsage.ResetPeak(server.ProcessIds);
            var started = Stopwatch.GetTimestamp();
            server.SetRule(prefix);
            var finished = await server.WaitAsync(prefix, objects, cancellationToken);
            return (
                ProcessUsage.Peak(server.ProcessIds),
                objects / Stopwatch.GetElapsedTime(started, finished).TotalSeconds
            );
        }
    }

    private static async Task<Timing> MeasureAsync(
        TieringServer server,
        int objects,
        Payload payload,
        CancellationToken cancellationToken
    )
    {
        var prefix = server.NextPrefix();
        server.SetRule(prefix);
        var started = Stopwatch.GetTimestamp();
        var cpu = ProcessUsage.Cpu(server.ProcessIds);
        await server.UploadAsync(prefix, objects, payload, cancellationToken);
        var uploaded = Stopwatch.GetElapsedTime(started);
        var moved = Stopwatch.GetElapsedTime(started, await server.WaitAsync(prefix, objects, cancellationToken));
        var used = ProcessUsage.Cpu(server.ProcessIds) - cpu;

        // An idle server must not scan its bucket while the other one is measured.
        server.SetRule("none/");
        return new Timing(uploaded.TotalSeconds, moved.TotalSeconds, used.TotalSeconds);
    }

    private static string Verdict(bool isMet) => isMet ? "" : " (**missed**)";

    private static string Text(FormattableString text) => FormattableString.Invariant(text);

    /// <summary>The seconds that a round took.</summary>
    private sealed record Timing(double Uploaded, double Moved, double Cpu)
    {
        public static Timing MeanOf(List<Timing> runs) =>
            new(runs.Average(run => run.Uploaded), runs.Average(run => run.Moved), runs.Average(run => run.Cpu));
    }
}
