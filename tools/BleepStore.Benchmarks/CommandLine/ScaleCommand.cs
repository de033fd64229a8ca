using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>scale</c>: checks the targets for writes on several servers.</summary>
internal sealed class ScaleCommand : Command
{
    private static readonly (string Name, Func<ScaleRun, Task> RunAsync)[] Scenarios =
    [
        ("servers", ThroughputScenarios.ServersAsync),
        ("baseline", ThroughputScenarios.BaselineAsync),
        ("pause", ThroughputScenarios.PauseAsync),
        ("hot-key", HotKeyScenario.RunAsync),
        ("backlog", BacklogScenario.RunAsync),
        ("cluster", ThroughputScenarios.ClusterAsync),
        ("quota", ThroughputScenarios.QuotaAsync),
        ("pool-writes", PoolScenarios.WritesAsync),
        ("pool-rebuild", PoolScenarios.RebuildAsync),
        ("pool-idle", PoolScenarios.IdleAsync),
        ("pool-backlog", BacklogScenario.RunOnPoolAsync),
    ];

    // These scenarios choose their own objects, so they run once.
    private static readonly string[] Unsized = ["pool-rebuild", "pool-idle"];

    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<FileInfo> _baseline = new("--baseline")
    {
        HelpName = "FILE",
        Description = "Another release's executable, for the baseline scenario",
    };
    private readonly Option<string[]> _only = new("--only")
    {
        HelpName = "NAMES",
        Description =
            $"Comma-separated scenarios to run: {string.Join(", ", Scenarios.Select(scenario => scenario.Name))}",
        CustomParser = result => result.Tokens.SelectMany(token => token.Value.Split(',')).ToArray(),
    };

    private readonly ByteSizeOption _size = new("--size", "0")
    {
        Description = "Object size, or 0 for both 1KiB and 64KiB",
    };
    private readonly PositiveOption<int> _connections = new("--connections", "Connections per server", 16);
    private readonly PositiveOption<double> _seconds = new("--seconds", "Seconds per round", 4.0);
    private readonly PositiveOption<double> _longSeconds = new(
        "--long-seconds",
        "Seconds that a server is paused, and that the backlog and idle scenarios run. A rebuild takes twice as long",
        45.0
    );
    private readonly PositiveOption<double> _warmup = new("--warmup", "Seconds of warmup before the first round", 5.0);
    private readonly PositiveOption<double> _jitSeconds = new(
        "--jit-seconds",
        "Maximum seconds of warmup load while waiting for JIT compilation to finish",
        120
    );
    private readonly PositiveOption<double> _delay = new(
        "--delay",
        "Milliseconds added to each round trip to PostgreSQL",
        10.0
    );
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of interleaved rounds", 3);

    public ScaleCommand()
        : base(
            "scale",
            "Start PostgreSQL and several servers, and check the targets for scaling writes. Exits 1 if a request fails or an update is lost."
        )
    {
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _baseline.AcceptExistingOnly(),
            _only,
            _size,
            _connections,
            _seconds,
            _longSeconds,
            _warmup,
            _jitSeconds,
            _delay,
            _rounds,
        ];
        foreach (var option in options)
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var only = parsed.GetValue(_only) ?? [];
        if (
            only.Except(Scenarios.Select(scenario => scenario.Name), StringComparer.Ordinal).FirstOrDefault() is
            { } unknown
        )
        {
            throw new LoadException($"Unknown scenario '{unknown}'. See --help for the available scenarios.");
        }

        var settings = new ScaleSettings(
            parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore"),
            parsed.GetValue(_baseline)?.FullName,
            TimeSpan.FromMilliseconds(parsed.GetValue(_delay)),
            new LoadSettings
            {
                Connections = parsed.GetValue(_connections),
                Warmup = TimeSpan.FromSeconds(parsed.GetValue(_warmup)),
                Duration = TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            },
            parsed.GetValue(_rounds),
            TimeSpan.FromSeconds(parsed.GetValue(_longSeconds)),
            TimeSpan.FromSeconds(parsed.GetValue(_jitSeconds))
        );
        long[] sizes = parsed.GetValue(_size) is > 0 and var size ? [size] : [1 << 10, 64 << 10];
        var output = parsed.InvocationConfiguration.Output;
        await output.WriteLineAsync(Machine.Describe().ToString(), CancellationToken.None);
        var hasFailed = false;
        foreach (
            var (name, runAsync) in Scenarios.Where(scenario =>
                only.Length == 0 || only.Contains(scenario.Name, StringComparer.Ordinal)
            )
        )
        {
            var isSized = !Unsized.Contains(name, StringComparer.Ordinal);
            foreach (var sizeBytes in isSized ? sizes : sizes[..1])
            {
                var load = FormattableString.Invariant(
                    $", {sizeBytes / 1024.0:0.###} KiB objects, {settings.Load.Connections} connections per server"
                );
                await output.WriteLineAsync($"\n{name}{(isSized ? load : "")}", CancellationToken.None);
                var run = new ScaleRun(settings, sizeBytes, output, cancellationToken);
                try
                {
                    await runAsync(run);
                }
                catch (LoadException e)
                {
                    run.Fail($"{e.Message}");
                }

                hasFailed |= run.HasFailed;
            }
        }

        return hasFailed ? 1 : 0;
    }
}
