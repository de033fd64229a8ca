using System.Collections.Concurrent;
using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using BleepStore.Cli;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>The test executable's <c>lifetime</c> command, which runs many seeds and reports their failures by cause.</summary>
internal sealed class LifetimeWorker
{
    public const string Word = "lifetime";

    private readonly Argument<string[]> _seeds = new("SEEDS")
    {
        Description = "Seeds such as 7 or 1-100 (default: fresh seeds)",
    };
    private readonly Option<int?> _seconds = new("--seconds") { Description = "Start no further seed after this time" };
    private readonly Option<int?> _steps = new("--steps")
    {
        Description = $"Steps of each seed (default: {LifetimePlan.DefaultSteps})",
    };
    private readonly Option<bool> _tour = new("--tour") { Description = "Use every feature, and run each event once" };
    private readonly Option<string?> _events = new("--events")
    {
        Description = "With --tour, only these events, separated by commas",
    };
    private readonly Option<bool> _apart = new("--apart")
    {
        Description = "With --tour, run each event in a store of its own",
    };
    private readonly Option<string?> _only = new("--only")
    {
        Description = "Only the steps with these numbers, separated by commas",
    };
    private readonly Option<int?> _shrink = new("--shrink")
    {
        Description = "Seconds for shrinking the first failure of each cause (default: 60)",
    };
    private readonly Option<int?> _jobs = new("--jobs")
    {
        Description = "Seeds at a time (default: three per core). With 1, each seed's CPU time is exact",
    };
    private readonly Option<int?> _patience = new("--patience")
    {
        Description = "Seconds after which a wait counts as a hang (default: 100)",
    };
    private readonly Option<string?> _logs = new("--logs")
    {
        Description = "Directory for the whole log of each failure",
    };
    private readonly Option<bool> _costs = new("--costs") { Description = "List where the time went" };
    private readonly Coverage _coverage = new();

    /// <summary>Returns 1 if a run failed.</summary>
    public static Task<int> RunAsync(string[] arguments, TextWriter output)
    {
        var worker = new LifetimeWorker();
        var command = new RootCommand("Takes stores through their whole lifetime. See docs/internals/lifetime.md.")
        {
            worker._seeds,
            worker._seconds,
            worker._steps,
            worker._tour,
            worker._events,
            worker._apart,
            worker._only,
            worker._shrink,
            worker._jobs,
            worker._patience,
            worker._logs,
            worker._costs,
        };
        command.SetAction((parsed, _) => worker.RunAsync(parsed, TextWriter.Synchronized(output)));
        return command
            .Parse(arguments)
            .InvokeAsync(
                new InvocationConfiguration { Output = output, ProcessTerminationTimeout = null },
                CancellationToken.None
            );
    }

    /// <summary>Returns consecutive seeds from a random start.</summary>
    public static IEnumerable<int> FreshSeeds() =>
        Enumerable.Range(RandomNumberGenerator.GetInt32(1000, 2_000_000_000), 1_000_000);

    /// <summary>Returns the arguments that repeat a plan.</summary>
    public static string ReplayOf(LifetimePlan plan) =>
        $"{Word} {plan.Arguments} --only {string.Join(',', plan.Steps.Select(step => step.Number).DefaultIfEmpty(-1))}";

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static IEnumerable<int> ParseRange(string range)
    {
        var ends = range.Split('-');
        return Enumerable.Range(Number(ends[0]), Number(ends[^1]) - Number(ends[0]) + 1);
    }

