using System.Diagnostics;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Waits for conditions and tasks, and meanwhile moves the clock, so that the servers' intervals and retry delays cost no real time.</summary>
/// <param name="hasPeers">Returns true while servers watch each other's heartbeats. A long skip would make them evict each other.</param>
internal sealed class Waiter(LifetimeClock clock, LifetimeOptions options, Func<bool> hasPeers)
{
    private static readonly TimeSpan ShortSkip = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestSkipWithPeers = TimeSpan.FromSeconds(1.1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Polls until <paramref name="findProblem"/> returns null. The clock skips only between polls.</summary>
    public Task UntilAsync(string claim, Func<Task<string?>> findProblem) =>
        options.Costs.MeasureAsync($"until {claim}", () => PollAsync(claim, findProblem));

    /// <summary>Awaits work that may wait for timers, and makes the clock run faster if it takes long.</summary>
    /// <param name="unhurried">The real time that the work gets before that, for its own timeouts not to end it.</param>
    public Task HurryAsync(string what, Task work, TimeSpan unhurried) =>
        options.Costs.MeasureAsync(what, () => AwaitAsync(what, work, unhurried));

    /// <summary>Awaits work while the clock runs at its normal speed.</summary>
    public Task WatchAsync(string what, Task work) => HurryAsync(what, work, options.Patience);

    private static async Task<bool> EndsWithinAsync(Task work, TimeSpan limit)
    {
        await work.WaitAsync(limit, Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return work.IsCompleted;
    }

    private async Task PollAsync(string claim, Func<Task<string?>> findProblem)
    {
        var started = Stopwatch.GetTimestamp();
        for (var poll = 0; await findProblem() is { } problem; poll++)
        {
            options.Interruption.ThrowIfCancellationRequested();
            BrokenClaimException.Require(Stopwatch.GetElapsedTime(started) < options.Patience, claim, problem);

            // A skip also ends the timeouts of work in progress, so the pauses grow until that work fits between two skips.
            var skip = TimeSpan.FromSeconds(Math.Min(1.1 * (poll + 1), 30));
            clock.Advance(hasPeers() ? LongestSkipWithPeers : skip);
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Min(10 + (2 * poll * poll), 2000)), Token);
        }
    }

    private async Task AwaitAsync(string what, Task work, TimeSpan unhurried)
    {
        var started = Stopwatch.GetTimestamp();
        var pause = unhurried + TimeSpan.FromMilliseconds(20);
        while (!await EndsWithinAsync(work, pause))
        {
            var elapsed = Stopwatch.GetElapsedTime(started);
            BrokenClaimException.Require(elapsed < options.Patience, $"{what} ends", $"It still runs after {elapsed}.");
            clock.Advance(ShortSkip);
            pause = TimeSpan.FromMilliseconds(hasPeers() ? 40 : 10) + (elapsed / 200);
        }

        await work;
    }
}
