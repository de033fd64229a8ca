using System.Diagnostics;
using System.Runtime.InteropServices;

namespace BleepStore.AppHost;

/// <summary>
/// Finds the parent <c>dotnet run</c> process so that Aspire can shut down when that process exits. Otherwise, killing the parent with
/// SIGKILL would leave the AppHost running, because the parent cannot forward that signal.
/// </summary>
internal static partial class ParentProcess
{
    /// <summary>
    /// Returns the parent process ID if the parent is <c>dotnet</c>. Returns null for other parents, such as a shell
    /// or service manager, because the AppHost must keep running when they exit.
    /// </summary>
    public static int? FindProcessId()
    {
        if (OperatingSystem.IsWindows())
            return null;

        try
        {
            using var parent = Process.GetProcessById(GetParentProcessId());
            return parent.ProcessName == "dotnet" ? parent.Id : null;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "getppid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetParentProcessId();
}
