namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Drops steps from a failed run while it still fails for the same cause.</summary>
internal static class Shrinker
{
    /// <summary>Returns the smallest failure that it finds until the time is up.</summary>
    public static async Task<LifetimeFailure> ShrinkAsync(
        LifetimeFailure failure,
        Func<LifetimePlan, Task<LifetimeFailure?>> run,
        Func<bool> hasTime
    )
    {
        // The events take nearly all of a run's time, so every event that is dropped makes the later attempts quicker.
        await DropAsync(step => StepKinds.Events.Contains(step.Kind));
        await DropAsync(_ => true);
        var plan = failure.Plan with { Steps = StepsOf(failure) };
        return failure with { Plan = plan };

        async Task DropAsync(Func<Step, bool> isCandidate)
        {
            for (var size = Math.Max(1, ListCandidates().Count / 2); size > 0; size /= 2)
            {
                for (var start = 0; start < ListCandidates().Count && hasTime(); )
                {
                    var dropped = ListCandidates().Skip(start).Take(size);
                    Step[] kept = [.. StepsOf(failure).Except(dropped)];
                    var result = await run(failure.Plan with { Steps = kept, SkipsEnd = failure.Step is not null });
                    if (result?.Cause == failure.Cause)
                    {
                        failure = result;
                    }
                    else
                    {
                        start += size;
                    }
                }
            }

            List<Step> ListCandidates() => StepsOf(failure).FindAll(step => step != failure.Step && isCandidate(step));
        }
    }

    private static List<Step> StepsOf(LifetimeFailure failure) =>
        [.. failure.Plan.Steps.Where(step => failure.Step is null || step.Number <= failure.Step.Number)];
}
