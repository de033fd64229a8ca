using System.Diagnostics.CodeAnalysis;
using BleepStore.Api.Server.CommandLine;
using BleepStore.Api.Server.Configuration;
using BleepStore.Metadata;
using BleepStore.Metadata.Sqlite;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Api.Server.Hosting;

/// <summary>
/// A restore target on local disks. The database is renamed into place last, so a server never opens a partial store. The next restore cleans up
/// after an interrupted one.
/// </summary>
internal sealed class DiskRestorePlace : RestorePlace
{
    /// <summary>The database file's suffix while the restore is in progress.</summary>
    public const string UnfinishedSuffix = ".restoring";

    private const string LockFile = "store.lock";

    private readonly string _database;

    private DiskRestorePlace(string database, IMetadataStore metadata, IObjectStorage storage)
        : base(metadata, storage) => _database = database;

    /// <summary>Locks the target, which must be empty or contain only an interrupted restore.</summary>
    public static async Task<RestorePlace> TakeAsync(BleepStoreOptions options, string storeId, uint highestBoot, CancellationToken cancellationToken)
    {
        var database = Path.GetFullPath(options.Metadata.SqlitePath);
        var root = Path.GetFullPath(options.Storage.LocalRoot);
        RequireEmpty(database, root);
        return await OpenPartsAsync(options, database, root, storeId, highestBoot, cancellationToken);
    }

    /// <summary>Flushes the store and renames the database into place.</summary>
    public override async Task FinishAsync()
    {
        await DisposeAsync();
        File.Move(_database + UnfinishedSuffix, _database);
        using var directory = new PhysicalFileSystem().OpenDirectory(Path.GetDirectoryName(_database)!);
        directory.Sync();
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "Owned by the restore target, or disposed in the catch block.")]
    private static async Task<DiskRestorePlace> OpenPartsAsync(
        BleepStoreOptions options, string database, string rootPath, string storeId, uint highestBoot, CancellationToken cancellationToken)
    {
        var root = StorageRoot.Open(new PhysicalFileSystem(), rootPath);
        SqliteMetadataStore? metadata = null;
        try
        {
            metadata = new SqliteMetadataStore(new SqliteMetadataOptions
            {
                Path = Path.GetDirectoryName(database)!,
                FileName = Path.GetFileName(database) + UnfinishedSuffix,
                NewStoreId = storeId,
            });
            var boot = await BeginBootAsync(metadata, highestBoot, cancellationToken);
            root.Claim(storeId, boot);
            return new DiskRestorePlace(database, metadata, new LocalObjectStorage(root, packs: new PackOptions { Threshold = (int)options.Storage.LocalPackThreshold }));
        }
        catch
        {
            root.Dispose();
            await (metadata?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw;
        }
    }

    private static void RequireEmpty(string database, string root)
    {
        if (File.Exists(database))
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"A store already exists at {database}. Restore to an empty location, or move the existing store.");
        }

        var isUnfinished = File.Exists(database + UnfinishedSuffix);
        var entries = Directory.Exists(root) ? Directory.GetFileSystemEntries(root) : [];
        if (!entries.All(entry => IsEmptyPart(entry) || (isUnfinished && IsOfStorage(entry))))
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"{root} is not empty. Restore to an empty directory, or move its contents.");
        }

        if (isUnfinished)
        {
            Clear(database, root);
        }
    }

    // A concurrent restore locks the storage root before creating its database, so taking the lock rules one out.
    private static void Clear(string database, string root)
    {
        Directory.CreateDirectory(root);
        var lockFile = Path.Join(root, LockFile);
        using var held = new PhysicalFileSystem().Lock(lockFile);
        foreach (var entry in Directory.GetFileSystemEntries(root).Where(entry => entry != lockFile && IsOfStorage(entry)))
        {
            if (Directory.Exists(entry))
            {
                Directory.Delete(entry, recursive: true);
            }
            else
            {
                File.Delete(entry);
            }
        }

        // Delete the database last: it is the proof that the other files belong to an interrupted restore.
        foreach (var suffix in new[] { "-shm", "-wal", "" })
        {
            File.Delete(database + UnfinishedSuffix + suffix);
        }
    }

    // Entries found on a new file system, or created by a restore before its database.
    private static bool IsEmptyPart(string path)
        => Path.GetFileName(path) is "lost+found" or LockFile
            || (Path.GetFileName(path) is "packs" or ".tmp" or ".multipart" && !Directory.EnumerateFileSystemEntries(path).Any());

    private static bool IsOfStorage(string path)
        => Path.GetFileName(path) is "packs" or ".tmp" or ".multipart" or "store.json" or "store.json.next" or LockFile or [_, _];
}
