using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Replication;

/// <summary>Runs the replication benchmarks, and prints each as a Markdown table with its target.</summary>
internal sealed class ReplicationScenarios(TextWriter output)
{
    private const int LargeObjects = 8;
    private const double MaxLagSeconds = 2;
    private const double MaxMemoryRatio = 1.25;

    private static readonly Payload Small = new(1 << 10);

    /// <summary>Replicates small objects until the servers' JIT compilation has finished.</summary>
    public async Task WarmUpAsync(SitePair pair, int objects, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (!await JitWarmup.RunAsync(_ => pair.ReplicateAsync(objects, Small, cancellationToken), limit))
        {
            await output.WriteLineAsync(
                "JIT compilation has not finished, so the figures may be too low. Raise --jit-seconds.",
                CancellationToken.None
            );
        }
    }

    /// <summary>Measures the time from the first upload until the last object has arrived, in alternating rounds.</summary>
    public async Task CompareAsync(
        SitePair own,
        SitePair minio,
        int objects,
        long largeBytes,
        int rounds,
        CancellationToken cancellationToken
    )
    {
        await minio.ReplicateAsync(Math.Max(1, objects / 50), Small, cancellationToken);
        await output.WriteLineAsync(
            "\n| Upload and replicate | BleepStore | MinIO | Ratio | Target |\n|---|---|---|---|---|",
            CancellationToken.None
        );
        foreach (var (count, payload) in new[] { (objects, Small), (LargeObjects, new Payload(largeBytes)) })
        {
            var ours = new List<BatchResult>();
            var theirs = new List<BatchResult>();
            for (var round = 0; round < rounds; round++)
            {
                ours.Add(await own.ReplicateAsync(count, payload, cancellationToken));
                theirs.Add(await minio.ReplicateAsync(count, payload, cancellationToken));
            }

            var arrived = Mean(result => result.Arrived);
            var uploaded = Mean(result => result.Uploaded);
            var cpu = Mean(result => result.Cpu);
            var size =
                payload.LengthBytes >= 1 << 20
                    ? Text($"{payload.LengthBytes >> 20} MiB")
                    : Text($"{payload.LengthBytes >> 10} KiB");
            var ratio = SpeedRatio.Of(ours.Select(SpeedOf), theirs.Select(SpeedOf));
            var verdict = Verdict(ratio is { IsAtLeastTie: true });
            await output.WriteLineAsync(
                Text(
                    $"""
                    | {count:n0} objects of {size} | {arrived.Own:0.0} s | {arrived.Minio:0.0} s | {ratio} | ≥ a tie{verdict} |
                    | of which the uploads took | {uploaded.Own:0.0} s | {uploaded.Minio:0.0} s | | |
                    | CPU time of both servers | {cpu.Own:0.0} s | {cpu.Minio:0.0} s | {cpu.Minio / cpu.Own:0.00}× | |
                    """
                ),
                CancellationToken.None
            );

            (double Own, double Minio) Mean(Func<BatchResult, TimeSpan> read) =>
                (
                    ours.Average(result => read(result).TotalSeconds),
                    theirs.Average(result => read(result).TotalSeconds)
                );
        }

        static double SpeedOf(BatchResult result) => 1 / result.Arrived.TotalSeconds;
    }

    /// <summary>Measures the lag at half of the maximum PUT rate. Replication lowers that maximum, so this runs for both maximums.</summary>
    public async Task MeasureLagAsync(SitePair pair, TimeSpan duration, CancellationToken cancellationToken)
    {
        var plain = new ScaleServer(pair.Source.Process, pair.Source.Endpoint with { Bucket = "not-replicated" });
        plain.CreateBucket();
        SitePair.EnableVersioning(plain);
        using var run = new LagRun(pair.Source, Small, duration);
        await output.WriteLineAsync(
            "\n| Lag at half the PUT rate of | Maximum PUT/s | PUT/s | Median lag | Maximum lag | Target |\n|---|---|---|---|---|---|",
            CancellationToken.None
        );
        foreach (
            var (title, reference) in new[]
            {
                ("The replicated bucket", pair.Source),
                ("A bucket without rules", plain),
            }
        )
        {
            var lag = await run.MeasureAsync(reference, cancellationToken);

            // A server that falls behind the schedule has not kept the rate, whatever its lag.
            var isMet = lag.Max.TotalSeconds <= MaxLagSeconds && lag.Rate >= 0.95 * lag.MaxRate / 2;
            await output.WriteLineAsync(
                Text($"| {title} | {lag.MaxRate:n0} | {lag.Rate:n0} | {lag.Median.TotalSeconds:0.00} s ")
                    + Text($"| {lag.Max.TotalSeconds:0.00} s | ≤ {MaxLagSeconds} s{Verdict(isMet)} |"),
                CancellationToken.None
            );
        }
    }

    /// <summary>Measures the source's peak memory while a backlog grows during an outage and is then sent. Needs servers that were not used.</summary>
    public async Task MeasureMemoryAsync(SitePair pair, int pending, CancellationToken cancellationToken)
    {
        // Discard the first outage. The heap and the JIT compiler take their memory in it.
        var few = Math.Max(1, pending / 10);
        await RunAsync(few);
        var small = await RunAsync(few);
        var large = await RunAsync(pending);
        var ratio = (double)large.Peak / small.Peak;
        var verdict = Verdict(ratio <= MaxMemoryRatio);
        await output.WriteLineAsync(
            Text(
                $"""

                | Outage of the destination | {few:n0} pending | {pending:n0} pending | Target |
                |---|---|---|---|
                | Source's peak memory | {small.Peak >> 20} MiB | {large.Peak
                    >> 20} MiB ({ratio:0.00}×) | ≤ {MaxMemoryRatio}×{verdict} |
                | Versions sent per second afterward | {small.Rate:n0} | {large.Rate:n0} | |
                """
            ),
            CancellationToken.None
        );

        async Task<(long Peak, double Rate)> RunAsync(int objects)
        {
            int[] process = [pair.Source.Process.ProcessId];
            ProcessUsage.ResetPeak(process);
            pair.Destination.Process.Pause();
            var result = await pair.ReplicateAsync(
                objects,
                Small,
                cancellationToken,
                afterUpload: pair.Destination.Process.Resume
            );
            return (ProcessUsage.Peak(process), objects / (result.Arrived - result.Uploaded).TotalSeconds);
        }
    }

    private static string Verdict(bool isMet) => isMet ? "" : " (**missed**)";

    private static string Text(FormattableString text) => FormattableString.Invariant(text);
}
