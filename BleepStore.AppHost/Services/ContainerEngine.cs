using System.ComponentModel;
using System.Diagnostics;

namespace BleepStore.AppHost.Services;

/// <summary>Detects a container runtime. Without one, container resources wait indefinitely.</summary>
internal static class ContainerEngine
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns true if the runtime that Aspire would use is responding.</summary>
    public static bool IsAvailable()
    {
        var program = Environment.GetEnvironmentVariable("ASPIRE_CONTAINER_RUNTIME") is { Length: > 0 } runtime ? runtime : "docker";
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(program, ["info"]) { UseShellExecute = false, RedirectStandardOutput = true, RedirectStandardError = true })!;
            process.OutputDataReceived += (_, _) => { };
            process.ErrorDataReceived += (_, _) => { };
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            if (process.WaitForExit(ProbeTimeout))
                return process.ExitCode == 0;

            process.Kill();
            return false;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
