using System.Diagnostics;

namespace BleepStore.Benchmarks.Load;

/// <summary>
/// Warms up servers until their JIT compilation has finished. Compilation takes about ten seconds of CPU time per server. If the servers
/// share a few CPUs, a fixed warmup would therefore favor the setup with fewer servers.
/// </summary>
internal static class JitWarmup
{
    private const int QuietSteps = 2;

    private static readonly TimeSpan Step = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Repeats a load until it leaves the JIT compiler threads of this process and its children nearly idle. Returns false if the time limit
    /// is reached first.
    /// </summary>
    /// <param name="sendLoad">Sends the load for the given time.</param>
    public static async Task<bool> RunAsync(Func<TimeSpan, Task> sendLoad, TimeSpan limit)
    {
        int[] processIds = [.. ProcessUsage.WithChildren(Environment.ProcessId)];
        var started = Stopwatch.GetTimestamp();
        var quiet = 0;
        while (quiet < QuietSteps && HasTime())
        {
            var isQuiet = await IsQuietAsync(processIds, () => sendLoad(Step < limit ? Step : limit), Step / 20);

            // The load leaves the compilers only a small share of the CPUs, so let them finish their queues without it.
            while (HasTime() && !await IsQuietAsync(processIds, static () => Task.Delay(Pause), Pause / 4))
            {
                isQuiet = false;
            }

            quiet = isQuiet ? quiet + 1 : 0;
        }

        return quiet == QuietSteps;

        bool HasTime() => Stopwatch.GetElapsedTime(started) < limit;
    }

    /// <summary>
    /// Waits until the JIT compiler threads of this process and its children are idle, so that they do not slow the next store. Sends no load.
    /// </summary>
    /// <param name="output">Receives a warning if the compilers are still busy after 30 seconds.</param>
    public static async Task WaitUntilIdleAsync(TextWriter output, CancellationToken cancellationToken)
    {
        int[] processIds = [.. ProcessUsage.WithChildren(Environment.ProcessId)];
        var started = Stopwatch.GetTimestamp();
        while (!await IsQuietAsync(processIds, () => Task.Delay(Pause, cancellationToken), Pause / 10))
        {
            if (Stopwatch.GetElapsedTime(started) >= IdleLimit)
            {
                await output.WriteLineAsync(
                    "The JIT compiler is still busy, and may slow the next measurement.",
                    CancellationToken.None
                );
                return;
            }
        }
    }

    private static async Task<bool> IsQuietAsync(int[] processIds, Func<Task> runAsync, TimeSpan maxCpu)
    {
        var before = ProcessUsage.CompilerCpu(processIds);
        await runAsync();
        return ProcessUsage
                .CompilerCpu(processIds)
                .Sum(thread => (thread.Value - before.GetValueOrDefault(thread.Key)).Ticks) < maxCpu.Ticks;
    }
}
