using System.ComponentModel;
using System.Diagnostics;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Peers;

/// <summary>Runs short-lived programs.</summary>
internal static class ExternalCommand
{
    /// <summary>Runs a program and returns its standard output.</summary>
    /// <exception cref="LoadException">The program is missing or has failed.</exception>
    public static async Task<string> RunAsync(string program, string[] arguments, CancellationToken cancellationToken)
    {
        using var process = Start(
            new ProcessStartInfo(program, arguments) { UseShellExecute = false, RedirectStandardOutput = true, RedirectStandardError = true });
        var streams = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(cancellationToken), process.StandardError.ReadToEndAsync(cancellationToken));
        await process.WaitForExitAsync(cancellationToken);
        return process.ExitCode == 0 ? streams[0].Trim() : throw new LoadException($"{program} {string.Join(' ', arguments)} failed: {streams[1].Trim()}");
    }

    /// <summary>Starts a program.</summary>
    /// <exception cref="LoadException">The program cannot be started.</exception>
    public static Process Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new LoadException($"Failed to start {start.FileName}: {new Win32Exception(e.NativeErrorCode).Message}. Install it, or see --help.");
        }
    }
}
