namespace BleepStore.Tests.Metadata.Simulation;

/// <summary>Shows that each rule of the commit protocol is necessary, and that the simulation notices when one is missing.</summary>
public sealed class RuleRemovalTests
{
    private const int MaxSeeds = 1000;

    public static TheoryData<string> Rules => [.. Enum.GetNames<Rule>().Where(name => name != nameof(Rule.None))];

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Rules))]
    public async Task The_simulation_fails_without_the_rule(string name)
    {
        var rule = Enum.Parse<Rule>(name);
        var (scenario, broken) = Provoke(rule);
        for (var seed = 1; seed <= MaxSeeds; seed++)
        {
            if (
                (await SimulationRun.RunAsync(scenario with { Seed = seed, Removed = rule })).Scheduler.Violation
                    is { } violation
                && violation.Guarantee == broken
            )
            {
                TestContext.Current.TestOutputHelper?.WriteLine($"Seed {seed}: {violation}");
                (await SimulationRun.RunAsync(scenario with { Seed = seed })).ShouldHaveNoViolation();
                return;
            }
        }

        Assert.Fail($"No run broke the guarantee {broken}.");
    }

    /// <summary>Returns a scenario in which the rule matters, and the guarantee that depends on it.</summary>
    private static (Scenario Scenario, Guarantee Broken) Provoke(Rule rule)
    {
        var usual = new Scenario(Seed: 0) { DelayRate = 0.1 };
        var bucketChanges = usual with { Work = Work.ColdKeys | Work.Versioning };
        var backups = usual with { Work = Work.ColdKeys | Work.Backups, ClientsPerServer = 1 };
        var restarts = usual with
        {
            Work = Work.HotKeys | Work.Restarts | Work.Pauses,
            Servers = 2,
            MaxSkew = TimeSpan.Zero,
            DelayRate = 0,
            Duration = TimeSpan.FromSeconds(2),
        };
        return rule switch
        {
            Rule.GuardCondition or Rule.GuardsBeforeRows => (
                usual with
                {
                    MaxSkew = TimeSpan.Zero,
                },
                Guarantee.Serializable
            ),
            Rule.QuotaGuard => (
                usual with
                {
                    Work = Work.ColdKeys | Work.Quotas,
                    DelayRate = 0,
                },
                Guarantee.Serializable
            ),
            Rule.LaneCondition or Rule.BucketClosure or Rule.BucketBarrier => (bucketChanges, Guarantee.Serializable),
            Rule.EpochClosure => (usual with { Work = Work.ColdKeys | Work.Pool }, Guarantee.Serializable),
            Rule.LaneBeforeControl => (bucketChanges with { DelayRate = 0.2 }, Guarantee.Serializable),
            Rule.ControlCondition => (usual with { Work = Work.Recreation }, Guarantee.Serializable),
            Rule.RecheckOfReadOnlyBatch => (usual with { Reads = ReadMode.Replica }, Guarantee.Serializable),
            Rule.JoinBarrier => (restarts, Guarantee.Serializable),
            Rule.CopierClosure or Rule.CopierBarrier => (
                backups with
                {
                    Work = Work.HotKeys | Work.Backups,
                    ClientsPerServer = 2,
                },
                Guarantee.Snapshot
            ),
            Rule.ChangeLog => (backups, Guarantee.Snapshot),
            Rule.Watermark => (usual with { Work = Work.ColdKeys | Work.Events }, Guarantee.Watermark),
            Rule.GuardFloor => (usual with { ClientsPerServer = 1, Reads = ReadMode.NonAtomic }, Guarantee.RisingOrder),
            Rule.LaneFloor => (
                usual with
                {
                    Work = Work.Recreation | Work.Restarts,
                    DelayRate = 0,
                    Duration = TimeSpan.FromSeconds(2),
                },
                Guarantee.RisingOrder
            ),
            Rule.RewriteAfterUnknownOutcome => (
                usual with
                {
                    Work = Work.ColdKeys,
                    FaultRate = 0.3,
                    DelayRate = 0,
                },
                Guarantee.ExactlyOnce
            ),
            Rule.RewriteOnEviction => (usual with { Work = Work.ColdKeys | Work.Evictions }, Guarantee.Eviction),
            Rule.Reservations => (LivenessTests.Scenarios["far server on a hot key"], Guarantee.Liveness),
            _ => throw new ArgumentOutOfRangeException(nameof(rule), rule, "The rule has no scenario."),
        };
    }
}
