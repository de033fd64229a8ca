using System.CommandLine;
using System.Globalization;
using BleepStore.Benchmarks.Baselines;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary>
/// <c>postgres CONNECTION</c>: measures the throughput of writing directly to PostgreSQL, as a baseline for a BleepStore server that uses
/// the same database.
/// </summary>
internal sealed class PostgresCommand : Command
{
    public PostgresCommand()
        : base(
            "postgres",
            "Measure baseline PostgreSQL throughput for 1 KiB PUTs. Drops and recreates the \"spike\" schema."
        )
    {
        var connection = new Argument<string>("CONNECTION") { Description = "Npgsql connection string" };
        var writers = new Option<int>("--writers") { HelpName = "N", DefaultValueFactory = _ => 64 };
        var seconds = new Option<int>("--seconds") { HelpName = "N", DefaultValueFactory = _ => 10 };
        var warmup = new Option<int>("--warmup") { HelpName = "N", DefaultValueFactory = _ => 5 };
        Arguments.Add(connection);
        Options.Add(writers);
        Options.Add(seconds);
        Options.Add(warmup);
        SetAction(
            async (parsed, cancellationToken) =>
            {
                var duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
                var latency = await PostgresBaseline.RunAsync(
                    parsed.GetValue(connection)!,
                    parsed.GetValue(writers),
                    TimeSpan.FromSeconds(parsed.GetValue(warmup)),
                    duration,
                    cancellationToken
                );
                await parsed.InvocationConfiguration.Output.WriteLineAsync(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{latency.Count / duration.TotalSeconds:n0} writes/s, p50 {latency.Percentile(0.5).TotalMicroseconds:n0} µs, "
                            + $"p99 {latency.Percentile(0.99).TotalMicroseconds:n0} µs"
                    ),
                    CancellationToken.None
                );
                return 0;
            }
        );
    }
}
