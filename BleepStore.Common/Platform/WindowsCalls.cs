using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Common;

/// <summary>System calls that .NET does not expose, for 64-bit Windows.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsCalls
{
    private const string Kernel = "kernel32.dll";
    private const int MaxPathLength = 1024;

    private const int InvalidFunction = 1;
    private const int AccessDenied = 5;
    private const int InvalidHandle = 6;
    private const int NotSupported = 50;
    private const int InvalidParameter = 87;

    /// <summary>FILE_FLAG_BACKUP_SEMANTICS, without which a directory cannot be opened.</summary>
    private const FileOptions AllowDirectory = (FileOptions)0x02000000;

    /// <summary>Makes a directory's entries durable, if its file system supports this and the user may write to the directory.</summary>
    /// <exception cref="IOException">The directory cannot be opened or synced.</exception>
    public static void SyncDirectory(string path)
    {
        try
        {
            using var directory = File.OpenHandle(
                path,
                FileMode.Open,
                FileAccess.Write,
                FileShare.ReadWrite | FileShare.Delete,
                AllowDirectory
            );
            if (
                !FlushFileBuffers(directory)
                && Marshal.GetLastPInvokeError()
                    is not (InvalidFunction or AccessDenied or InvalidHandle or NotSupported or InvalidParameter)
            )
            {
                throw LastError("sync", path);
            }
        }
        catch (Exception e) when (e is UnauthorizedAccessException || FileInUseException.IsCause(e))
        {
            // For example, an ordinary user cannot open the root of the system drive for writing. NTFS then syncs the change with its next
            // journal write.
        }
    }

    /// <summary>Measures the volume that contains a directory. Unlike <see cref="DriveInfo"/>, supports mounted folders and UNC paths.</summary>
    public static (long FreeBytes, long TotalBytes) MeasureVolume(string directory) =>
        GetDiskFreeSpaceExW(
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)) + '\\',
            out var free,
            out var total,
            out _
        )
            ? (free, total)
            : throw LastError("measure the volume of", directory);

    /// <summary>Returns the drive root, mounted folder or network share that contains a path, or null if it is unknown.</summary>
    public static unsafe string? FindMountPoint(string path)
    {
        var buffer = stackalloc char[MaxPathLength];
        return GetVolumePathNameW(path, buffer, MaxPathLength) ? new string(buffer) : null;
    }

    /// <summary>Returns the time since boot. Unlike <see cref="Environment.TickCount64"/>, it includes sleep and hibernation.</summary>
    public static TimeSpan ReadUptime() => TimeSpan.FromMilliseconds(GetTickCount64());

    /// <summary>Ends this process immediately, without running exit handlers.</summary>
    public static void Exit(int code) => TerminateProcess(GetCurrentProcess(), code);

    /// <summary>Makes the console interpret the escape sequences for colors and for erasing a line.</summary>
    public static void EnableEscapeSequences()
    {
        const int StandardOutput = -11,
            StandardError = -12,
            VirtualTerminalProcessing = 4;
        foreach (var stream in (ReadOnlySpan<int>)[StandardOutput, StandardError])
        {
            _ =
                GetConsoleMode(GetStdHandle(stream), out var mode)
                && SetConsoleMode(GetStdHandle(stream), mode | VirtualTerminalProcessing);
        }
    }

    /// <summary>Makes Windows kill a child process when the returned job object is closed, which also happens if this process crashes.</summary>
    /// <returns>Null if the process has already exited, or if the job object cannot be created.</returns>
    public static unsafe SafeHandle? TryKillOnClose(Process child)
    {
        // JOBOBJECT_EXTENDED_LIMIT_INFORMATION is 144 bytes, with LimitFlags at offset 16.
        const int ExtendedLimits = 9,
            LimitsBytes = 144,
            KillOnJobClose = 0x2000;
        var limits = stackalloc int[LimitsBytes / sizeof(int)];
        new Span<byte>(limits, LimitsBytes).Clear();
        limits[4] = KillOnJobClose;
        var job = CreateJobObjectW(attributes: 0, name: 0);
        if (
            job.IsInvalid
            || !SetInformationJobObject(job, ExtendedLimits, limits, LimitsBytes)
            || !AssignProcessToJobObject(job, child.SafeHandle)
        )
        {
            job.Dispose();
            return null;
        }

        return job;
    }

    private static IOException LastError(string action, string path)
    {
        var result = Marshal.GetHRForLastWin32Error();
        return new IOException($"Could not {action} {path}: {Marshal.GetLastPInvokeErrorMessage()}", result);
    }

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpaceExW(
        string directory,
        out long availableBytes,
        out long totalBytes,
        out long freeBytes
    );

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static unsafe partial bool GetVolumePathNameW(string path, char* mountPoint, int length);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint GetCurrentProcess();

    [LibraryImport(Kernel)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial long GetTickCount64();

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool TerminateProcess(nint process, int exitCode);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint GetStdHandle(int stream);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetConsoleMode(nint console, out int mode);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetConsoleMode(nint console, int mode);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial SafeWaitHandle CreateJobObjectW(nint attributes, nint name);

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static unsafe partial bool SetInformationJobObject(
        SafeWaitHandle job,
        int kind,
        int* information,
        int length
    );

    [LibraryImport(Kernel, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool AssignProcessToJobObject(SafeWaitHandle job, SafeProcessHandle process);
}
