using System.Globalization;

namespace BleepStore.Benchmarks.Load;

/// <summary>Reads process CPU and memory usage from <c>/proc</c>.</summary>
internal static class ProcessUsage
{
    // USER_HZ has this value on every architecture that .NET supports.
    private const long TicksPerSecond = 100;

    /// <summary>Returns the total user and system CPU time of the processes.</summary>
    public static TimeSpan Cpu(IEnumerable<int> processIds) =>
        TimeSpan.FromTicks(processIds.Sum(id => CpuTicks(ReadStat(id)) * (TimeSpan.TicksPerSecond / TicksPerSecond)));

    /// <summary>Returns a process and its direct children, such as a cluster node's etcd member.</summary>
    public static IEnumerable<int> WithChildren(int processId)
    {
        var parent = processId.ToString(CultureInfo.InvariantCulture);
        var all = Directory
            .GetDirectories("/proc")
            .Select(path => int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out var id) ? id : 0);
        return all.Where(id => id == processId || (id > 0 && IfRunning(() => Split(ReadStat(id))[1]) == parent));
    }

    /// <summary>Returns the CPU time of each .NET background compiler thread, by thread ID. These threads exit when they are idle.</summary>
    public static Dictionary<int, TimeSpan> CompilerCpu(IEnumerable<int> processIds)
    {
        var found = new Dictionary<int, TimeSpan>();
        foreach (var id in processIds)
        {
            foreach (var thread in IfRunning(() => Directory.GetDirectories(PathOf(id, "task"))) ?? [])
            {
                if (
                    IfRunning(() => File.ReadAllText(Path.Combine(thread, "stat"))) is { } stat
                    && stat.Contains("(.NET Tiered", StringComparison.Ordinal)
                )
                {
                    found[int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture)] = TimeSpan.FromSeconds(
                        CpuTicks(stat) / (double)TicksPerSecond
                    );
                }
            }
        }

        return found;
    }

    /// <summary>Returns the bytes that the processes have read from files, including cached ones.</summary>
    public static long BytesRead(IEnumerable<int> processIds) => processIds.Sum(id => Io(id, "rchar:"));

    /// <summary>Returns the bytes that the processes have caused to be written to disks.</summary>
    public static long BytesWritten(IEnumerable<int> processIds) => processIds.Sum(id => Io(id, "write_bytes:"));

    /// <summary>Returns the current resident memory in bytes.</summary>
    public static long Resident(IEnumerable<int> processIds) => processIds.Sum(id => Status(id, "VmRSS:"));

    /// <summary>Returns the resident memory without mapped files, whose pages the kernel can share and evict.</summary>
    public static long Allocated(IEnumerable<int> processIds) =>
        processIds.Sum(id => Status(id, "RssAnon:") + Status(id, "RssShmem:"));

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

    private static T? IfRunning<T>(Func<T> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited or belongs to another user.
            return null;
        }
    }

    private static string ReadStat(int id) => File.ReadAllText(PathOf(id, "stat"));

    // Skip the second field, a parenthesized program name that may contain any character.
    private static string[] Split(string stat) => stat[(stat.LastIndexOf(')') + 2)..].Split(' ');

    private static long CpuTicks(string stat)
    {
        var fields = Split(stat);
        return long.Parse(fields[11], CultureInfo.InvariantCulture)
            + long.Parse(fields[12], CultureInfo.InvariantCulture);
    }

    private static long Io(int id, string field)
    {
        var line = File.ReadLines(PathOf(id, "io")).First(line => line.StartsWith(field, StringComparison.Ordinal));
        return long.Parse(line[field.Length..], CultureInfo.InvariantCulture);
    }

    private static long Status(int id, string field)
    {
        var line = File.ReadLines(PathOf(id, "status")).First(line => line.StartsWith(field, StringComparison.Ordinal));
        return long.Parse(line[field.Length..^"kB".Length], CultureInfo.InvariantCulture) * 1024;
    }

    private static string PathOf(int id, string file) =>
        string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/{file}");
}
