using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace BleepStore.Tests.Support;

/// <summary>The shared timeout for anything that a test waits for.</summary>
internal static class TestTimeout
{
    /// <summary>Long enough that only a hang exceeds it, even on a busy machine, and shorter than the server's idle connection timeout.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(100);

    /// <summary>Polls until the condition is true.</summary>
    /// <exception cref="TimeoutException">The condition is still false after <see cref="Limit"/>.</exception>
    public static Task UntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string description = "")
        => UntilAsync(() => Task.FromResult(condition()), description);

    /// <inheritdoc cref="UntilAsync(Func{bool}, string)"/>
    public static async Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string description = "")
    {
        var started = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(started) > Limit)
            {
                throw new TimeoutException($"Timed out waiting for {description}");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(5), TestContext.Current.CancellationToken);
        }
    }
}
