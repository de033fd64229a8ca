using System.CommandLine;
using System.Diagnostics;
using BleepStore.Benchmarks.Reports;
using BleepStore.Testing;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>test-server</c>: measures what a test pays for a store of its own.</summary>
internal sealed class TestServerCommand : Command
{
    private const double MaxCpuMilliseconds = 50;

    private readonly PositiveOption<int> _stores = new("--stores", "Number of stores after the first", 200);
    private readonly Option<bool> _https = new("--https") { Description = "Serve HTTPS" };

    public TestServerCommand()
        : base(
            "test-server",
            "Start in-process test servers in turn, upload an object to each, and print the mean cost."
        )
    {
        Options.Add(_stores);
        Options.Add(_https);
        SetAction(RunAsync);
    }

    // The CPU time is that of the whole process, so it includes the client, garbage collection and background compilation.
    private static async Task<(double Cpu, double Elapsed)> MeasureAsync(
        BleepStoreServerOptions options,
        int stores,
        CancellationToken cancellationToken
    )
    {
        var cpuBefore = Environment.CpuUsage.TotalTime;
        var watch = Stopwatch.StartNew();
        for (var index = 0; index < stores; index++)
        {
            await using var s3 = await BleepStoreServer.StartAsync(options, cancellationToken);
            await s3.Client.PutObjectAsync(
                new()
                {
                    BucketName = "photos",
                    Key = "a",
                    ContentBody = "hello",
                },
                cancellationToken
            );
        }

        var cpu = Environment.CpuUsage.TotalTime - cpuBefore;
        return (cpu.TotalMilliseconds / stores, watch.Elapsed.TotalMilliseconds / stores);
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var options = new BleepStoreServerOptions { Buckets = ["photos"], Https = parsed.GetValue(_https) };
        var stores = parsed.GetValue(_stores);
        var first = await MeasureAsync(options, stores: 1, cancellationToken);
        var further = await MeasureAsync(options, stores, cancellationToken);
        var verdict = further.Cpu > MaxCpuMilliseconds ? " (**missed**)" : "";
        await parsed.InvocationConfiguration.Output.WriteLineAsync(
            FormattableString.Invariant(
                $"""
                {Machine.Describe()}

                | Store | CPU time | Duration | Target for CPU time |
                |---|---|---|---|
                | First | {first.Cpu:0} ms | {first.Elapsed:0} ms | |
                | Each of the next {stores} | {further.Cpu:0.0} ms | {further.Elapsed:0.0} ms | ≤ {MaxCpuMilliseconds} ms{verdict} |
                """
            ),
            CancellationToken.None
        );
    }
}
