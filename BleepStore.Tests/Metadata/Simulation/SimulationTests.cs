namespace BleepStore.Tests.Metadata.Simulation;

/// <summary>
/// Checks the guarantees of the shared commit protocol in random simulations. <c>BLEEPSTORE_SEED</c> repeats one run, and <c>BLEEPSTORE_LONG=1</c>
/// runs 3,000 seeds, starting with that seed if both are set.
/// </summary>
public sealed class SimulationTests
{
    private const int DefaultRuns = 40;

    [Fact]
    [Part(Parts.Lengthy)]
    [Trait("Length", "long with BLEEPSTORE_LONG=1")]
    public async Task Random_runs_keep_every_guarantee()
    {
        var chosen = Seeds.Of("BLEEPSTORE_SEED", usual: 0);
        var runs =
            Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 3000
            : chosen == 0 ? DefaultRuns
            : 1;
        var totals = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var seed in Enumerable.Range(chosen == 0 ? 1 : chosen, runs))
        {
            var run = await SimulationRun.RunAsync(Scenario.Generate(seed));
            run.ShouldHaveNoViolation();
            foreach (
                var (outcome, count) in run
                    .Oracle.Counts.Append(new("Commits", run.Database.Position))
                    .Append(new("Conflicts", run.Database.Conflicts))
            )
            {
                totals[outcome] = totals.GetValueOrDefault(outcome) + count;
            }
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{runs} runs: {string.Join(' ', totals)}");

        // The runs prove nothing unless the races occur.
        string[] expected =
        [
            "Done",
            "PreconditionFailed",
            "BucketMissing",
            "BucketNotEmpty",
            "UploadMissing",
            "Unknown",
            "Failed",
            "Evicted",
            "Killed",
            "Backup",
            "OutboxPage",
        ];
        (runs < DefaultRuns ? [] : expected.Except(totals.Keys, StringComparer.Ordinal)).ShouldBeEmpty();
    }

    [Fact]
    [Part(Parts.Slow)]
    [Trait("Length", "long with BLEEPSTORE_LONG=1")]
    public async Task Relocations_and_epoch_changes_of_the_disk_pool_are_serializable()
    {
        var outcomes = new HashSet<string>(StringComparer.Ordinal);
        foreach (
            var seed in Enumerable.Range(1, Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 400 : 12)
        )
        {
            var scenario = Scenario.Generate(seed);
            var run = await SimulationRun.RunAsync(
                scenario with
                {
                    Work = scenario.Work | Work.Pool,
                    RowsPerCommit = 100,
                }
            );
            run.ShouldHaveNoViolation();
            outcomes.UnionWith(run.Oracle.Counts.Keys);
        }

        outcomes.ShouldContain("Relocated");
        outcomes.ShouldContain("NotRelocated");
    }

    [Theory]
    [InlineData(nameof(ReadMode.Atomic))]
    [InlineData(nameof(ReadMode.NonAtomic))]
    [InlineData(nameof(ReadMode.Replica))]
    public async Task A_seed_determines_the_trace(string reads)
    {
        var scenario = new Scenario(1)
        {
            Reads = Enum.Parse<ReadMode>(reads),
            Work = Enum.GetValues<Work>().Aggregate((all, work) => all | work),
            FaultRate = 0.1,
            DelayRate = 0.05,
        };
        var first = await SimulationRun.RunAsync(scenario);
        first.ShouldHaveNoViolation();

        (await SimulationRun.RunAsync(scenario)).Database.Trace.ShouldBe(first.Database.Trace);
        (await SimulationRun.RunAsync(scenario with { Seed = 2 })).Database.Trace.ShouldNotBe(first.Database.Trace);
    }
}
