using System.Runtime.CompilerServices;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// The root directory for local blobs. Opening it takes an exclusive lock, reads the store identity and deletes incomplete writes. Call
/// <see cref="Claim"/> before writing blobs.
/// </summary>
internal sealed class StorageRoot : IDisposable
{
    internal const string IdentityFile = "store.json";
    internal const string NextIdentityFile = "store.json.next";
    internal const string LockFileName = "store.lock";
    internal const string TemporaryDirectory = ".tmp";
    internal const string MultipartDirectory = ".multipart";
    internal const string PackDirectory = "packs";

    private const int IdentityMaximumBytes = 4096;

    private readonly IDisposable _lock;
    private StoreIdentity? _identity;

    private StorageRoot(IFileSystem fileSystem, string path, IDisposable lockFile)
    {
        FileSystem = fileSystem;
        Path = path;
        _lock = lockFile;
        Temporary = System.IO.Path.Join(path, TemporaryDirectory);
        Multipart = System.IO.Path.Join(path, MultipartDirectory);
        Packs = System.IO.Path.Join(path, PackDirectory);
        Presence = new RootPresence(path);
    }

    /// <summary>Absolute path of the directory.</summary>
    public string Path { get; }

    /// <summary>Returns whether the path is an initialized storage root.</summary>
    public static bool IsThere(string path) => File.Exists(System.IO.Path.Join(path, IdentityFile));

    /// <summary>The id (32 hex digits) of the store that owns this root, or null if the root has never been claimed.</summary>
    public string? StoreId => _identity?.StoreId;

    /// <summary>
    /// The highest boot number recorded in <c>store.json</c>, or 0 for a new root. Each server start gets a higher boot number, which
    /// <see cref="Claim"/> records before the server writes any blobs.
    /// </summary>
    public uint HighestBoot => _identity?.HighestBoot ?? 0;

    /// <summary>Whether the root was opened with <see cref="Inspect"/>.</summary>
    public bool IsReadOnly { get; private init; }

    /// <summary>The boot number of this process; null until <see cref="Claim"/>.</summary>
    public uint? Boot { get; private set; }

    internal IFileSystem FileSystem { get; }

    internal RootPresence Presence { get; }

    /// <summary>Runs the calls that would otherwise block the thread pool. A pool's disk has threads of its own instead.</summary>
    internal BlockingCalls Calls { get; } = new();

    /// <summary>
    /// The counter that numbers the packs created in this boot (server run). A pack is a file that holds many small blobs. If the root is
    /// reopened in the same boot, the new instance must get the same counter, so that pack numbers are not reused.
    /// </summary>
    internal StrongBox<uint> PackSequence { get; set; } = new();

    internal string Temporary { get; }

    internal string Multipart { get; }

    internal string Packs { get; }

    /// <summary>
    /// Whether the root has a directory for packs. That directory is missing only if the root is open read-only and was last written by a
    /// release that did not support packs.
    /// </summary>
    internal bool HasPacks => Directories().Contains(PackDirectory);

