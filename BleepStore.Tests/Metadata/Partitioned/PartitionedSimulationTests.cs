namespace BleepStore.Tests.Metadata.Partitioned;

/// <summary>The commit protocol of the partitioned Cosmos DB layout. <c>BLEEPSTORE_SEED</c> sets the first seed.</summary>
public sealed class PartitionedSimulationTests
{
    [Fact]
    [Part(Parts.Slow)]
    public Task Commits_are_atomic_and_reads_are_current_despite_crashes_pauses_and_late_requests() =>
        RunAsync(300, simulation => simulation.RunWithFaults());

    [Fact]
    public Task Exactly_one_of_several_racing_commits_wins_and_no_lock_remains() =>
        RunAsync(100, simulation => simulation.RunRace());

    [Fact]
    public Task Sweeping_a_running_transaction_leaves_no_partial_commit() =>
        RunAsync(1000, simulation => simulation.RunEarlySweep());

    // Without a synchronization context, continuations run inside the step that completes their task.
    private static Task RunAsync(int runs, Action<PartitionedSimulation> run) =>
        Task.Run(
            () =>
            {
                foreach (
                    var seed in Enumerable.Range(
                        Seeds.Of("BLEEPSTORE_SEED", 1),
                        Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? runs * 100 : runs
                    )
                )
                {
                    Should.NotThrow(() => run(new PartitionedSimulation(seed)), $"Seed {seed}");
                }
            },
            TestContext.Current.CancellationToken
        );
}
