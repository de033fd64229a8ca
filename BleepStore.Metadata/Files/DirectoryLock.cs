using System.Globalization;

namespace BleepStore.Metadata.Files;

/// <summary>An exclusive lock on a metadata directory that records the holder's process id.</summary>
internal sealed class DirectoryLock : IDisposable
{
    private const UnixFileMode OwnerOnlyDirectory = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Mode 0600.</summary>
    public const UnixFileMode OwnerOnlyFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly FileStream _lock;

    private DirectoryLock(FileStream lockFile)
    {
        _lock = lockFile;
    }

    /// <summary>Locks the directory, durably creating it if needed.</summary>
    /// <exception cref="MetadataUnavailableException">The directory is already locked by this or another process.</exception>
    public static DirectoryLock Acquire(string directory)
    {
        EnsureDirectory(Path.GetFullPath(directory));
        var holder = Path.Combine(directory, "lock.holder");
        FileStream file;
        try
        {
            file = OpenPrivate(Path.Combine(directory, "lock"), FileMode.OpenOrCreate, FileShare.None);
        }
        catch (IOException error) when (File.Exists(Path.Combine(directory, "lock")))
        {
            throw new MetadataUnavailableException(
                $"The metadata directory {directory} is in use by {ReadHolder(holder)}. Only one process can open it.",
                outcomeUnknown: false,
                error);
        }

        try
        {
            // The process id goes in a separate file because other processes cannot read the locked one.
            using var name = CreatePrivate(holder, FileShare.ReadWrite);
            name.Write(System.Text.Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture)));
        }
        catch
        {
            file.Dispose();
            throw;
        }

        return new DirectoryLock(file);
    }

    /// <summary>Creates a file with owner-only permissions, replacing any existing entry without following symbolic links.</summary>
    public static FileStream CreatePrivate(string path, FileShare share, long preallocationSize = 0)
    {
        File.Delete(path);
        return OpenPrivate(path, FileMode.CreateNew, share, preallocationSize);
    }

    /// <summary>Opens a file that only its owner may read.</summary>
    /// <exception cref="MetadataUnavailableException">The path is a symbolic link.</exception>
    public static FileStream OpenPrivate(string path, FileMode mode, FileShare share, long preallocationSize = 0)
    {
        if (new FileInfo(path).LinkTarget is not null)
        {
            throw new MetadataUnavailableException($"{path} is a symbolic link. Symbolic links are not allowed inside the metadata directory.", outcomeUnknown: false);
        }

        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = 0 };
        if (preallocationSize > 0)
        {
            options.PreallocationSize = preallocationSize;
        }

        if (!OperatingSystem.IsWindows() && mode != FileMode.Open)
        {
            options.UnixCreateMode = OwnerOnlyFile;
        }

        return new FileStream(path, options);
    }

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();

    private static void EnsureDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(directory);
            return;
        }

        var parent = Path.GetDirectoryName(directory);
        if (!Directory.Exists(directory))
        {
            EnsureDirectory(parent!);
            Directory.CreateDirectory(directory, OwnerOnlyDirectory);
            FileCalls.SyncDirectory(parent!);
        }
        else if (parent is not null)
        {
            // A process may have made it just before it died: its name is not durable yet.
            FileCalls.TrySyncDirectory(parent);
        }
    }

    private static string ReadHolder(string path)
    {
        try
        {
            return "process " + File.ReadAllText(path).Trim();
        }
        catch (IOException)
        {
            return "another process";
        }
    }
}
