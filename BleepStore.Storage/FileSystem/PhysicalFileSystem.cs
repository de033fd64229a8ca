using System.Diagnostics.CodeAnalysis;
using System.IO.Enumeration;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Storage.FileSystem;

/// <summary>
/// The operating system's file system. On Linux it uses system calls for features that .NET lacks: directory fsync, non-overwriting rename,
/// fdatasync, and opening without advisory locks. Other platforms use .NET APIs, and share each open file with all other handles.
/// </summary>
/// <param name="fatalErrors">Handles failed syncs. Defaults to <see cref="ProcessFatalErrors"/>.</param>
[SuppressMessage("Reliability", "CA2000", Justification = "Handles belong to the files and directories returned.")]
internal sealed class PhysicalFileSystem(IFatalErrors? fatalErrors = null) : IFileSystem
{
    // The size of a new file is a client's claim. Without this limit, a few uploads that send nothing could occupy the whole disk.
    internal const long MaxPreallocationBytes = 32 << 20;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    // As on Linux, an open file can be opened again, renamed and deleted. For example, deleting a blob writes to a pack that is being appended to.
    private const FileShare SharedWithAll = FileShare.ReadWrite | FileShare.Delete;

    private static readonly EnumerationOptions AllEntries = new()
    {
        AttributesToSkip = FileAttributes.None,
        IgnoreInaccessible = false,
        RecurseSubdirectories = false,
    };

    private readonly IFatalErrors _fatalErrors = fatalErrors ?? ProcessFatalErrors.Instance;

    /// <inheritdoc/>
    public IStorageFile CreateFile(string path, long preallocateBytes)
    {
        if (!OperatingSystem.IsLinux())
        {
            return Wrap(CreatePortably(path), path);
        }

        // Check the free space first. If fallocate asks for too much, it takes all free space before it fails, and other writes fail in the
        // meantime.
        if (preallocateBytes > 0 && preallocateBytes > FreeBytes(Path.GetDirectoryName(path)!))
        {
            throw FileErrors.FromError(LinuxCalls.NoSpace, "preallocate", path);
        }

        var handle = OpenOrThrow(
            path,
            LinuxCalls.ReadWrite | LinuxCalls.Create | LinuxCalls.Exclusive | LinuxCalls.NoFollow,
            "create"
        );
        int error =
            preallocateBytes > 0
                ? LinuxCalls.Preallocate(handle, Math.Min(preallocateBytes, MaxPreallocationBytes))
                : 0;
        // If preallocation is unsupported, space is allocated as data is written.
        if (error is not (0 or LinuxCalls.NotSupported or LinuxCalls.NotImplemented or LinuxCalls.InvalidArgument))
        {
            handle.Dispose();
            _ = LinuxCalls.Unlink(path);
            throw FileErrors.FromError(error, "preallocate", path);
        }

        return Wrap(handle, path);
    }

