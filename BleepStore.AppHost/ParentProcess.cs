using System.Diagnostics;
using System.Runtime.InteropServices;

namespace BleepStore.AppHost;

/// <summary>Finds the parent <c>dotnet run</c> process so that Aspire can shut down when it exits. SIGKILL is not forwarded to child processes.</summary>
internal static partial class ParentProcess
{
    /// <summary>Returns the parent process ID, or null if the parent is a shell or service manager, which may exit before the AppHost.</summary>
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
