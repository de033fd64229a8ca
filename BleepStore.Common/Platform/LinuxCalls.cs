using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Common;

/// <summary>
/// System calls that .NET does not expose, for 64-bit Linux with glibc or musl. <see cref="Sync"/>, <see cref="Terminate"/> and a read-only
/// <see cref="Open"/> also work on macOS. Methods that return an int return 0 or errno.
/// </summary>
internal static partial class LinuxCalls
{
    public const int NotPermitted = 1;
    public const int NotFound = 2;
    public const int Interrupted = 4;
    public const int WouldBlock = 11;
    public const int OutOfMemory = 12;
    public const int AccessDenied = 13;
    public const int AlreadyExists = 17;
    public const int CrossDevice = 18;
    public const int InvalidArgument = 22;
    public const int NoSpace = 28;
    public const int ReadOnlyFileSystem = 30;
    public const int TooManyLinks = 31;
    public const int NotImplemented = 38;
    public const int NotSupported = 95;
    public const int QuotaExceeded = 122;

    public const int ReadOnly = 0;
    public const int ReadWrite = 2;
    public const int Create = 0x40;
    public const int Exclusive = 0x80;
    public const int CloseOnExec = 0x80000;
    public const int ExclusiveNonBlockingLock = 2 | 4;
    public const int NoLock = 8;

    private const int CurrentDirectory = -100;
    private const uint NoReplace = 1;
    private const uint StartWritebackOnly = 2;
    private const int KeepSize = 1;
    private const int Sequential = 2;
    private const int WillNeed = 3;
    private const int DontNeed = 4;
    private const int NoWait = 8;
    private const int PunchHoleMode = 2;
    private const int DoNotFollowLinks = 0x100;
    private const int EmptyPath = 0x1000;
    private const uint BasicFields = 0x7ff;
    private const uint BirthTimeField = 0x800;
    private const uint MountIdFields = 0x1000 | 0x4000;
    private const int BlockSize = 512;

    private static readonly bool IsArm =
        RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm;

