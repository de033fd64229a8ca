using System.Collections.Concurrent;
using System.Diagnostics;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Runs stores through their whole lifetime. See <c>docs/internals/lifetime.md</c>.</summary>
public sealed class LifetimeTests(ITestOutputHelper output)
{
    [Fact]
    [Part(Parts.Smoke)]
    public Task A_store_keeps_its_promises_for_a_lifetime() => RunAsync([LifetimePlan.Draw(1)], postgres: null);

    [Fact]
    [Part(Parts.Lengthy)]
    public Task A_pool_outlives_a_drive_that_dies_while_mounted() =>
        RunAsync(
            [
                LifetimePlan.Tour(1, "dead-drive"),
                LifetimePlan.Tour(2, "dead-drive"),
                LifetimePlan.Tour(5, "dead-drive"),
            ],
            postgres: null
        );

    // Add each seed that has found a fault.
    [Theory]
    [Part(Parts.LongFaults)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(130903911)]
    [InlineData(130903926)]
    [InlineData(557453004)]
    [InlineData(1175371041)]
    [InlineData(1175371043)]
    [InlineData(1480970416)]
    [InlineData(1686592735)]
    public async Task Fixed_seeds_pass(int seed) =>
        await RunAsync([LifetimePlan.Draw(seed)], (await SharedServers.GetPostgresAsync()).ConnectionString);

    [Fact]
    [Part(Parts.LongFaults)]
    public async Task Every_feature_meets_every_event()
    {
        LifetimePlan[] plans =
        [
            LifetimePlan.Draw(3),
            LifetimePlan.Draw(5),
            .. LifetimePlan.Tour(0).Split(),
            .. LifetimePlan.Tour(1, "lost-disk", "dead-drive", "drain", "code", "lost-metadata").Split(),
        ];

        var coverage = await RunAsync(plans, (await SharedServers.GetPostgresAsync()).ConnectionString);

        coverage.ListMissing().ShouldBeEmpty();
    }

    [Fact]
    [Part(Parts.LongFaults)]
    public Task Compressed_data_meets_every_event() =>
        RunAsync([LifetimePlan.Tour(8), LifetimePlan.Tour(9)], postgres: null);

    [Fact]
    [Part(Parts.Fresh)]
    public async Task Fresh_seeds_pass()
    {
        var limit = TimeSpan.FromSeconds(RunLength.Of(600, 600, "BLEEPSTORE_LIFETIME_SECONDS"));
        var started = Stopwatch.GetTimestamp();
        var plans = LifetimeWorker
            .FreshSeeds()
            .TakeWhile(_ => Stopwatch.GetElapsedTime(started) < limit)
            .Select(seed => LifetimePlan.Draw(seed));

        await RunAsync(plans, (await SharedServers.GetPostgresAsync()).ConnectionString);
    }

    [Fact]
    public async Task A_failure_shrinks_to_the_steps_that_cause_it()
    {
        var plan = LifetimePlan.Draw(0);
        Step[] culprits = [plan.Steps[17], plan.Steps[90], plan.Steps[150]];

        var smallest = await Shrinker.ShrinkAsync(Run(plan)!, candidate => Task.FromResult(Run(candidate)), () => true);

        smallest.Plan.Steps.ShouldBe(culprits);
        LifetimeWorker.ReplayOf(smallest.Plan).ShouldBe("lifetime 0 --steps 200 --only 17,90,150");

        // Without the first culprit, the run fails for another cause.
        LifetimeFailure? Run(LifetimePlan candidate) =>
            candidate.Steps.Contains(culprits[1])
                ? new(candidate, culprits[2], $"{candidate.Steps.Contains(culprits[0])}", "", [])
                : null;
    }

    private async Task<Coverage> RunAsync(IEnumerable<LifetimePlan> plans, string? postgres)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells a copied data directory from its original.");
        var coverage = new Coverage();
        var failures = new ConcurrentQueue<string>();
        await Parallel.ForEachAsync(
            plans,
            new ParallelOptions
            {
                MaxDegreeOfParallelism = 3,
                CancellationToken = TestContext.Current.CancellationToken,
            },
            async (plan, _) =>
            {
                if (
                    await LifetimeRun.RunAsync(plan, new LifetimeOptions(postgres, TestTimeout.Limit), coverage) is
                    { } failure
                )
                {
                    failures.Enqueue(
                        $"{failure.Describe(logLines: 60)}\nReplay and shrink it with: BleepStore.Tests {LifetimeWorker.Word} {plan.Arguments}{(plan.IsTour ? " --apart" : "")}"
                    );
                }
            }
        );
        output.WriteLine(coverage.Describe());
        Assert.True(failures.IsEmpty, string.Join("\n\n", failures));
        return coverage;
    }
}
