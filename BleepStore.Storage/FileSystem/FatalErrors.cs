using System.Runtime.InteropServices;

namespace BleepStore.Storage.FileSystem;

/// <summary>
/// Thrown when fsync fails. The kernel may have dropped the dirty pages, and a second fsync would not report the error again. The process
/// therefore cannot tell which data is durable, and must restart and recover from disk.
/// </summary>
internal sealed class DurabilityLostException(string path, Exception? innerException = null)
    : IOException(
        $"Could not make {path} durable{(innerException is null ? "" : $" ({innerException.Message})")}",
        innerException
    );

/// <summary>Handles errors that require the process to terminate.</summary>
internal interface IFatalErrors
{
    /// <summary>
    /// Terminates the process. A test implementation returns instead, and the caller then throws <paramref name="exception"/>.
    /// </summary>
    void End(Exception exception);
}

/// <summary>Writes one line to standard error and exits immediately, without running handlers that could acknowledge or write data.</summary>
internal sealed partial class ProcessFatalErrors : IFatalErrors
{
    /// <summary>The exit code: EX_IOERR from sysexits.h.</summary>
    public const int ExitCode = ExitCodes.DurabilityLost;

    private bool _isExiting;

    private ProcessFatalErrors() { }

    public static ProcessFatalErrors Instance { get; } = new();

    /// <inheritdoc/>
    public void End(Exception exception) => End(exception.Message);

    /// <summary>Terminates the process after a disk failure.</summary>
    /// <param name="reason">A description of the failure, without a trailing period.</param>
    public void End(string reason) =>
        ExitWith($"{reason}. No acknowledged data was lost. Check the disk, then restart the server.");

    /// <summary>Terminates the process for a reason other than a disk failure, such as removal from the cluster.</summary>
    /// <param name="reason">The reason and the recommended action, without a trailing period.</param>
    public void Leave(string reason) => ExitWith($"{reason}.");

    private void ExitWith(string text)
    {
        // Several threads may hit the same failure. The first thread reports the failure; the others block until the process exits.
        if (Interlocked.Exchange(ref _isExiting, true))
        {
#pragma warning disable RS0030 // Blocking is intentional: the process is about to exit.
            Thread.Sleep(Timeout.Infinite);
#pragma warning restore RS0030
        }

        Console.Error.WriteLine(SystemdJournal.AsError($"BleepStore is exiting: {text}"));
        if (OperatingSystem.IsWindows())
        {
            WindowsCalls.Exit(ExitCode);
        }

        ExitNow(ExitCode);
    }

    [LibraryImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial void ExitNow(int status);
}