    /// <summary>Opens and locks the directory, creating it with owner-only permissions if needed.</summary>
    /// <exception cref="StoreLockedException">Another process has locked the directory.</exception>
    /// <exception cref="InvalidDataException"><c>store.json</c> is corrupt, or a subdirectory is a symbolic link.</exception>
    public static StorageRoot Open(IFileSystem fileSystem, string path)
    {
        string absolute = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path));
        if (!fileSystem.CreateDirectory(absolute))
        {
            SyncParent(fileSystem, absolute);
        }

        var lockFile = fileSystem.Lock(System.IO.Path.Join(absolute, LockFileName));
        var root = new StorageRoot(fileSystem, absolute, lockFile);
        try
        {
            root.Recover();
            return root;
        }
        catch
        {
            root.Dispose();
            throw;
        }
    }

    /// <summary>Opens and locks an existing directory in read-only mode. At most the lock file is written, and the root cannot be claimed.</summary>
    /// <exception cref="StoreLockedException">Another process has locked the directory.</exception>
    /// <exception cref="InvalidDataException"><c>store.json</c> is corrupt, or a subdirectory is a symbolic link.</exception>
    public static StorageRoot Inspect(IFileSystem fileSystem, string path)
    {
        string absolute = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path));
        var root = new StorageRoot(
            fileSystem,
            absolute,
            LockForReading(fileSystem, System.IO.Path.Join(absolute, LockFileName))
        )
        {
            IsReadOnly = true,
        };
        try
        {
            root._identity = root.ReadIdentity();
            _ = root.Directories();
            return root;
        }
        catch
        {
            root.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Durably writes the store id and this server run's boot number to <c>store.json</c>. The root then belongs to that store. Call this
    /// before writing blobs.
    /// </summary>
    /// <param name="storeId">The permanent store id: 16 random bytes as 32 lowercase hex digits.</param>
    /// <param name="boot">Must exceed <see cref="HighestBoot"/> so that blob ids are not reused.</param>
    /// <exception cref="ForeignStoreException">The root belongs to another store; nothing was changed.</exception>
    /// <exception cref="IOException">The file system cannot do what the store needs.</exception>
    public void Claim(string storeId, uint boot)
    {
        if (IsReadOnly)
        {
            throw new InvalidOperationException("The storage root is open in read-only mode.");
        }

        if (!StoreIdentity.IsStoreId(storeId))
        {
            throw new ArgumentException("A store id is 32 lower-case hex digits.", nameof(storeId));
        }

        if (StoreId is string present && present != storeId)
        {
            throw new ForeignStoreException(Path, present, storeId);
        }

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(boot, HighestBoot);
        FileSystemProbe.Run(FileSystem, Temporary, Multipart);
        FileSystemProbe.RequireBlobDirectories(Path);
        var identity = new StoreIdentity(storeId, boot);
        var bytes = identity.ToBytes();
        string next = System.IO.Path.Join(Path, NextIdentityFile);
        using (var file = FileSystem.OpenFile(next, writable: true) ?? FileSystem.CreateFile(next, preallocateBytes: 0))
        {
            file.Forget();
            file.Write(bytes, 0);
            file.SetLength(bytes.Length);
            file.Sync();
        }

        FileSystem.Replace(next, System.IO.Path.Join(Path, IdentityFile));
        SyncDirectory();
        _identity = identity;
        Boot = boot;
        ReserveNextIdentityFile(next, bytes);
    }

    /// <summary>Allows writes to a root that this process has claimed and then reopened.</summary>
    internal void Resume() => Boot = HighestBoot;

    // Creates store.json.next in advance, so that the next server start can update store.json even on a full disk. The content written here
    // only reserves the space and is never read.
    private void ReserveNextIdentityFile(string path, byte[] bytes)
    {
        try
        {
            using var file = FileSystem.CreateFile(path, preallocateBytes: 0);
            file.Write(bytes, 0);
        }
        catch (StorageFullException)
        {
            // The next startup reports the error if the disk is still full.
        }
    }

    /// <summary>Releases the directory lock.</summary>
    public void Dispose()
    {
        if (Boot is not null)
        {
            ClosedFile.Postdate(System.IO.Path.Join(Path, IOwnerFile.Name));
        }

        Calls.Dispose();
        _lock.Dispose();
    }

    /// <summary>Returns the names of the subdirectories.</summary>
    internal List<string> Directories()
    {
        var names = new List<string>();
        foreach (var entry in FileSystem.List(Path))
        {
            bool isStoreDirectory =
                entry.Name.Length == 2 || entry.Name is TemporaryDirectory or MultipartDirectory or PackDirectory;
            if (isStoreDirectory && entry.Kind == FileKind.Other)
            {
                string link = System.IO.Path.Join(Path, entry.Name);
                throw new InvalidDataException(
                    $"{link} is a symbolic link. Only the storage root itself may be a link."
                );
            }

            if (entry.Kind == FileKind.Directory)
            {
                names.Add(entry.Name);
            }
        }

        return names;
    }

    // A read-only or failing file system cannot record the lock's holder, but can still lock the file.
    private static IDisposable LockForReading(IFileSystem fileSystem, string path)
    {
        try
        {
            return fileSystem.Lock(path);
        }
        catch (Exception e)
            when (e is UnauthorizedAccessException or (IOException and not StoreLockedException) && File.Exists(path))
        {
            return LockFile.TryAcquireReadOnly(path, out var holder) ?? throw new StoreLockedException(path, holder);
        }
    }

    private void Recover()
    {
        _identity = ReadIdentity();
        _ = Directories();
        // A previous process may have crashed between creating a subdirectory and syncing the root.
        SyncDirectory();
        FileSystem.CreateDirectory(Temporary);
        FileSystem.CreateDirectory(Multipart);
        FileSystem.CreateDirectory(Packs);
        DeleteFilesIn(Temporary);
        DeleteFilesIn(Multipart);
    }

    private StoreIdentity? ReadIdentity() => ReadIdentity(FileSystem, Path);

    /// <summary>Reads <c>store.json</c> without locking the directory. Returns null if it does not exist.</summary>
    internal static StoreIdentity? ReadIdentity(IFileSystem fileSystem, string root)
    {
        string path = System.IO.Path.Join(root, IdentityFile);
        using var file = fileSystem.OpenFile(path, writable: false);
        if (file is null)
        {
            return null;
        }

        var bytes = new byte[IdentityMaximumBytes];
        return StoreIdentity.Parse(bytes.AsMemory(0, file.Read(bytes, 0)), path);
    }

    /// <summary>
    /// Deletes the temporary files that unfinished writes left behind. Repeats until none remain, because deleting during enumeration can
    /// skip entries.
    /// </summary>
    private void DeleteFilesIn(string directory)
    {
        bool found;
        do
        {
            found = false;
            foreach (var entry in FileSystem.List(directory))
            {
                if (entry.Kind != FileKind.Directory && IsTemporaryName(entry.Name))
                {
                    found |= FileSystem.Delete(System.IO.Path.Join(directory, entry.Name));
                }
            }
        } while (found);
    }

    // The root may already have had a .tmp folder with another program's files. Match only the names that BleepStore creates, so that those
    // files are left alone.
    private static bool IsTemporaryName(string name) =>
        name == IOwnerFile.Name
        || BlobId.TryParse(name, out _)
        || (name.StartsWith("health-", StringComparison.Ordinal) && name["health-".Length..].All(char.IsAsciiDigit))
        || (name.Split('.') is [{ Length: 16 } pack, _] && pack.All(char.IsAsciiHexDigitLower));

    // A previous process may have crashed between creating the root and syncing its parent.
    private static void SyncParent(IFileSystem fileSystem, string root)
    {
        if (System.IO.Path.GetDirectoryName(root) is not { } parent)
        {
            return;
        }

        try
        {
            using var directory = fileSystem.OpenDirectory(parent);
            directory.Sync();
        }
        catch (UnauthorizedAccessException)
        {
            // This process cannot read the parent directory, so BleepStore did not create the root there. The parent therefore needs no
            // sync.
        }
    }

    private void SyncDirectory()
    {
        using var directory = FileSystem.OpenDirectory(Path);
        directory.Sync();
    }
}
