using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Metadata.Files;

/// <summary>File system calls that .NET does not expose.</summary>
internal static partial class FileCalls
{
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int InvalidArgument = 22;
    private const int NotImplemented = 38;
    private const int NotSupported = 95;

    private const int DontNeed = 4;
    private const int CurrentDirectory = -100;
    private const int NoFollow = 0x100;
    private const uint BasicFields = 0x7ff;
    private const int BlockSize = 512;

    // Resolve symbols through the main program so that LD_PRELOAD can intercept these calls, just as it intercepts SQLite's calls.
    static FileCalls() => NativeLibrary.SetDllImportResolver(
        typeof(FileCalls).Assembly, static (name, _, _) => name == "libc" ? NativeLibrary.GetMainProgramHandle() : 0);

    /// <summary>Checks for a disk-full or quota error. .NET stores the system error number in HResult.</summary>
    public static bool IsFull(IOException error)
        => error.HResult is NoSpace or WindowsDiskFull || (error.HResult == QuotaExceeded && OperatingSystem.IsLinux());

    /// <summary>Makes a directory's entries durable.</summary>
    public static void SyncDirectory(string path)
    {
        if (!TrySyncDirectory(path))
        {
            throw new IOException($"Failed to open {path} for syncing (error {Marshal.GetLastPInvokeError()}).");
        }
    }

    /// <summary>Calls fsync directly, because .NET's flush ignores some errors.</summary>
    public static void SyncFile(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
        }
        else if (SyncData(file) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            throw new IOException($"Failed to sync {path} (error {error}).", error);
        }
    }

    /// <summary>Writes a stream's buffer to its file and syncs the file.</summary>
    public static void SyncFile(FileStream file)
    {
        // On macOS, only .NET's flush also empties the drive's cache.
#pragma warning disable RS0030 // The next call reports the errors that this one ignores.
        file.Flush(flushToDisk: OperatingSystem.IsMacOS());
#pragma warning restore RS0030
        SyncFile(file.SafeFileHandle, file.Name);
    }

    /// <summary>Syncs a directory. Returns false if it cannot be opened, for example because another user owns it.</summary>
    public static bool TrySyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return true;
        }

        var descriptor = Open(path, 0);
        if (descriptor < 0)
        {
            return false;
        }

        var error = Sync(descriptor) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = Close(descriptor);
        // Some file systems do not support fsync on a directory. Ignore the errors that report this, because they would recur after a
        // restart.
        return error is 0 or InvalidArgument or NotImplemented or NotSupported
            ? true
            : throw new IOException($"Failed to sync {path} (error {error}).");
    }

    /// <summary>Drops the file's clean pages from the page cache. Linux only.</summary>
    public static void DropCached(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = Advise(file, 0, 0, DontNeed);
        }
    }

    /// <summary>Returns a file's inode number and allocated size, or null if they are unavailable.</summary>
    public static unsafe (ulong Inode, long Allocated)? Measure(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        // struct statx is 256 bytes on every architecture, with stx_ino at offset 32 and stx_blocks at offset 48.
        var fields = stackalloc ulong[32];
        try
        {
            return StatX(CurrentDirectory, path, NoFollow, BasicFields, fields) == 0 ? (fields[4], (long)fields[6] * BlockSize) : null;
        }
        catch (EntryPointNotFoundException)
        {
            // Older C libraries do not export statx.
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(int descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncData(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int StatX(int directory, string path, int flags, uint mask, ulong* fields);
}
