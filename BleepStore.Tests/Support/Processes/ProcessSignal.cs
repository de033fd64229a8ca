using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace BleepStore.Tests.Support.Processes;

/// <summary>Sends the signals that .NET's <see cref="Process"/> cannot send, to one process by its id.</summary>
internal static partial class ProcessSignal
{
    public const int Hangup = 1;
    public const int Interrupt = 2;
    public const int Kill = 9;
    public const int Terminate = 15;
    public const int Continue = 18;
    public const int Stop = 19;

    private const int NoSuchProcess = 3;

    /// <summary>Delivers the signal; a process that has ended meanwhile is not an error.</summary>
    public static void Send(int processId, int signal)
    {
        if (SendSignal(processId, signal) == 0)
        {
            // kill returns before the signal takes effect, and a thread that is still running could serve one more request.
            if (signal == Stop && OperatingSystem.IsLinux())
                SpinWait.SpinUntil(() => IsStopped(processId), TimeSpan.FromSeconds(10));
            return;
        }

        var error = Marshal.GetLastPInvokeError();
        if (error != NoSuchProcess)
            throw new Win32Exception(error, $"kill -{signal} {processId}");
    }

    private static bool IsStopped(int processId)
    {
        try
        {
            return Directory
                .GetDirectories($"/proc/{processId}/task")
                .Select(thread => File.ReadAllText(Path.Combine(thread, "stat")))
                .All(stat => stat[stat.LastIndexOf(')') + 2] is 'T' or 'Z');
        }
        catch (IOException)
        {
            return !Directory.Exists($"/proc/{processId}");
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SendSignal(int processId, int signal);
}