    private IEnumerable<LifetimePlan> ListPlans(ParseResult parsed)
    {
        var seeds = parsed.GetValue(_seeds) is { Length: > 0 } ranges ? ranges.SelectMany(ParseRange) : FreshSeeds();
        var events = parsed.GetValue(_events)?.Split(',') ?? [];
        var only = parsed.GetValue(_only)?.Split(',').Select(Number).ToList();
        return seeds
            .SelectMany(PlansOf)
            .Select(plan => plan with { Steps = [.. plan.Steps.Where(step => only?.Contains(step.Number) != false)] });

        IEnumerable<LifetimePlan> PlansOf(int seed)
        {
            if (!parsed.GetValue(_tour))
            {
                return [LifetimePlan.Draw(seed, parsed.GetValue(_steps) ?? LifetimePlan.DefaultSteps)];
            }

            var tour = LifetimePlan.Tour(seed, events);
            return parsed.GetValue(_apart) ? tour.Split() : [tour];
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, TextWriter output)
    {
        var started = Stopwatch.GetTimestamp();
        var limit = TimeSpan.FromSeconds(parsed.GetValue(_seconds) ?? int.MaxValue);
        var plans = ListPlans(parsed);
        await using var postgres = plans.Any(plan => plan.Layout == Layout.SharedDatabase)
            ? await PostgresServer.StartAsync(isDurable: false, CancellationToken.None)
            : null;
        using var signals = new StopSignals(CancellationToken.None);
        var patience = TimeSpan.FromSeconds(parsed.GetValue(_patience) ?? TestTimeout.Limit.TotalSeconds);
        var options = new LifetimeOptions(postgres?.ConnectionString, patience) { Interruption = signals.Stop };
        var jobs = parsed.GetValue(_jobs) ?? (3 * Environment.ProcessorCount);
        var failures = new ConcurrentQueue<LifetimeFailure>();
        var ends = new ConcurrentQueue<TimeSpan>();
        await Parallel.ForEachAsync(
            plans.TakeWhile(_ =>
                Stopwatch.GetElapsedTime(started) < limit && !options.Interruption.IsCancellationRequested
            ),
            new ParallelOptions { MaxDegreeOfParallelism = jobs },
            async (plan, _) =>
            {
                var before = Environment.CpuUsage.TotalTime;
                var failure = await LifetimeRun.RunAsync(plan, options, _coverage);
                if (options.Interruption.IsCancellationRequested)
                {
                    // The signal has also reached the commands that were running.
                    return;
                }

                ends.Enqueue(Environment.CpuUsage.TotalTime);
                var cost = jobs == 1 ? $" in {(Environment.CpuUsage.TotalTime - before).TotalSeconds:F1} CPU s" : "";
                await output.WriteLineAsync(
                    $"{plan.Name} ({plan.Layout}){cost}: {failure?.Cause ?? "passed"}",
                    CancellationToken.None
                );
                if (failure is not null)
                {
                    failures.Enqueue(failure);
                    await SaveLogAsync(parsed, failure);
                }
            }
        );
        await ReportFailuresAsync(parsed, options, failures, output);
        await output.WriteLineAsync(_coverage.Describe(), CancellationToken.None);
        foreach (var line in options.Costs.Describe().Where(_ => parsed.GetValue(_costs)))
        {
            await output.WriteLineAsync(line, CancellationToken.None);
        }

        await output.WriteLineAsync(
            $"{failures.Count} of {ends.Count} runs failed. {DescribeCost([.. ends], jobs)}",
            CancellationToken.None
        );
        return failures.IsEmpty ? 0 : 1;
    }

    /// <summary>Describes the cost of a seed, given the process's CPU time at the end of each run.</summary>
    private static string DescribeCost(TimeSpan[] ends, int jobs) =>
        ends switch
        {
            [] => "",
            [var first, .., var last] when jobs == 1 =>
                $"The first seed took {first.TotalSeconds:F1} CPU s with JIT compilation, and the later ones {(last - first).TotalSeconds / (ends.Length - 1):F1} each.",
            _ => $"{ends[^1].TotalSeconds / ends.Length:F1} CPU s per seed, with JIT compilation.",
        };

    private async Task SaveLogAsync(ParseResult parsed, LifetimeFailure failure)
    {
        if (parsed.GetValue(_logs) is { } directory)
        {
            var name =
                $"{failure.Plan.Name} {failure.Cause.Split(':')[0]} {failure.Step?.Number ?? failure.Log.Length}.log".Replace(
                    ' ',
                    '-'
                );
            await File.WriteAllTextAsync(
                Path.Join(Directory.CreateDirectory(directory).FullName, name),
                failure.Describe(int.MaxValue),
                CancellationToken.None
            );
        }
    }

    private async Task ReportFailuresAsync(
        ParseResult parsed,
        LifetimeOptions options,
        IEnumerable<LifetimeFailure> failures,
        TextWriter output
    )
    {
        foreach (var group in failures.GroupBy(failure => failure.Cause, StringComparer.Ordinal))
        {
            var started = Stopwatch.GetTimestamp();
            var limit = TimeSpan.FromSeconds(parsed.GetValue(_shrink) ?? 60);
            var smallest = await Shrinker.ShrinkAsync(
                group.MinBy(failure => failure.Step?.Number ?? int.MaxValue)!,
                plan => LifetimeRun.RunAsync(plan, options, new Coverage()),
                () => Stopwatch.GetElapsedTime(started) < limit && !options.Interruption.IsCancellationRequested
            );
            await output.WriteLineAsync(
                $"\n{group.Count()} x {group.Key} ({string.Join(", ", group.Select(failure => failure.Plan.Name))})",
                CancellationToken.None
            );
            await output.WriteLineAsync(smallest.Describe(logLines: 30), CancellationToken.None);
            await output.WriteLineAsync(
                $"Replay {smallest.Plan.Steps.Count} steps with: {ReplayOf(smallest.Plan)}\n",
                CancellationToken.None
            );
        }
    }
}