    // musl exports preadv2 only since version 1.2.5.
    private static readonly bool HasReadFlags =
        OperatingSystem.IsLinux() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "preadv2", out _);

    static LinuxCalls() => NativeImports.Register();

    /// <summary>O_DIRECTORY, whose value depends on the architecture.</summary>
    public static int MustBeDirectory => IsArm ? 0x4000 : 0x10000;

    /// <summary>O_NOFOLLOW, whose value depends on the architecture.</summary>
    public static int NoFollow => IsArm ? 0x8000 : 0x20000;

    /// <summary>Opens a file, or creates it with mode 0600. On failure, returns an invalid handle and sets <paramref name="error"/>.</summary>
    public static SafeFileHandle Open(string path, int flags, out int error)
    {
        const uint OwnerOnly = 0x180;
        while (true)
        {
            int descriptor = OpenCore(path, flags | (OperatingSystem.IsLinux() ? CloseOnExec : 0), OwnerOnly);
            error = descriptor < 0 ? Marshal.GetLastPInvokeError() : 0;
            if (error != Interrupted)
            {
                return new SafeFileHandle(descriptor, ownsHandle: true);
            }
        }
    }

    /// <summary>Returns whether this process may read and write a file or directory, without opening it.</summary>
    public static bool CanReadAndWrite(string path) => FindAccessError(path) == 0;

    /// <summary>Returns the errno that keeps this process from reading and writing a file or directory, or 0. Does not open it.</summary>
    public static int FindAccessError(string path)
    {
        const int ReadAndWrite = 4 | 2;
        const int EffectiveIds = 0x200;
        return AccessCore(CurrentDirectory, path, ReadAndWrite, EffectiveIds) == 0 ? 0 : Marshal.GetLastPInvokeError();
    }

    /// <summary>Returns the ID of the user that this process runs as.</summary>
    public static uint GetUser() => GetUserCore();

    /// <summary>Converts errno to the exception type that .NET would throw for it.</summary>
    public static Exception ToException(int error, string action, string path)
    {
        var message = $"Could not {action} {path}: {Marshal.GetPInvokeErrorMessage(error)}";
        return error is AccessDenied or NotPermitted or ReadOnlyFileSystem
            ? new UnauthorizedAccessException(message)
            : new IOException(message, error);
    }

    public static int SyncData(SafeFileHandle file) => Retry(file, static handle => SyncDataCore(handle));

    public static int Sync(SafeFileHandle file) => Retry(file, static handle => SyncCore(handle));

    public static int Lock(SafeFileHandle file) =>
        Retry(file, static handle => LockCore(handle, ExclusiveNonBlockingLock));

    public static int Unlock(SafeFileHandle file) => Retry(file, static handle => LockCore(handle, NoLock));

    public static int Preallocate(SafeFileHandle file, long length) => Allocate(file, mode: 0, 0, length);

    public static int PunchHole(SafeFileHandle file, long offset, long length) =>
        Allocate(file, PunchHoleMode | KeepSize, offset, length);

    public static int RenameNoReplace(string from, string to) =>
        RenameCore(CurrentDirectory, from, CurrentDirectory, to, NoReplace) == 0 ? 0 : Marshal.GetLastPInvokeError();

    public static int Rename(string from, string to) =>
        RenameCore(CurrentDirectory, from, CurrentDirectory, to, flags: 0) == 0 ? 0 : Marshal.GetLastPInvokeError();

    public static int Link(string from, string to) => LinkCore(from, to) == 0 ? 0 : Marshal.GetLastPInvokeError();

    public static int Unlink(string path) => UnlinkCore(path) == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Sends SIGTERM to a process.</summary>
    public static int Terminate(int processId) =>
        KillCore(processId, signal: 15) == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Returns true if standard output is a pipe or socket without a reader. Also works on macOS.</summary>
    public static unsafe bool IsStandardOutputBroken()
    {
        const short Writable = 4;
        const short ErrorOrHangUp = 8 | 16;

        // struct pollfd has an int for the descriptor, and a short each for the requested and the returned events.
        var entry = stackalloc int[] { 1, 0 };
        var events = (short*)(entry + 1);
        events[0] = Writable;
        return PollCore(entry, count: 1, timeoutMs: 0) > 0 && (events[1] & ErrorOrHangUp) != 0;
    }

    /// <summary>Starts writeback. The result is ignored because the subsequent sync reports any error.</summary>
    public static void StartWriteback(SafeFileHandle file, long offset, long length) =>
        _ = SyncRangeCore(file, offset, length, StartWritebackOnly);

    /// <summary>Starts to read a range into the page cache. Does nothing on other systems.</summary>
    public static void StartReading(SafeFileHandle file, long offset, long length)
    {
        // The kernel silently shortens each request to the device's limit, which can be as low as its default read-ahead.
        const int MaxRequest = 128 << 10;
        for (long done = 0; OperatingSystem.IsLinux() && done < length; done += MaxRequest)
        {
            _ = AdviseCore(file, offset + done, Math.Min(MaxRequest, length - done), WillNeed);
        }
    }

    /// <summary>Doubles the kernel's own read-ahead for an open file. Returns false if that fails, and on other systems.</summary>
    public static bool ExpectSequentialReads(SafeFileHandle file) =>
        OperatingSystem.IsLinux() && AdviseCore(file, 0, 0, Sequential) == 0;

    /// <summary>Drops the file's clean pages from the page cache. Does nothing on other systems.</summary>
    public static void DropCached(SafeFileHandle file) =>
        _ = OperatingSystem.IsLinux() ? AdviseCore(file, 0, 0, DontNeed) : 0;

    /// <summary>
    /// Reads only what the page cache holds, without waiting for the disk. Returns the number of bytes, which is 0 after any error and on other
    /// systems.
    /// </summary>
    public static unsafe int ReadCached(SafeFileHandle file, Span<byte> buffer, long offset)
    {
        if (!HasReadFlags)
        {
            return 0;
        }

        fixed (byte* start = buffer)
        {
            var vector = stackalloc nint[] { (nint)start, buffer.Length };
            return (int)Math.Max(0, ReadVectorsCore(file, vector, count: 1, offset, NoWait));
        }
    }

    /// <summary>
    /// Writes past the page cache with a single call. Returns the number of bytes, or -1 and errno. Other writes to the file are not affected,
    /// unless they run at the same time.
    /// </summary>
    public static unsafe int WriteDirect(SafeFileHandle file, ReadOnlySpan<byte> bytes, long offset, out int error)
    {
        const int SetFlags = 4;
        int direct = IsArm ? 0x10000 : 0x4000;
        if (ControlCore(file, SetFlags, direct) != 0)
        {
            error = Marshal.GetLastPInvokeError();
            return -1;
        }

        int count;
        fixed (byte* start = bytes)
        {
            count = (int)WriteCore(file, start, (nuint)bytes.Length, offset);
        }

        error = count < 0 ? Marshal.GetLastPInvokeError() : 0;

        // If the flag stayed, the file's next unaligned write would fail.
        _ = ControlCore(file, SetFlags, 0);
        return count;
    }

    /// <summary>Asks for transparent huge pages. The kernel may ignore the advice. Does nothing on other systems.</summary>
    public static unsafe void AdviseHugePages(void* start, nuint length)
    {
        const int HugePages = 14;
        _ = OperatingSystem.IsLinux() ? AdviseMemoryCore(start, length, HugePages) : 0;
    }

    /// <summary>Returns whole pages of memory to the kernel, which discards their content. Does nothing on other systems.</summary>
    public static unsafe void DiscardPages(void* start, nuint length) =>
        _ = OperatingSystem.IsLinux() ? AdviseMemoryCore(start, length, DontNeed) : 0;

    /// <summary>Returns the free bytes that are available to an unprivileged process, or null on error.</summary>
    public static unsafe long? FreeBytes(string path)
    {
        // struct statvfs is 112 bytes and starts with the same fields in glibc and musl: f_bsize, f_frsize, f_blocks, f_bfree, f_bavail.
        ulong* fields = stackalloc ulong[32];
        return StatFileSystemCore(path, fields) == 0 ? checked((long)(fields[4] * fields[1])) : null;
    }

    /// <summary>Counts the inodes of a file system. Returns null on error, or if it has no fixed number of them.</summary>
    public static unsafe (long Free, long Total)? CountInodes(string path)
    {
        // f_files and f_ffree follow the five fields that FreeBytes names.
        ulong* fields = stackalloc ulong[32];
        return StatFileSystemCore(path, fields) == 0 && fields[5] is > 0 and <= long.MaxValue && fields[6] <= fields[5]
            ? ((long)fields[6], (long)fields[5])
            : null;
    }

    /// <summary>Returns the lower half of the file system's ID, which is all that musl reports, or null on error.</summary>
    public static unsafe uint? FindFileSystemId(string path)
    {
        // f_fsid follows the five fields that FreeBytes names, and three that count inodes.
        ulong* fields = stackalloc ulong[32];
        return StatFileSystemCore(path, fields) == 0 ? unchecked((uint)fields[8]) : null;
    }

    /// <summary>Returns a file's inode number and allocated size, or null if they are unavailable.</summary>
    public static (ulong Inode, long Allocated)? Measure(string path) =>
        Stat(path) is { } file ? (file.Inode, file.Allocated) : null;

    /// <summary>Returns the numbers that distinguish a file from its copies, or null if they are unavailable.</summary>
    public static (ulong Device, ulong Inode)? Identify(string path) =>
        Stat(path) is { } file ? (file.Device, file.Inode) : null;

    /// <summary>Identifies an open file. Returns null if the descriptor is invalid.</summary>
    public static (ulong Device, ulong Inode)? Identify(int descriptor) =>
        descriptor >= 0 && Stat("", EmptyPath, descriptor) is { } file ? (file.Device, file.Inode) : null;

    /// <summary>Returns a file's inode number, its number of hard links and its size, or null if they are unavailable.</summary>
    public static (ulong Inode, uint Links, long Length)? CountLinks(string path) =>
        Stat(path) is { } file ? (file.Inode, file.Links, file.Length) : null;

    /// <summary>Returns a file's creation time in Unix nanoseconds, or null if it is unavailable. No copy can preserve it.</summary>
    public static ulong? FindBirthTime(string path) => Stat(path)?.BirthTime;

    /// <summary>Returns the ID of the user who owns a file, following symbolic links, or null if it is unavailable.</summary>
    public static uint? FindOwner(string path) => Stat(path, flags: 0)?.Owner;

    /// <summary>Returns the ID of the mount that contains a path, or null if it is unavailable. Before Linux 6.8, a later mount can reuse an ID.</summary>
    public static ulong? FindMountId(string path) => Stat(path, flags: 0)?.MountId;

    private static unsafe (
        ulong Device,
        ulong Inode,
        long Allocated,
        ulong? BirthTime,
        uint Owner,
        uint Links,
        long Length,
        ulong? MountId
    )? Stat(string path, int flags = DoNotFollowLinks, int directory = CurrentDirectory)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        // struct statx is 256 bytes on every architecture, with stx_mask at offset 0, stx_nlink at 16, stx_uid at 20, stx_ino at 32,
        // stx_size at 40, stx_blocks at 48, stx_btime at 80, the device numbers at 136 and stx_mnt_id at 144.
        var fields = stackalloc ulong[32];
        try
        {
            if (StatXCore(directory, path, flags, BasicFields | BirthTimeField | MountIdFields, fields) != 0)
            {
                return null;
            }

            var words = (uint*)fields;
            ulong? birthTime =
                (words[0] & BirthTimeField) == 0 ? null : unchecked((fields[10] * 1_000_000_000) + words[22]);
            ulong? mountId = (words[0] & MountIdFields) == 0 ? null : fields[18];
            return (
                fields[17],
                fields[4],
                (long)fields[6] * BlockSize,
                birthTime,
                words[5],
                words[4],
                (long)fields[5],
                mountId
            );
        }
        catch (EntryPointNotFoundException)
        {
            // Older C libraries do not export statx.
            return null;
        }
    }

    private static int Allocate(SafeFileHandle file, int mode, long offset, long length)
    {
        while (true)
        {
            int error = AllocateCore(file, mode, offset, length) == 0 ? 0 : Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }
    }

    private static int Retry(SafeFileHandle file, Func<SafeFileHandle, int> call)
    {
        while (true)
        {
            int error = call(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int OpenCore(string path, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "faccessat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int AccessCore(int directory, string path, int mode, int flags);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial uint GetUserCore();

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SyncDataCore(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SyncCore(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int LockCore(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int AllocateCore(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SyncRangeCore(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "preadv2")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial nint ReadVectorsCore(
        SafeFileHandle file,
        nint* vectors,
        int count,
        long offset,
        int flags
    );

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial nint WriteCore(SafeFileHandle file, byte* bytes, nuint count, long offset);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int ControlCore(SafeFileHandle file, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "madvise")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial int AdviseMemoryCore(void* start, nuint length, int advice);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int AdviseCore(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "renameat2", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int RenameCore(int fromDirectory, string from, int toDirectory, string to, uint flags);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int LinkCore(string from, string to);

    [LibraryImport("libc", EntryPoint = "unlink", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int UnlinkCore(string path);

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int KillCore(int processId, int signal);

    [LibraryImport("libc", EntryPoint = "poll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial int PollCore(int* entries, nuint count, int timeoutMs);

    [LibraryImport("libc", EntryPoint = "statvfs", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial int StatFileSystemCore(string path, ulong* result);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial int StatXCore(int directory, string path, int flags, uint mask, ulong* fields);
}
