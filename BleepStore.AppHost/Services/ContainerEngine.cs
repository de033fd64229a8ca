using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace BleepStore.AppHost.Services;

/// <summary>Detects a container runtime. Without one, container resources wait indefinitely.</summary>
internal static class ContainerEngine
{
    // Aspire's own limit. Docker Desktop needs over ten seconds to wake from Resource Saver mode.
    private const int DefaultTimeoutSeconds = 25;
    private const int MaxTimeoutSeconds = 3600;

    private static readonly TimeSpan SilentWait = TimeSpan.FromSeconds(3);

    // Aspire's settings, in its order of precedence.
    private static readonly string[] RuntimeKeys =
    [
        "dcp-container-runtime",
        "DcpPublisher:ContainerRuntime",
        "ASPIRE_CONTAINER_RUNTIME",
        "DOTNET_ASPIRE_CONTAINER_RUNTIME",
    ];

    private static readonly string[] TimeoutKeys =
    [
        "dcp-dependency-check-timeout",
        "DcpPublisher:DependencyCheckTimeout",
        "ASPIRE_DEPENDENCY_CHECK_TIMEOUT",
        "DOTNET_ASPIRE_DEPENDENCY_CHECK_TIMEOUT",
    ];

    /// <summary>Returns the reason that the runtime that Aspire would use is unavailable, or null if it responds.</summary>
    /// <param name="progress">Receives a message if the runtime is slow to respond.</param>
    public static string? FindProblem(IConfiguration configuration, TextWriter progress) =>
        FindProblem(configuration, GetTimeout(configuration), progress);

    /// <summary>
    /// Waits only one second, and while the AppHost builds its model, because the user has not asked for anything that needs the runtime.
    /// </summary>
    public static Lazy<string?> FindProblemInBackground(IConfiguration configuration)
    {
        string? problem = null;
        var probe = new Thread(() => problem = FindProblem(configuration, TimeSpan.FromSeconds(1), TextWriter.Null));
        probe.Start();
        return new(() =>
        {
            probe.Join();
            return problem;
        });
    }

    private static string? FindProblem(IConfiguration configuration, TimeSpan timeout, TextWriter progress)
    {
        var program = FindSetting(configuration, RuntimeKeys) ?? "docker";
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(program, ["info"])
                {
                    UseShellExecute = false,
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                }
            )!;
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            if (timeout > SilentWait && !process.WaitForExit(SilentWait))
            {
                progress.WriteLine(
                    $"Waiting up to {timeout.TotalSeconds} seconds for {program} to respond. To skip this, pass --containers false."
                );
            }

            if (process.WaitForExit(timeout > SilentWait ? timeout - SilentWait : timeout))
            {
                return process.ExitCode == 0
                    ? null
                    : $"{program} is not running ('{program} info' exited with code {process.ExitCode})";
            }

            process.Kill(entireProcessTree: true);
            var unit = timeout == TimeSpan.FromSeconds(1) ? "second" : "seconds";
            return $"{program} did not respond within {timeout.TotalSeconds} {unit}";
        }
        catch (Win32Exception)
        {
            return $"{program} is not installed";
        }
    }

    private static TimeSpan GetTimeout(IConfiguration configuration) =>
        TimeSpan.FromSeconds(
            int.TryParse(FindSetting(configuration, TimeoutKeys), CultureInfo.InvariantCulture, out var seconds)
            && seconds > 0
                ? Math.Min(seconds, MaxTimeoutSeconds)
                : DefaultTimeoutSeconds
        );

    private static string? FindSetting(IConfiguration configuration, string[] keys) =>
        keys.Select(key => configuration[key]).FirstOrDefault(value => !string.IsNullOrEmpty(value));
}
