using System.Globalization;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>
/// Runs cluster simulations in a process whose thread pool has one thread. The pool's code starts tasks and uses library code that leaves
/// any synchronization context, so only this makes its order repeatable.
/// </summary>
internal static class SimulationWorker
{
    public const string Word = "simulate-cluster";

    private const string Verbose = "--verbose";

    /// <summary>Prints one line for each run and one with the totals. Returns 1 if a run failed.</summary>
    /// <param name="arguments">
    /// Seeds such as <c>7</c> or <c>1-100</c>. With a prefix such as <c>ReaderPins:</c>, the runs lack that <see cref="PoolRule"/> and end
    /// with the first failure.
    /// </param>
    public static async Task<int> RunAsync(string[] arguments, TextWriter output)
    {
        var batches = arguments.Where(argument => argument != Verbose).Select(Parse).ToList();
        if (batches.Count == 0 || batches.Contains(null))
        {
            await output.WriteLineAsync(
                $"Usage: {Word} [{Verbose}] [RULE:]FIRST[-LAST]... The rules are {string.Join(", ", Enum.GetNames<PoolRule>()[1..])}.",
                CancellationToken.None
            );
            return 2;
        }

        (ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1)).ShouldBeTrue(
            "The thread pool cannot be limited to one thread."
        );
        var totals = new SortedDictionary<string, int>(StringComparer.Ordinal) { ["Failed"] = 0 };
        foreach (var (rule, first, last) in batches.Select(batch => batch!.Value))
        {
            for (var seed = first; seed <= last; seed++)
            {
                var scenario =
                    rule == PoolRule.None
                        ? ClusterScenario.Generate(seed)
                        : ClusterScenario.Provoke(rule, seed) with
                        {
                            Removed = rule,
                        };
                var run = new ClusterSimulation(
                    scenario,
                    arguments.Contains(Verbose, StringComparer.Ordinal) ? output : null
                );
                run.Print(scenario.ToString);
                await run.RunAsync();
                var violation = run.Dice.Violation;
                await output.WriteLineAsync(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{(rule == PoolRule.None ? "seed" : $"without {rule}, seed")} {seed} trace {run.Trace} at {run.Dice.Now.TotalSeconds:F3} s: {(violation is null ? "passed" : $"broke {violation.Guarantee}: {violation.Message}")}"
                    ),
                    CancellationToken.None
                );
                run.Count(violation is null ? "Passed" : "Failed");
                foreach (var (outcome, count) in run.Counts)
                {
                    totals[outcome] = totals.GetValueOrDefault(outcome) + count;
                }

                if (violation is not null && rule != PoolRule.None)
                {
                    break;
                }
            }
        }

        await output.WriteLineAsync(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Environment.CpuUsage.TotalTime.TotalSeconds:F1} CPU s: {string.Join(' ', totals)}"
            ),
            CancellationToken.None
        );
        return totals["Failed"] == 0 ? 0 : 1;
    }

    private static (PoolRule Rule, int First, int Last)? Parse(string argument)
    {
        var (name, seeds) = argument.Split(':') is [var prefix, var rest]
            ? (prefix, rest.Split('-'))
            : (nameof(PoolRule.None), argument.Split('-'));
        return
            Enum.TryParse<PoolRule>(name, out var rule)
            && seeds.Length <= 2
            && int.TryParse(seeds[0], CultureInfo.InvariantCulture, out var first)
            && int.TryParse(seeds[^1], CultureInfo.InvariantCulture, out var last)
            && first <= last
            ? (rule, first, last)
            : null;
    }
}
