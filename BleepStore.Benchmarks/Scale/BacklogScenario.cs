using System.Globalization;
using BleepStore.Benchmarks.Baselines;
using BleepStore.Metadata.Shared.Rows;
using Npgsql;

namespace BleepStore.Benchmarks.Scale;

/// <summary>
/// Overwrites objects on three servers with events enabled. Meanwhile, it samples two backlogs in PostgreSQL: data that awaits garbage
/// collection, and undelivered events.
/// </summary>
internal static class BacklogScenario
{
    private const string Schema = "backlog";
    private const int Keys = 200;
    private const int SamplesPerThird = 10;

    // A backlog that grows by less than this share of the writes is within the noise of sampling.
    private const double MaxGrowthPercent = 5;

    public static async Task RunAsync(ScaleRun run)
    {
        var delivered = 0L;
        await using var webhook = await BaselineServer.StartAsync(
            _ =>
            {
                Interlocked.Increment(ref delivered);
                return Task.CompletedTask;
            },
            run.Cancellation);
        await using var deployment = new Deployment(run.Settings.Program, run.Settings.Delay);
        var servers = await deployment.StartSharedAsync(Schema, 3, run.Cancellation, webhook: new Uri(webhook.Urls.First()));
        await using var database = NpgsqlDataSource.Create(deployment.Database);

        var load = run.PutAsync(
            servers,
            run.Settings.Load with { Warmup = TimeSpan.Zero, Duration = run.Settings.LongDuration },
            static number => (number % Keys).ToString(CultureInfo.InvariantCulture));
        var (garbage, events) = (new List<long>(), new List<long>());
        using var timer = new PeriodicTimer(run.Settings.LongDuration / (3 * SamplesPerThird));
        while (garbage.Count < 3 * SamplesPerThird && await timer.WaitForNextTickAsync(run.Cancellation))
        {
            garbage.Add(await CountAsync(database, RowKind.Garbage, run.Cancellation));
            events.Add(await CountAsync(database, RowKind.Event, run.Cancellation));
        }

        var writes = run.Show("overwrites", await load).Operations;
        run.Note($"events delivered during the run: {Interlocked.Read(ref delivered):n0} for {writes:n0} PUTs");
        Report(run, "garbage", garbage, writes);
        Report(run, "event", events, writes);
    }

    // The first third of the run is the warmup. Compare the lowest samples of the second and last thirds, because background work runs in
    // bursts and the other samples are noisy.
    private static void Report(ScaleRun run, string name, List<long> samples, long writes)
    {
        var lowest = samples.Chunk(SamplesPerThird).Select(third => third.Min()).ToArray();
        run.Note($"{name} backlog over time: {string.Join(' ', samples)}");
        run.Check($"Growth of the {name} backlog", 100 * (lowest[2] - lowest[1]) / (writes / 3.0), "% of writes", MaxGrowthPercent, isAtMost: true);
    }

    private static async Task<long> CountAsync(NpgsqlDataSource database, RowKind kind, CancellationToken cancellationToken)
    {
        await using var count = database.CreateCommand($"SELECT count(*) FROM {Schema}.rows WHERE key >= $1 AND key < $2");
        count.Parameters.Add(new NpgsqlParameter { Value = RowKeys.First(kind).Bytes });
        count.Parameters.Add(new NpgsqlParameter { Value = RowKeys.End(kind).Bytes });
        return (long)(await count.ExecuteScalarAsync(cancellationToken))!;
    }
}
