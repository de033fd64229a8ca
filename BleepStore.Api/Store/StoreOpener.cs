using System.Diagnostics.CodeAnalysis;
using BleepStore.Api.Configuration;
using BleepStore.Api.RootKeys;
using BleepStore.Api.Startup;
using BleepStore.Api.Store.Conversion;
using BleepStore.Api.Store.Restore;
using BleepStore.Api.Store.Snapshots;
using BleepStore.Cluster;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Transfer.Migration;

namespace BleepStore.Api.Store;

/// <summary>
/// Opens a store: locks the metadata and storage, verifies that they belong together, records a boot (a numbered server start), and creates the
/// configured accounts and buckets. Every start performs crash recovery.
/// </summary>
internal static partial class StoreOpener
{
    /// <summary>
    /// The node number in every blob ID. It is the same on all servers. Blob IDs from different servers differ in their boot number
    /// instead.
    /// </summary>
    public const uint Node = 0;

    // Offline commands and read-only servers write no blobs, so they use this placeholder instead of recording a boot.
    private static readonly NodeBoot NoBoot = new(Node, uint.MaxValue);

    /// <summary>Opens the store for serving.</summary>
    /// <exception cref="StartException">The store cannot be opened.</exception>
    public static async Task<OpenedStore> OpenAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        MinioDataDirectory.Reject(options);
        try
        {
            return options.Server.IsReadOnly
                ? await OpenReadOnlyAsync(options, environment, cancellationToken)
                : await OpenPartsAsync(options, environment, cancellationToken);
        }
        catch (Exception e) when (IsExpected(e))
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"The store cannot be opened. {e.Message}", e);
        }
    }

    /// <summary>Opens a stopped store for an offline command, without recording a boot or creating accounts and buckets.</summary>
    /// <param name="mayRepair">True to allow writes; false to change nothing except the lock files.</param>
    /// <exception cref="StartException">The store cannot be opened.</exception>
    public static async Task<OfflineStore> OpenForCheckAsync(
        BleepStoreOptions options, bool mayRepair, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        RequireExisting(options);
        try
        {
            return await OpenPartsForCheckAsync(options, mayRepair, environment, cancellationToken);
        }
        catch (Exception e) when (IsExpected(e))
        {
            var advice = e is StoreLockedException or MetadataUnavailableException { InnerException: IOException }
                ? " To check a running server, use POST /admin/fsck or POST /admin/scrub on its admin port."
                : "";
            throw new StartException(ExitCodes.StoreUnavailable, $"The store cannot be opened. {e.Message}{advice}", e);
        }
    }

    /// <summary>Records that the configured storage belongs to the configured metadata database. The server must be stopped.</summary>
    /// <exception cref="StartException">The store cannot be opened or claimed.</exception>
    public static async Task<StorageOwnership> ClaimAsync(
        BleepStoreOptions options, bool acceptEmptyStorage, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        RequireStandalone(options, "--offline");
        RequireExisting(options, mayLackStorage: acceptEmptyStorage);
        try
        {
            await using var metadata = await MetadataStoreFactory.OpenAsync(options.Metadata, environment, isReadOnly: false, cancellationToken);
            await RequireCompleteAsync(metadata, options, cancellationToken);
            var pairing = new StoragePairing(options, metadata, environment) { AcceptsEmptyStorage = acceptEmptyStorage };
            await using var storageFactory = await pairing.OpenAsync(DiskAccess.Serve, cancellationToken);
            var ownership = await pairing.CreateOwnershipAsync(storageFactory, cancellationToken);
            if (storageFactory.StoreId is null)
            {
                await BeginBootAsync(metadata, storageFactory, metadata.StoreId, registerServer: false, environment.Time, cancellationToken);
            }

            return await ownership.ClaimAsync(cancellationToken) ? ownership : throw new IOException(ownership.Mismatch);
        }
        catch (Exception e) when (IsExpected(e))
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"Failed to claim the storage. {e.Message}", e);
        }
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The returned store owns these resources; the catch block disposes them on failure.")]
    private static async Task<OfflineStore> OpenPartsForCheckAsync(
        BleepStoreOptions options, bool mayRepair, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        var metadata = await MetadataStoreFactory.OpenAsync(options.Metadata, environment, isReadOnly: !mayRepair, cancellationToken);
        try
        {
            await RequireCompleteAsync(metadata, options, cancellationToken);
            var pairing = new StoragePairing(options, metadata, environment) { IsReadOnly = true };
            await using var storageFactory = await pairing.OpenAsync(mayRepair ? DiskAccess.Repair : DiskAccess.ReadOnly, cancellationToken);
            var ownership = await pairing.CreateOwnershipAsync(storageFactory, cancellationToken);
            await ownership.VerifyAsync(cancellationToken);
            return new OfflineStore(metadata, await storageFactory.OpenAsync(cancellationToken), NoBoot, ownership)
            {
                Disks = (storageFactory as PoolStorageFactory)?.Disks,
            };
        }
        catch
        {
            await metadata.DisposeAsync();
            throw;
        }
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The returned store owns these resources; the catch block disposes them on failure.")]
    private static async Task<OpenedStore> OpenReadOnlyAsync(BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        RequireStandalone(options, "server.read_only");
        RequireExisting(options);
        var store = await OpenPartsForCheckAsync(options, mayRepair: false, environment, cancellationToken);
        try
        {
            var rootKey = await OpenRootKeyAsync(options, environment, store.Metadata, cancellationToken);
            return new OpenedStore(store.Metadata, store.Storage, store.Metadata.StoreId, store.Boot, rootKey)
            {
                Ownership = store.Ownership,
                Disks = store.Disks,
            };
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The returned store owns these resources; the catch block disposes them on failure.")]
    private static async Task<OpenedStore> OpenPartsAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        RequireRestored(options.Metadata);
        MetadataRecovery.RequireMetadata(options);
        await using var conversion = options.Cluster is null
            ? null
            : await ClusterConversion.BeginAsync(options.Cluster, options.Metadata, options.Storage.IsRemote);
        var cluster = options.Cluster is null
            ? null
            : await JoinAsync(options.Cluster, hasExistingStore: conversion is not null, options, environment, cancellationToken);
        IMetadataStore? metadata = null;
        StorageFactory? storageFactory = null;
        IObjectStorage? storage = null;
        ILoggerFactory? loggers = null;
        try
        {
            metadata = await MetadataStoreFactory.OpenAsync(
                options.Metadata, environment, isReadOnly: false, cancellationToken, conversion?.StoreId, cluster,
                (level, message) => LogMigration(options, environment, level, message));
            if (conversion is not null)
            {
                await conversion.CopyRowsAsync(metadata, options, environment, cancellationToken);
            }

            await RequireCompleteAsync(metadata, options, cancellationToken);
            var pairing = new StoragePairing(options, metadata, environment)
            {
                Cluster = cluster,
                IsClusterConversion = conversion is not null,
                CreateLogger = () => (loggers = CreateLoggers(options, environment)).CreateLogger<PoolObjectStorage>(),
            };
            storageFactory = await pairing.OpenAsync(DiskAccess.Serve, cancellationToken);
            // In-memory metadata has no lasting identity, so it adopts the store ID recorded in the storage.
            var storeId = metadata.IsDurable ? metadata.StoreId : storageFactory.StoreId ?? metadata.StoreId;
            // The root key encrypts stored secrets. The key must be saved durably before its first use, and must never be regenerated
            // afterward.
            var rootKey = await OpenRootKeyAsync(options, environment, metadata, cancellationToken);
            await new AuthSettingsValidator(metadata, rootKey, options).ValidateAsync(cancellationToken);
            var ownership = await pairing.CreateOwnershipAsync(storageFactory, cancellationToken);
            await ownership.InitializeAsync(isNewStorage: storageFactory.StoreId is null, cancellationToken);
            var boot = await BeginBootAsync(metadata, storageFactory, storeId, registerServer: metadata.IsShared, environment.Time, cancellationToken);
            storage = await storageFactory.OpenAsync(cancellationToken);
            if (conversion is not null)
            {
                await conversion.FinishAsync();
            }

            await FinishRotationAsync(options, environment, metadata, rootKey, cancellationToken);
            await new StoreSeeding(metadata, rootKey, options, environment).SeedAsync(cancellationToken);
            await RenewOwnershipAsync(ownership, cancellationToken);
            return new OpenedStore(metadata, storage, storeId, boot, rootKey)
            {
                Cluster = cluster,
                Ownership = ownership,
                Disks = (storageFactory as PoolStorageFactory)?.Disks,
                Loggers = loggers,
            };
        }
        catch
        {
            await DisposeAsync(storageFactory, storage, metadata);
            loggers?.Dispose();
            if (cluster is not null)
            {
                await cluster.DisposeAsync();
            }

            throw;
        }
    }

    private static async Task FinishRotationAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, IMetadataStore metadata, RootKey rootKey, CancellationToken cancellationToken)
    {
        using var rotation = RootKeyRotation.Of(options, environment, metadata, rootKey);
        await rotation.FinishAsync(cancellationToken);
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The node owns the logger factory.")]
    private static async Task<ClusterNode> JoinAsync(
        ClusterSettings cluster, bool hasExistingStore, BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        if (options.Storage.Backend is StorageBackend.Memory or StorageBackend.Sqlite)
        {
            throw new StartException(ExitCodes.Usage, "In a cluster, storage.backend must be local, aws, azure or gcp.");
        }

        // The cluster node gets its own loggers, because it starts before the server's loggers exist and stops after they are disposed.
        var hasBlobs = await new DiskLocations(options).HasStoreAsync(cancellationToken);
        var loggers = CreateLoggers(options, environment);
        return await ClusterNode.StartAsync(
            cluster, hasBlobs, hasExistingStore, environment.Time, loggers, ProcessFatalErrors.Instance.Leave, cancellationToken);
    }

    private static ILoggerFactory CreateLoggers(BleepStoreOptions options, HostEnvironmentValues environment)
        => LoggerFactory.Create(environment.ConfigureLogging ?? (logging => ConsoleLogging.Configure(logging, options.Logging, isStarted: () => false)));

    private static void LogMigration(BleepStoreOptions options, HostEnvironmentValues environment, LogLevel level, string message)
    {
        using var loggers = CreateLoggers(options, environment);
        var logger = loggers.CreateLogger(typeof(StoreOpener));
        LogMigration(logger, level, message);
    }

    [LoggerMessage(EventId = 4880, Message = "{Reason}")]
    private static partial void LogMigration(ILogger logger, LogLevel level, string reason);

    private static async ValueTask DisposeAsync(StorageFactory? storageFactory, IObjectStorage? storage, IMetadataStore? metadata)
    {
        if (storageFactory is not null)
        {
            await storageFactory.DisposeAsync();
        }

        if (storage is not null)
        {
            await storage.DisposeAsync();
        }

        if (metadata is not null)
        {
            await metadata.DisposeAsync();
        }
    }

    // Fail startup after an interrupted restore. Otherwise, startup would create a new database, and that database would prevent the
    // restore from being run again.
    private static void RequireRestored(MetadataOptions options)
    {
        var usesSqliteFile = options.Engine == MetadataEngine.Sqlite || options.Etcd.Cluster is not null;
        if (usesSqliteFile && !File.Exists(options.SqlitePath) && File.Exists(options.SqlitePath + LocalRestoreTarget.UnfinishedSuffix))
        {
            throw new StartException(
                ExitCodes.StoreUnavailable, $"The restore to {Path.GetFullPath(options.SqlitePath)} is incomplete. Run 'bleepstore restore' again.");
        }
    }

    private static async Task RequireCompleteAsync(IMetadataStore metadata, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        await MarkedRestoreTarget.RequireRestoredAsync(metadata, options.Metadata.Location, cancellationToken);
        await ImportState.RequireCompleteAsync(metadata, cancellationToken);
    }

    private static void RequireStandalone(BleepStoreOptions options, string feature)
    {
        if (options.Cluster is not null)
        {
            throw new StartException(ExitCodes.Usage, $"{feature} is not supported on a cluster node.");
        }
    }

    // Check that the paths exist, because opening a missing path for writing would create an empty store.
    private static void RequireExisting(BleepStoreOptions options, bool mayLackStorage = false)
    {
        MinioDataDirectory.Reject(options);
        if (options.Metadata.Engine == MetadataEngine.Memory || options.Storage.Backend == StorageBackend.Memory)
        {
            throw new StartException(ExitCodes.Usage, "There is no store to open: an in-memory store exists only inside its server process.");
        }

        var hasOnePath = !options.Storage.IsRemote && !mayLackStorage && !new DiskLocations(options).NeedsPool;
        string?[] paths = [options.Metadata.IsOnDisk ? options.Metadata.Location : null, hasOnePath ? options.Storage.Location : null];
        if (Array.Find(paths, path => path is not null && !Path.Exists(path)) is { } missing)
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"There is no store: {missing} does not exist.");
        }
    }

    private static async Task RenewOwnershipAsync(StorageOwnership ownership, CancellationToken cancellationToken)
    {
        try
        {
            await ownership.RenewAsync(cancellationToken);
        }
        catch (Exception e) when (e is StorageFullException or MetadataFullException)
        {
            // The disk is too full to renew the token that ties the storage to this metadata.
            // The previous token stays valid, and the server must start so that clients can free space.
        }
    }

    private static async Task<RootKey> OpenRootKeyAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var fromEnvironment = environment.Variables.GetValueOrDefault(EncryptionOptions.RootKeyVariable);
        if (RootKeyFile.PathOf(options, environment, metadata) is null && string.IsNullOrEmpty(fromEnvironment))
        {
            return RootKey.Generate();
        }

        var wrapped = await metadata.ListCredentialsAsync(after: null, limit: 1, cancellationToken);
        // The root key is normally tested by decrypting a credential, but an imported store may have no credentials. In that case, test it
        // by decrypting the store keys, which are the keys that wrap SSE-S3 data keys.
        var storeKeys = wrapped.IsEmpty ? await metadata.ListStoreKeysAsync(cancellationToken) : [];
        var rootKey = RootKeyFile.Open(options, environment.Variables, mayCreate: wrapped.IsEmpty && storeKeys.IsEmpty && !options.Server.IsReadOnly);
        foreach (var credential in wrapped)
        {
            if (options.Cluster is not null && RootKey.IdOf(credential.WrappedSecret.Span) is var needed && !rootKey.Includes(needed))
            {
                throw new RootKeyException(
                    $"The cluster needs root key {needed}, but the root key in use is {rootKey.Id}. "
                    + "If you changed cluster.secret, set cluster.previous_secret to its old value.");
            }

            // Detect a wrong root key before it encrypts anything.
            _ = rootKey.Unwrap(credential.WrappedSecret.Span, StoreCredentialLookup.ContextOf(credential.AccessKey));
        }

        foreach (var key in storeKeys)
        {
            _ = rootKey.Unwrap(key.WrappedKey.Span, StoreKeys.ContextOf(key.Id));
        }

        return rootKey;
    }

    private static async Task<NodeBoot> BeginBootAsync(
        IMetadataStore metadata, StorageFactory storageFactory, string storeId, bool registerServer, TimeProvider time, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var command = new StartBoot
        {
            Time = now,
            Node = Node,
            RootHighestBoot = storageFactory.HighestBoot,
            Server = registerServer
                ? new ServerRecord { Boot = 0, Name = Environment.MachineName, ProcessId = Environment.ProcessId, StartedAt = now, Beat = 1 }
                : null,
        };
        var boot = NodeBoot.WithRandomBase(Node, await metadata.ExecuteAsync(command, cancellationToken));
        await boot.SaveAsync(metadata, now, cancellationToken);
        await storageFactory.ClaimAsync(storeId, boot.Boot, cancellationToken);
        return boot;
    }

    private static bool IsExpected(Exception e) => e
        is MetadataFormatException
        or RootKeyException
        or PoolChangeException
        or InvalidDataException
        or IOException
        or UnauthorizedAccessException;
}
