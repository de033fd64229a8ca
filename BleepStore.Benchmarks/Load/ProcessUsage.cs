using System.Globalization;

namespace BleepStore.Benchmarks.Load;

/// <summary>Reads process CPU and memory usage from <c>/proc</c>.</summary>
internal static class ProcessUsage
{
    // USER_HZ has this value on every architecture that .NET supports.
    private const long TicksPerSecond = 100;

    /// <summary>Returns the total user and system CPU time of the processes.</summary>
    public static TimeSpan Cpu(IEnumerable<int> processIds)
        => TimeSpan.FromTicks(processIds.Sum(id => CpuTicks(id) * (TimeSpan.TicksPerSecond / TicksPerSecond)));

    /// <summary>Returns the current resident memory in bytes.</summary>
    public static long Resident(IEnumerable<int> processIds) => processIds.Sum(id => Status(id, "VmRSS:"));

    /// <summary>Returns the peak resident memory since process start or the last call to <see cref="ResetPeak"/>.</summary>
    public static long Peak(IEnumerable<int> processIds) => processIds.Sum(id => Status(id, "VmHWM:"));

    /// <summary>Resets the peak to the current resident memory. Has no effect on another user's processes.</summary>
    public static void ResetPeak(IEnumerable<int> processIds)
    {
        foreach (var id in processIds)
        {
            try
            {
                File.WriteAllText(PathOf(id, "clear_refs"), "5");
            }
            catch (UnauthorizedAccessException)
            {
                // Fall back to the peak since process start.
            }
        }
    }

    private static long CpuTicks(int id)
    {
        // Skip the second field, a parenthesized program name that may contain any character.
        var text = File.ReadAllText(PathOf(id, "stat"));
        var fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');
        return long.Parse(fields[11], CultureInfo.InvariantCulture) + long.Parse(fields[12], CultureInfo.InvariantCulture);
    }

    private static long Status(int id, string field)
    {
        var line = File.ReadLines(PathOf(id, "status")).First(line => line.StartsWith(field, StringComparison.Ordinal));
        return long.Parse(line[field.Length..^"kB".Length], CultureInfo.InvariantCulture) * 1024;
    }

    private static string PathOf(int id, string file) => string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/{file}");
}