    /// <inheritdoc/>
    public IStorageFile? OpenFile(string path, bool writable)
    {
        if (OperatingSystem.IsLinux())
        {
            int flags = (writable ? LinuxCalls.ReadWrite : LinuxCalls.ReadOnly) | LinuxCalls.NoFollow;
            var handle = LinuxCalls.Open(path, flags, out int error);
            if (error == 0)
            {
                return Wrap(handle, path);
            }

            handle.Dispose();
            return error == LinuxCalls.NotFound ? null : throw FileErrors.FromError(error, "open", path);
        }

        try
        {
            if (SymbolicLink.IsAt(path, File.GetAttributes(path)))
            {
                throw new IOException($"Could not open {path}: it is a symbolic link.");
            }

            var access = writable ? FileAccess.ReadWrite : FileAccess.Read;
            return Wrap(File.OpenHandle(path, FileMode.Open, access, SharedWithAll), path);
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public IStorageDirectory OpenDirectory(string path)
    {
        var handle = OperatingSystem.IsLinux()
            ? OpenOrThrow(path, LinuxCalls.ReadOnly | LinuxCalls.MustBeDirectory, "open")
            : null;
        return new PhysicalDirectory(handle, path, _fatalErrors);
    }

    /// <inheritdoc/>
    public bool CreateDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            return false;
        }

        string? parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path));
        if (!string.IsNullOrEmpty(parent))
        {
            CreateDirectory(parent);
        }

        CreateUnsynced(path);
        if (!string.IsNullOrEmpty(parent))
        {
            using var opened = OpenDirectory(parent);
            opened.Sync();
        }

        return true;
    }

    /// <inheritdoc/>
    public void CreateDirectories(string parent, IEnumerable<string> names)
    {
        ArgumentNullException.ThrowIfNull(names);
        using var opened = OpenDirectory(parent);
        try
        {
            foreach (var name in names)
            {
                CreateUnsynced(Path.Join(parent, name));
            }
        }
        finally
        {
            // A directory that exists counts as durable.
            opened.Sync();
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        if (!OperatingSystem.IsLinux())
        {
            DurableFile.Rename(from, to, overwrite: false);
            return;
        }

        int error = LinuxCalls.RenameNoReplace(from, to);
        if (error is LinuxCalls.InvalidArgument or LinuxCalls.NotImplemented)
        {
            // NFS, most FUSE file systems and old kernels lack the flag. The root's lock keeps other processes from taking the name in between.
            if (StrictPath.Exists(to))
            {
                throw FileErrors.FromError(LinuxCalls.AlreadyExists, "rename to", to);
            }

            error = LinuxCalls.Rename(from, to);
        }

        if (error != 0)
        {
            throw FileErrors.FromError(error, "rename to", to);
        }
    }

    /// <inheritdoc/>
    public void Replace(string from, string to) => DurableFile.Rename(from, to, overwrite: true);

    /// <inheritdoc/>
    public bool TryLink(string source, string link)
    {
        // Links are used only where they can be counted. FAT and many FUSE file systems reject them with EPERM.
        int error = Identify(source) is null ? LinuxCalls.NotSupported : LinuxCalls.Link(source, link);
        return error switch
        {
            0 => true,
            LinuxCalls.NotFound
            or LinuxCalls.TooManyLinks
            or LinuxCalls.NotPermitted
            or LinuxCalls.AccessDenied
            or LinuxCalls.CrossDevice
            or LinuxCalls.NotSupported
            or LinuxCalls.NotImplemented
            or LinuxCalls.InvalidArgument => false,
            _ => throw FileErrors.FromError(error, "link to", link),
        };
    }

    /// <inheritdoc/>
    public FileIdentity? Identify(string path) =>
        LinuxCalls.CountLinks(path) is var (inode, links, length) ? new FileIdentity(inode, links, length) : null;

    /// <inheritdoc/>
    public bool Delete(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            try
            {
                bool existed = File.Exists(path);
                File.Delete(path);
                return existed;
            }
            catch (DirectoryNotFoundException)
            {
                return false;
            }
        }

        int error = LinuxCalls.Unlink(path);
        return error switch
        {
            0 => true,
            LinuxCalls.NotFound => false,
            _ => throw FileErrors.FromError(error, "delete", path),
        };
    }

    /// <inheritdoc/>
    public IEnumerable<FileEntry> List(string directory) =>
        new FileSystemEnumerable<FileEntry>(
            directory,
            static (ref FileSystemEntry entry) => ToEntry(ref entry),
            AllEntries
        );

    /// <inheritdoc/>
    public IEnumerable<string> ListNames(string directory) =>
        new FileSystemEnumerable<string>(
            directory,
            static (ref FileSystemEntry entry) => entry.FileName.ToString(),
            AllEntries
        )
        {
            ShouldIncludePredicate = static (ref FileSystemEntry entry) => !entry.IsDirectory,
        };

    /// <inheritdoc/>
    public long FreeBytes(string path) =>
        (OperatingSystem.IsLinux() ? LinuxCalls.FreeBytes(path) : null) ?? Volume.GetFreeBytes(path);

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        try
        {
            return LockFile.TryAcquire(path, out var holder) ?? throw new StoreLockedException(path, holder);
        }
        catch (IOException exception) when (DurableFile.IsFull(exception))
        {
            throw new StorageFullException(exception.Message);
        }
    }

    private static void CreateUnsynced(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(directory);
        }
        else
        {
            Directory.CreateDirectory(directory, OwnerOnly);
        }
    }

    private static SafeFileHandle CreatePortably(string path)
    {
        SafeFileHandle? handle = null;
        try
        {
            handle = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, SharedWithAll);
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(handle, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            return handle;
        }
        catch (UnauthorizedAccessException) when (handle is not null)
        {
            // Some file systems, such as exFAT, have no permissions.
            return handle;
        }
        catch (IOException exception) when (DurableFile.IsFull(exception))
        {
            handle?.Dispose();
            throw new StorageFullException($"Not enough free space to create {path}", exception);
        }
    }

    private static FileEntry ToEntry(ref FileSystemEntry entry)
    {
        string name = entry.FileName.ToString();
        if (entry.Attributes.HasFlag(FileAttributes.Device) || SymbolicLink.IsAt(ref entry))
        {
            return new FileEntry(name, FileKind.Other, 0);
        }

        return entry.IsDirectory
            ? new FileEntry(name, FileKind.Directory, 0)
            : new FileEntry(name, FileKind.File, entry.Length);
    }

    private static SafeFileHandle OpenOrThrow(string path, int flags, string action)
    {
        var handle = LinuxCalls.Open(path, flags, out int error);
        if (error == 0)
        {
            return handle;
        }

        handle.Dispose();
        throw FileErrors.FromError(error, action, path);
    }

    private PhysicalFile Wrap(SafeFileHandle handle, string path) => new(handle, path, _fatalErrors);
}
