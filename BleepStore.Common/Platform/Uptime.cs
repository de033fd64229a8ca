using System.Runtime.InteropServices;

namespace BleepStore.Common;

/// <summary>A timer that nobody can set, and that also runs while the host is suspended.</summary>
internal static partial class Uptime
{
    private const int LinuxBootTime = 7;
    private const int MacMonotonic = 6;

    static Uptime() => NativeImports.Register();

    /// <summary>Returns the time since an arbitrary start.</summary>
    public static TimeSpan Read()
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsCalls.ReadUptime();
        }

        var result = GetTimeCore(OperatingSystem.IsLinux() ? LinuxBootTime : MacMonotonic, out var time);
        Invariant.Check(result == 0, "The operating system must have a timer that runs during suspend.");
        return TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetTimeCore(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
