using System.Security.Cryptography;
using System.Text;
using BleepStore.Api.Maintenance.Ownership;
using BleepStore.Api.Server.CommandLine;
using BleepStore.Api.Server.Configuration;
using BleepStore.Cluster;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Shared;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Checks that the configured storage belongs to the opened metadata.</summary>
internal sealed class StoragePairing(BleepStoreOptions options, IMetadataStore metadata, HostEnvironmentValues environment)
{
    private const string InstanceFile = "instance.id";

    /// <summary>True if empty storage is acceptable even though the metadata references blobs.</summary>
    public bool AcceptsEmptyStorage { get; init; }

    /// <summary>The local cluster node, which may start with an empty disk if a peer can refill it.</summary>
    public ClusterNode? Cluster { get; init; }

    public bool IsReadOnly { get; init; }

    /// <summary>True while a standalone store is being converted to a cluster.</summary>
    public bool IsClusterConversion { get; init; }

    /// <summary>
    /// Opens the storage with <paramref name="open"/>. Rejects storage that belongs to another store, or that is empty although the metadata
    /// references blobs.
    /// </summary>
    public async Task<StorageFactory> OpenAsync(Func<ValueTask<StorageFactory>> open, CancellationToken cancellationToken)
    {
        var storage = options.Storage;
        var backends = await metadata.ListBackendsAsync(cancellationToken);
        var configured = storage.Backend.ToString().ToLowerInvariant();
        if (backends.FirstOrDefault(backend => backend != configured) is { } other)
        {
            throw new StartException(
                ExitCodes.StoreUnavailable,
                $"The metadata references objects in the storage backend {other}, but storage.backend is {configured}. "
                + "Restore the setting, or use another metadata path for a new store.");
        }

        // Local storage is checked before it is opened, because opening would create files in the mount point of an unmounted disk.
        var mustExist = !backends.IsEmpty && !AcceptsEmptyStorage && storage.Backend != StorageBackend.Memory;
        if (mustExist && !storage.IsRemote && !(storage.Backend == StorageBackend.Local ? StorageRoot.IsThere(storage.LocalRoot) : File.Exists(storage.SqlitePath)))
        {
            if (Cluster is null || !await Cluster.WaitForPeerStorageAsync(environment.Time, cancellationToken))
            {
                throw EmptyStorage();
            }

            mustExist = false;
        }

        var storageFactory = await open();
        Exception? error = storageFactory.StoreId is not { } present ? (mustExist ? EmptyStorage() : null)
            : metadata.IsDurable && present != metadata.StoreId ? new ForeignStoreException(storageFactory.Name, present, metadata.StoreId)
            : null;
        if (error is not null)
        {
            await storageFactory.DisposeAsync();
            throw error;
        }

        return storageFactory;
    }

    /// <summary>
    /// Creates the object that verifies that this metadata owns the storage. Call before recording a new boot (a numbered server start).
    /// </summary>
    public async Task<StorageOwnership> CreateOwnershipAsync(StorageFactory storageFactory, CancellationToken cancellationToken)
    {
        var boots = await metadata.ListBootsAsync(StoreOpener.Node, cancellationToken);
        var isRemote = options.Storage.IsRemote;
        var storage = options.Storage.Directory is null ? options.Storage.Location : CanonicalPath.Of(options.Storage.Location);
        var settings = new OwnershipSettings(await IdentifyAsync(options.Metadata, cancellationToken), storage)
        {
            IsRemote = isRemote,
            IsReadOnly = IsReadOnly,
            ReplicaOf = isRemote ? null : options.Cluster?.Self.Id,
            Predecessor = IsClusterConversion ? await IdentifyAsync(options.Metadata with { Engine = MetadataEngine.Sqlite }, cancellationToken) : null,
            HasUnknownBoots = storageFactory.HighestBoot > boots.Select(row => row.Boot).DefaultIfEmpty().Max(),
        };
        return new StorageOwnership(metadata, metadata.IsDurable ? storageFactory.OwnerFile : null, settings, environment.Time);
    }

    private StartException EmptyStorage() => new(
        ExitCodes.StoreUnavailable,
        $"The metadata references stored objects, but {options.Storage.Location} has no readable store.json. "
        + "Check that the disk is mounted and that the storage settings and permissions are correct. "
        + "If the storage is permanently lost, restore a backup, or run 'bleepstore storage claim --offline --force' to continue without it.");

    private async Task<DatabaseIdentity> IdentifyAsync(MetadataOptions database, CancellationToken cancellationToken) => new(
        database.Directory is { } directory ? (options.Storage.IsRemote ? $"{GetInstanceId(directory)} {Path.GetFileName(database.Location)}" : null)
            : metadata is SharedMetadataStore shared ? await shared.ReadIdentityAsync(cancellationToken)
            : null,
        database.IsOnDisk ? CanonicalPath.Of(database.Location) : null);

    // The id is stored in a separate file next to the database. Moving the data directory keeps the id, but copying only the database does not.
    private string GetInstanceId(string directory)
    {
        var path = Path.Join(directory, InstanceFile);
        var id = File.Exists(path) ? File.ReadAllText(path).Trim() : "";
        if (id.Length == 0 && !IsReadOnly)
        {
            id = RandomNumberGenerator.GetHexString(32, lowercase: true);
            using var file = File.OpenHandle(path, FileMode.Create, FileAccess.Write);
            RandomAccess.Write(file, Encoding.ASCII.GetBytes(id + "\n"), fileOffset: 0);
            FileCalls.SyncFile(file, path);
            FileCalls.SyncDirectory(directory);
        }

        return id;
    }
}
