using System.CommandLine;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Targets;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>bars</c>: compares BleepStore with baseline servers and checks the performance targets.</summary>
internal sealed class BarsCommand : Command
{
    public BarsCommand()
        : base(
            "bars",
            "Start BleepStore and baseline servers, and check the performance targets. Exits 1 if any request fails."
        )
    {
        var options = new BarsOptions();
        foreach (var option in options.All)
        {
            Options.Add(option);
        }

        SetAction(
            (parsed, cancellationToken) =>
                RunAsync(options.Read(parsed), parsed.InvocationConfiguration.Output, cancellationToken)
        );
    }

    private static async Task<int> RunAsync(
        BarsArguments arguments,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var machine = Machine.Describe();
        await output.WriteLineAsync(machine.ToString(), CancellationToken.None);
        await using var servers = await BenchmarkEnvironment.StartAsync(
            arguments.Program,
            arguments.Directory,
            arguments.Peer,
            fill => FillAsync(arguments, fill, cancellationToken),
            cancellationToken
        );
        var report = await TargetRunner.RunAsync(
            arguments.Groups,
            new ProbeFactory(servers, arguments.Scale, cancellationToken),
            arguments.PeerKind,
            new ProgressLine(output),
            outcomes => TargetTable.Write(output, arguments.Scale.Requests is null ? outcomes : [])
        );
        await output.WriteLineAsync(CancellationToken.None);
        ResultTable.Write(output, report.Medians);
        if (arguments.Reports.Json is { } json)
        {
            await JsonReport.WriteAsync(
                json,
                new
                {
                    machine,
                    scale = arguments.Scale,
                    bars = report.Outcomes,
                    rounds = report.Rounds,
                },
                cancellationToken
            );
        }

        if (arguments.Reports.Svg is { } svg)
        {
            await File.WriteAllTextAsync(svg, TargetTable.Draw(machine.ToString(), report.Outcomes), cancellationToken);
        }

        return report.Errors == 0 ? 0 : 1;
    }

    private static async Task FillAsync(BarsArguments arguments, StoreSeeder fill, CancellationToken cancellationToken)
    {
        foreach (var step in arguments.Groups.SelectMany(group => group.SeedSteps).Distinct())
        {
            await step(arguments.Scale, fill, cancellationToken);
        }
    }
}
