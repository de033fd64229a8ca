using System.Diagnostics;
using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Operators;

/// <summary>
/// Performs random operator actions on a single node while clients write, and runs a <see cref="DriveLossCheck"/> after each. The run needs its own
/// mount namespace. Its first output line is the result, and its last line has the totals.
/// </summary>
internal static class OperatorFaultRun
{
    public const string Word = "operator-faults";

    private const int MinSteps = 3;
    private const int InitialDisks = 6;
    private const int MetadataSizeMiB = 256;

    /// <summary>Runs at least three steps, continues until the time is up, and returns the exit code. Each round of steps has every action once.</summary>
    /// <param name="seed">Selects the actions, the changes and the destroyed drives. Their timing still varies between runs.</param>
    /// <param name="progress">Receives a line for each step.</param>
    public static async Task<int> RunAsync(int seed, TimeSpan length, TextWriter output, TextWriter progress)
    {
        using var directory = new TemporaryDirectory();
        await using var bay = await DriveBay.CreateAsync(Path.Join(directory.Path, "drives"));
        await using var node = new OperatedNode(bay, directory.Path);
        var random = new Random(seed);
        using var load = new ChangeLoad(node, random);
        var recorder = await FileRecorder.CompileAsync(directory.Path, bay.Root, CancellationToken.None);
        var actions = new OperatorActions(node, load, new Random(random.Next()), recorder, directory.Path);
        var check = new DriveLossCheck(node, load, new Random(random.Next()), directory.Path);
        var (started, steps, destroyed, restores, current) = (Stopwatch.StartNew(), 0, 0, 0, "start");
        try
        {
            await StartAsync(node, actions);
            for (var round = actions.All; steps < MinSteps || started.Elapsed < length; steps++)
            {
                if (steps % round.Length == 0)
                {
                    random.Shuffle(round);
                }

                (current, var act) = round[steps % round.Length];
                load.Start();
                await load.WaitForChangesAsync(steps == 0 ? 100 : 10);
                current = await act();
                await load.WaitForChangesAsync(10);

                // A healthy status makes the strongest claim. Otherwise, the copy is taken while shards are still moving.
                if ((random.Next(3) > 0 || steps < MinSteps) && !actions.NeedsOperator)
                {
                    await actions.WaitUntilHealthyAsync();
                }

                await load.StopAsync();
                var lost = await check.RunAsync();
                (destroyed, restores) = (
                    destroyed + lost.Length,
                    restores + lost.Count(drive => drive == DriveBay.Metadata)
                );
                await progress.WriteLineAsync(
                    FormattableString.Invariant(
                        $"{started.Elapsed.TotalSeconds, 5:0} s  {current}; survived the loss of [{string.Join(", ", lost)}]"
                    ),
                    CancellationToken.None
                );
                await actions.FixProblemsAsync();
            }

            await output.WriteLineAsync("nothing found", CancellationToken.None);
            return 0;
        }
        catch (Exception e)
        {
            await output.WriteLineAsync(
                FormattableString.Invariant(
                    $"Step {steps + 1} ({current}) failed: {e}\n--- log of the original\n{node.Log}"
                ),
                CancellationToken.None
            );
            return 1;
        }
        finally
        {
            var totals = string.Join(
                ", ",
                load.Totals.OrderBy(total => total.Key, StringComparer.Ordinal)
                    .Select(total => FormattableString.Invariant($"{total.Value} {total.Key}"))
            );
            await output.WriteLineAsync(
                FormattableString.Invariant(
                    $"seed {seed}, {started.Elapsed.TotalSeconds:0} s, {steps} steps, {destroyed} drives destroyed, {restores} metadata restores; {totals}"
                ),
                CancellationToken.None
            );
        }
    }

    private static async Task StartAsync(OperatedNode node, OperatorActions actions)
    {
        await node.Bay.InsertAsync(DriveBay.Metadata, MetadataSizeMiB);
        while (node.Disks.Count < InitialDisks)
        {
            await actions.InsertDriveAsync();
        }

        await node.StartAsync();
        await ChangeWriter.CreateBucketsAsync(node.Server.S3Url);
    }
}
