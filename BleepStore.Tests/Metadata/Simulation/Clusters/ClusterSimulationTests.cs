using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>Simulates five-node database clusters. <c>BLEEPSTORE_CLUSTER_SEEDS</c> sets the number of seeds.</summary>
[Part(Parts.Faults)]
public sealed class ClusterSimulationTests(ITestOutputHelper output)
{
    private const int UsualSeeds = 6;

    [Fact]
    public async Task Random_runs_keep_every_guarantee_and_a_seed_repeats_its_trace_in_another_process()
    {
        var seeds = RunLength.Of(UsualSeeds, release: UsualSeeds, "BLEEPSTORE_CLUSTER_SEEDS");
        var lines = await SimulateAsync(
            TimeSpan.FromSeconds(300 + (5 * seeds)),
            string.Create(CultureInfo.InvariantCulture, $"1-{seeds}")
        );
        ShouldHavePassed(lines, seeds);

        // The runs prove nothing unless the oracle has had something to check.
        string[] expected =
            seeds < UsualSeeds ? [] : ["Acknowledged", "Claim", "Get", "Indexed", "Link", "Removable", "Rested"];
        expected.ShouldAllBe(outcome => lines.Last().Contains($"[{outcome},", StringComparison.Ordinal));

        (await SimulateAsync(TimeSpan.FromMinutes(5), seeds.ToString(CultureInfo.InvariantCulture)))[0]
            .ShouldBe(lines[^2]);
    }

    // A process simulates on one thread.
    [Fact]
    [Part(Parts.Simulations)]
    public Task Two_thousand_runs_keep_every_guarantee()
    {
        var seeds = RunLength.Of(2000, release: 2000, "BLEEPSTORE_CLUSTER_SEEDS");
        var processes = Environment.ProcessorCount;
        return Task.WhenAll(
            Enumerable
                .Range(1, seeds)
                .Chunk((seeds / processes) + 1)
                .Select(async share =>
                    ShouldHavePassed(
                        await SimulateAsync(
                            TimeSpan.FromSeconds(300 + (10 * share.Length)),
                            string.Create(CultureInfo.InvariantCulture, $"{share[0]}-{share[^1]}")
                        ),
                        share.Length
                    )
                )
        );
    }

    [Fact]
    public async Task The_simulation_fails_without_each_safety_rule()
    {
        var rules = Enum.GetValues<PoolRule>().Where(rule => rule != PoolRule.None).ToList();
        var lines = await SimulateAsync(TimeSpan.FromMinutes(10), [.. rules.Select(rule => $"{rule}:1-40")]);
        foreach (var rule in rules)
        {
            lines
                .Last(line => line.StartsWith($"without {rule},", StringComparison.Ordinal))
                .ShouldMatch($"broke ({GuaranteesOf(rule)}):");
        }
    }

    private static void ShouldHavePassed(string[] lines, int seeds)
    {
        lines[..^1].Where(line => !line.EndsWith(": passed", StringComparison.Ordinal)).ShouldBeEmpty();
        lines.Length.ShouldBe(seeds + 1);
    }

    private static string GuaranteesOf(PoolRule rule) =>
        rule switch
        {
            PoolRule.DrainFence or PoolRule.RepairBeforeDrain => $"{Guarantee.Durability}|{Guarantee.TrueStatus}",
            PoolRule.ReaderPins => nameof(Guarantee.StableReads),
            PoolRule.RecordOfBlobIds => nameof(Guarantee.NoLeak),
            _ => nameof(Guarantee.TrueStatus),
        };

    private async Task<string[]> SimulateAsync(TimeSpan timeout, params string[] seeds)
    {
        var command = new ToolCommand(
            Path.Combine(AppContext.BaseDirectory, "BleepStore.Tests"),
            [SimulationWorker.Word, .. seeds]
        )
        {
            Timeout = timeout,
        };
        var result = await ToolProcess.RunAsync(command, TestContext.Current.CancellationToken);
        output.WriteLine(result.StandardOutput);
        result.StandardError.ShouldBeEmpty();
        return result.StandardOutput.Split(
            '\n',
            StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
        );
    }
}
