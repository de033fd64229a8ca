using System.Collections.Immutable;
using System.Security.Cryptography;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Shared;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Rules.Clones;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Tiers;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Provisioning.Store;

/// <summary>Checks that the configured storage belongs to the opened metadata.</summary>
internal sealed class StoragePairing(
    BleepStoreOptions options,
    IMetadataStore metadata,
    HostEnvironmentValues environment
)
{
    private const string InstanceFile = "instance.id";

    /// <summary>True if empty storage is acceptable even though the metadata references blobs.</summary>
    public bool AcceptsEmptyStorage { get; init; }

    /// <summary>The local cluster node, which may start with an empty disk if a peer can refill it.</summary>
    public ClusterNode? Cluster { get; init; }

    public bool IsReadOnly { get; init; }

    /// <summary>True while a standalone store is being converted to a cluster.</summary>
    public bool IsClusterConversion { get; init; }

    /// <summary>Creates the logger of the disk pool, if the store has one.</summary>
    public Func<ILogger> CreateLogger { get; init; } = static () => NullLogger.Instance;

    /// <summary>Creates the logger of <see cref="Protection"/>.</summary>
    public Func<ILogger> CreateSnapshotLogger { get; init; } = static () => NullLogger.Instance;

    /// <summary>The copies of the metadata on the disks of a standalone pool. <see cref="CreateOwnershipAsync"/> sets it.</summary>
    public MetadataProtection? Protection { get; private set; }

    /// <summary>
    /// Locks the storage. Rejects storage that belongs to another store. Also rejects empty storage if the metadata references blobs.
    /// </summary>
    public async Task<StorageFactory> OpenAsync(DiskAccess access, CancellationToken cancellationToken)
    {
        var backends = await RequireBackendsAsync(cancellationToken);
        return await PoolStorageFactory.TryAcquireAsync(CreatePoolRequest(access), cancellationToken)
            ?? await OpenWithoutPoolAsync(backends, access, AcquireAsync, cancellationToken);

        ValueTask<StorageFactory> AcquireAsync() =>
            access == DiskAccess.Serve
                ? StorageFactory.AcquireAsync(options.Storage, environment, cancellationToken)
                : StorageFactory.AcquireForCheckAsync(
                    options.Storage,
                    mayRepair: access == DiskAccess.Repair,
                    environment,
                    cancellationToken
                );
    }

    /// <summary>Throws what <see cref="OpenAsync"/> would throw for a starting server, but locks and changes nothing.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        var access = options.Server.IsReadOnly ? DiskAccess.ReadOnly : DiskAccess.Serve;
        var backends = await RequireBackendsAsync(cancellationToken);
        if (await PoolStorageFactory.FindSettingsAsync(CreatePoolRequest(access), cancellationToken) is { } pool)
        {
            await DiskDiscovery.CheckAsync(pool, cancellationToken);
            return;
        }

        await using var storage = await OpenWithoutPoolAsync(
            backends,
            access,
            () => StorageFactory.PeekAsync(options.Storage, metadata.StoreId, environment, cancellationToken),
            cancellationToken
        );
    }

    /// <summary>
    /// Creates the ownership check, which verifies that the storage belongs to this metadata database. Call this method before recording a
    /// new boot (a numbered server start).
    /// </summary>
    public async Task<StorageOwnership> CreateOwnershipAsync(
        StorageFactory storageFactory,
        CancellationToken cancellationToken
    )
    {
        var boots = await metadata.ListBootsAsync(StoreOpener.Node, cancellationToken);
        var isRemote = options.Storage.IsRemote;
        var pool = storageFactory as PoolStorageFactory;
        var storage = pool?.Name ?? LocateStorage();
        var previous = await CloneGuard.FindRecordedHomeAsync(metadata, cancellationToken);
        var database = StoreHome.AsRecorded(await IdentifyAsync(options.Metadata, cancellationToken), previous);
        var home = await StoreHome.FindAsync(metadata, database, previous, cancellationToken);
        var replicaOf = isRemote ? null : options.Cluster?.Self.Id;
        var settings = new OwnershipSettings(database, storage)
        {
            Home = home,
            IsNewHome = previous is not null && previous != home.Value,
            IsRemote = isRemote,
            IsReadOnly = IsReadOnly,
            ReplicaOf = replicaOf,
            HasOfflineDisks = () => pool?.Disks.Unusable.IsEmpty == false,
            Predecessor = IsClusterConversion
                ? await IdentifyAsync(options.Metadata with { Engine = MetadataEngine.Sqlite }, cancellationToken)
                : null,
            HasUnknownBoots = storageFactory.HighestBoot > boots.Select(row => row.Boot).DefaultIfEmpty().Max(),
        };
        Protection =
            pool is null || options.Cluster is not null
                ? null
                : await MetadataProtection.OpenAsync(
                    SnapshotConfiguration.Of(options, environment),
                    environment.Time,
                    metadata,
                    pool.Disks,
                    CreateSnapshotLogger,
                    cancellationToken
                );
        var ownership = new StorageOwnership(
            metadata,
            metadata.IsDurable ? storageFactory.OwnerFile : null,
            settings,
            environment.Time
        )
        {
            History = Protection,
        };
        storageFactory.OwnerFile?.GuardRetries(ownership.VerifyAsync);
        return ownership;
    }

    private string LocateStorage()
    {
        var storage = options.Storage;
        if (storage.Backend == StorageBackend.Local)
        {
            return CanonicalPath.Of(storage.LocalRoot);
        }

        return storage.Directory is null ? storage.Location : CanonicalPath.Of(storage.Location);
    }

    /// <summary>Returns the backends of primary storage that hold blobs, and throws if the configuration lacks one of them or a tier.</summary>
    private async Task<ImmutableArray<string>> RequireBackendsAsync(CancellationToken cancellationToken)
    {
        var storage = options.Storage;
        var backends = await metadata.ListBackendsAsync(cancellationToken);
        await RequireTiersAsync(backends.Select(StorageTier.NameIn).OfType<string>(), cancellationToken);
        backends = backends.RemoveAll(backend => StorageTier.NameIn(backend) is not null);
        var configured = storage.Backend.ToString().ToLowerInvariant();
        var usedBackends = backends.Select(backend =>
            backend == Placement.BackendName ? LocalObjectStorage.BackendName : backend
        );
        if (usedBackends.FirstOrDefault(backend => backend != configured) is { } other)
        {
            var described = storage.IsMemorySnapshot ? "memory with persistence: snapshot" : configured;
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"The metadata references objects in the storage backend {other}, but storage.backend is {described}. "
                    + (
                        storage is { Backend: StorageBackend.Memory } && other == "sqlite"
                            ? "If the store used storage.memory.persistence: snapshot, set that again. Otherwise, change"
                            : "Change"
                    )
                    + " storage.backend back, or use another metadata path to create a new store."
            );
        }

        if (!MustExist(backends) || Cluster is null || storage.IsRemote)
        {
            return backends;
        }

        if (await new DiskLocations(options).HasStoreAsync(cancellationToken))
        {
            return backends;
        }

        // A cluster node may start with empty disks only if a peer can refill them.
        if (!await Cluster.WaitForPeerStorageAsync(environment.Time, cancellationToken))
        {
            throw EmptyStorage();
        }

        return backends;
    }

    private bool MustExist(ImmutableArray<string> backends) =>
        !backends.IsEmpty && !AcceptsEmptyStorage && options.Storage.Backend != StorageBackend.Memory;

    private PoolStorageFactory.Request CreatePoolRequest(DiskAccess access) =>
        new(options, metadata, access, environment)
        {
            Cluster = Cluster,
            AcceptsEmptyStorage = AcceptsEmptyStorage,
            CreateLogger = CreateLogger,
        };

    private async Task<StorageFactory> OpenWithoutPoolAsync(
        ImmutableArray<string> backends,
        DiskAccess access,
        Func<ValueTask<StorageFactory>> acquire,
        CancellationToken cancellationToken
    )
    {
        var storage = options.Storage;
        var mustExist = MustExist(backends);
        RequireNoPool(usesPool: backends.Contains(Placement.BackendName), access);

        // Local storage is checked before it is opened, because opening would create files in the mount point of an unmounted disk.
        var mustExistLocally = mustExist && !storage.IsRemote;
        if (
            mustExistLocally
            && !StrictPath.Exists(
                storage.Backend == StorageBackend.Local
                    ? Path.Join(storage.LocalRoot, StorageRoot.IdentityFile)
                    : storage.SqlitePath
            )
        )
        {
            throw EmptyStorage();
        }

        var storageFactory = await acquire();
        try
        {
            await RequireSameStoreAsync(storageFactory, mustExist, cancellationToken);
        }
        catch
        {
            await storageFactory.DisposeAsync();
            throw;
        }

        if (mustExistLocally)
        {
            await DiskMatch.RequireRestoredAsync(storageFactory, metadata, cancellationToken);
        }

        return storageFactory;
    }

    private async Task RequireSameStoreAsync(
        StorageFactory storage,
        bool mustExist,
        CancellationToken cancellationToken
    )
    {
        if (storage.StoreId is not { } present)
        {
            if (mustExist)
            {
                throw EmptyStorage();
            }

            return;
        }

        if (metadata.IsDurable && present != metadata.StoreId)
        {
            throw new ForeignStoreException(storage.Name, present, metadata.StoreId);
        }

        await HalfRestoredDatabase.RejectAsync(
            metadata,
            options.Metadata.Location,
            static () => Task.FromResult(true),
            cancellationToken
        );
    }

    private async Task RequireTiersAsync(IEnumerable<string> used, CancellationToken cancellationToken)
    {
        foreach (var missing in used.Where(name => !options.Tiers.Any(tier => tier.Definition.Name == name)))
        {
            if (await new OwnershipLedger(metadata, environment.Time, missing).HasLeftAsync(cancellationToken))
            {
                continue;
            }

            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"The store keeps data in the tier {missing}, which is missing from storage.tiers. Add it again. "
                    + $"To remove a tier, first run 'bleepstore tier recall {missing}', and wait until its deleted data has been collected."
            );
        }
    }

    private void RequireNoPool(bool usesPool, DiskAccess access)
    {
        if (usesPool)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"The store keeps its objects on several disks, but no disk was found at {options.Storage.Location}. "
                    + "Check that the disks are mounted, and list their directories on the command line or in storage.disks."
            );
        }

        if (access == DiskAccess.Serve && options.Storage.Pool.Code is { Width: > 1 } code)
        {
            throw new CommandException(
                ExitCodes.Usage,
                $"storage.code {code} needs {code.Width} disks. List their directories on the command line or in storage.disks."
            );
        }
    }

    private CommandException EmptyStorage() =>
        new(
            ExitCodes.StoreUnavailable,
            $"The metadata references stored objects, but {options.Storage.Location} has no readable store.json. "
                + "Check that the disk is mounted and that the storage settings and permissions are correct. "
                + "If the storage is permanently lost, restore a backup, or run 'bleepstore storage claim --offline --force' to continue without the lost data."
        )
        {
            SuggestsDataIsLost = true,
        };

    /// <summary>Returns the identity that an owner file records for the database.</summary>
    public async Task<DatabaseIdentity> IdentifyAsync(MetadataOptions database, CancellationToken cancellationToken)
    {
        return new(await ReadInstanceAsync(), database.IsOnDisk ? CanonicalPath.Of(database.Location) : null);

        async Task<string?> ReadInstanceAsync()
        {
            if (database.Directory is { } directory)
            {
                if (options.Storage.IsRemote)
                {
                    return $"{GetInstanceId(directory)} {Path.GetFileName(database.Location)}";
                }

                return null;
            }

            return metadata is SharedMetadataStore shared ? await shared.ReadIdentityAsync(cancellationToken) : null;
        }
    }

    // The instance ID distinguishes a database from its copies. The ID is stored in a separate file next to the database, so a moved data
    // directory keeps its ID, but a copy of the database file alone gets a new one.
    private string GetInstanceId(string directory)
    {
        var path = Path.Join(directory, InstanceFile);
        var id = File.Exists(path) ? File.ReadAllText(path).Trim() : "";
        if (id.Length == 0 && !IsReadOnly)
        {
            id = RandomNumberGenerator.GetHexString(32, lowercase: true);
            DurableFile.Write(path, id + "\n");
        }

        return id;
    }
}
