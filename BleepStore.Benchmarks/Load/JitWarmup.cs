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
    private static readonly TimeSpan QuietCpu = Step / 20;

    /// <summary>
    /// Repeats a load until the JIT compiler threads of this process and its children are nearly idle. Returns false if the time limit
    /// is reached first.
    /// </summary>
    /// <param name="sendLoad">Sends the load for the given time.</param>
    public static async Task<bool> RunAsync(Func<TimeSpan, Task> sendLoad, TimeSpan limit)
    {
        int[] processIds = [.. ProcessUsage.WithChildren(Environment.ProcessId)];
        var (started, quiet) = (Stopwatch.GetTimestamp(), 0);
        while (quiet < QuietSteps && Stopwatch.GetElapsedTime(started) < limit)
        {
            var before = ProcessUsage.CompilerCpu(processIds);
            await sendLoad(Step < limit ? Step : limit);
            var ticks = ProcessUsage.CompilerCpu(processIds).Sum(thread => (thread.Value - before.GetValueOrDefault(thread.Key)).Ticks);
            quiet = ticks < QuietCpu.Ticks ? quiet + 1 : 0;
        }

        return quiet == QuietSteps;
    }
}
