using System.Diagnostics.CodeAnalysis;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Configuration;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption.KeyServices;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Provisioning.Store;

/// <summary>The steps that open a store for writing. Holds the parts that are open so far, and closes them if a later step fails.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The opened store takes over the parts, and a failed startup closes them.")]
internal sealed partial class StoreStartup
{
    private static readonly TimeSpan TierWait = TimeSpan.FromSeconds(3);

    private readonly BleepStoreOptions _options;
    private readonly HostEnvironmentValues _environment;
    private readonly ClusterConversion? _conversion;
    private DatabaseConversion? _unconfirmed;
    private ClusterNode? _cluster;
    private IMetadataStore? _metadata;
    private StorageFactory? _storageFactory;
    private IObjectStorage? _storage;
    private MetadataProtection? _protection;
    private ILoggerFactory? _poolLoggers;

    private StoreStartup(BleepStoreOptions options, HostEnvironmentValues environment, ClusterConversion? conversion)
        => (_options, _environment, _conversion) = (options, environment, conversion);

    private ILoggerFactory PoolLoggers => _poolLoggers ??= _environment.CreateLoggers(_options);

    public static async Task<OpenedStore> RunAsync(BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
        => await TryRunAsync(options, environment, mayReplay: true, cancellationToken)
            ?? (await TryRunAsync(options, environment, mayReplay: false, cancellationToken))!;

    /// <summary>Returns null if the database was closed again to replay a commit that a crash left only in the metadata log.</summary>
    [SuppressMessage("Reliability", "CA2000", Justification = "The returned store owns these resources; the catch block closes them on failure.")]
    private static async Task<OpenedStore?> TryRunAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, bool mayReplay, CancellationToken cancellationToken)
    {
        RequireRestored(options.Metadata);
        MetadataRecovery.RequireMetadata(options);
        RaftFence.RequireNone(options.Metadata.Etcd.Cluster);
        await using var conversion = options.Cluster is not { UsesDatabase: false }
            ? null
            : await ClusterConversion.BeginAsync(options.Cluster, options.Metadata, options.Storage.IsRemote);
        var startup = new StoreStartup(options, environment, conversion);
        try
        {
            startup._unconfirmed = options.Metadata.HoldsCluster ? await DatabaseConversion.PrepareAsync(options, environment, cancellationToken) : null;
            await startup.JoinClusterAsync(cancellationToken);
            var metadata = await startup.OpenMetadataAsync(cancellationToken);
            var singleServer = await startup.RequireAloneAsync(metadata, cancellationToken);
            var (pairing, storage) = await startup.LockStorageAsync(metadata, cancellationToken);
            var rootKey = await startup.VerifyKeysAsync(metadata, cancellationToken);
            var ownership = await startup.VerifyOwnershipAsync(pairing, storage, cancellationToken);
            startup._protection = pairing.Protection;
            if (ownership.Mismatch is null && pairing.Protection?.Start(isUnchanged: true) is { } tail && mayReplay)
            {
                await startup.ReplayAsync(tail);
                await startup.CloseAsync();
                return null;
            }

            var store = await startup.BootAsync(metadata, storage, ownership, rootKey, cancellationToken);
            await (singleServer?.RequireFirstAsync(store.Boot.Boot, cancellationToken) ?? Task.CompletedTask);
            await ProtectMetadataAsync(store, cancellationToken);
            await startup.FinishPendingChangesAsync(store, cancellationToken);
            store = store with { Ownership = ownership, Conversion = startup._unconfirmed, SingleServer = singleServer };
            var seeding = await StoreSeeding.CreateAsync(store, options, environment, cancellationToken);
            store = await seeding.SeedAsync(cancellationToken) ? store : store with { DeferredSeeding = seeding };
            pairing.Protection?.RequireLog();

            // A new token would make the Raft metadata outdated, and it is still needed for an undo.
            if (store.Conversion is null)
            {
                await RenewOwnershipAsync(store, cancellationToken);
            }

            await CheckTiersAsync(store.Tiers, cancellationToken);
            return store with { IgnoresPublicAclsByDefault = await PublicAclDefault.IsIgnoreAsync(metadata, options, cancellationToken) };
        }
        catch
        {
            await startup.CloseAsync();
            throw;
        }
    }

    // Fail startup after an interrupted restore. Otherwise, startup would create a new database, and that database would prevent the
    // restore from being run again.
    private static void RequireRestored(MetadataOptions options)
    {
        var usesSqliteFile = options.Engine == MetadataEngine.Sqlite || options.Etcd.Cluster is not null;
        if (usesSqliteFile && !File.Exists(options.SqlitePath) && File.Exists(options.SqlitePath + LocalRestoreTarget.UnfinishedSuffix))
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable, $"The restore to {Path.GetFullPath(options.SqlitePath)} is incomplete. Run 'bleepstore restore' again.");
        }
    }

    /// <summary>Makes every other copy of the metadata outdated, if a disk is writable.</summary>
    public static async Task RenewOwnershipAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        try
        {
            if (store.Disks?.Disks.Any(disk => disk.Status.IsWritable) != false)
            {
                await store.Ownership.RenewAsync(cancellationToken);
            }
        }
        catch (Exception e) when (e is StorageFullException or MetadataFullException)
        {
            // The disk is too full to renew the token that ties the storage to this metadata.
            // The previous token stays valid, and the server must start so that clients can free space.
        }
    }

    /// <summary>Pauses all deletions if this node has left a <see cref="ClaimRequest"/>.</summary>
    public static async Task ApplyClaimRequestAsync(ClusterNode? cluster, StorageOwnership ownership, CancellationToken cancellationToken)
    {
        if (cluster?.Database?.ClaimRequest is { Exists: true } request)
        {
            await ownership.DisownAsync(cancellationToken);
            request.Delete();
        }
    }

    // A responsive tier is healthy from the first request on. A slow one does not hold up startup.
    private static async Task CheckTiersAsync(StorageTiers tiers, CancellationToken cancellationToken)
        => await Task.WhenAll(tiers.All.Select(tier => tier.CheckAsync(cancellationToken)))
            .WaitAsync(TierWait, TimeProvider.System, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // A log is useless without a snapshot that it continues, so take one before any change is acknowledged.
    private static async Task ProtectMetadataAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        store.Protection?.FindLayout = () => store.Pool!.Context.Layout;
        try
        {
            if (store.Protection is { Log.Tolerance.Disks: 0 } protection)
            {
                await protection.TakeSnapshotAsync(store.RootKey.Id, cancellationToken);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The server must start so that the pool can be repaired. It retries, reports the error, and rejects most changes until then.
        }

        // The inspection reserves space for the log.
        if (store.Protection is { Log: not null } logged)
        {
            await logged.InspectAsync(cancellationToken);
        }
    }

    [LoggerMessage(6002, LogLevel.Information, "Replayed a commit from the metadata log that the last shutdown had interrupted")]
    private static partial void LogReplayed(ILogger logger);

    [LoggerMessage(6003, LogLevel.Warning, "Failed to replay an unacknowledged commit from the metadata log; continuing without it: {Reason}")]
    private static partial void LogNotReplayed(ILogger logger, string reason);

    [LoggerMessage(EventId = 4880, Message = "{Reason}")]
    private static partial void LogMigration(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(6450, LogLevel.Warning, "{Warning}")]
    private static partial void LogLowCapacity(ILogger logger, string warning);

    [LoggerMessage(6452, LogLevel.Warning, "auth.access_key or auth.secret_key differs from the stored root credentials, and replaces them on all servers")]
    private static partial void LogRootChange(ILogger logger);

    [SuppressMessage("Reliability", "CA2000", Justification = "The node owns the logger factory.")]
    private async Task JoinClusterAsync(CancellationToken cancellationToken)
    {
        if (_options.Cluster is not { } settings)
        {
            return;
        }

        // The cluster node gets its own loggers, because it starts before the server's loggers exist and stops after they are disposed.
        var hasBlobs = await new DiskLocations(_options).HasStoreAsync(cancellationToken);
        var loggers = _environment.CreateLoggers(_options);
        settings = settings with { Jobs = _environment.Jobs };
        _cluster = await ClusterNode.StartAsync(
            settings, hasBlobs, isConverting: _conversion is not null, _environment.Time, loggers, _environment.Leave, cancellationToken);
    }

    private async Task<IMetadataStore> OpenMetadataAsync(CancellationToken cancellationToken)
    {
        _metadata = await MetadataStoreFactory.OpenAsync(
            _options.Metadata, _environment, isReadOnly: false, cancellationToken, _conversion?.StoreId, _cluster, ReportMigration, ReportLowCapacity);
        if (_conversion is not null)
        {
            await _conversion.CopyRowsAsync(_metadata, _options, _environment, cancellationToken);
        }

        MetadataRecovery.DeleteWorkspace(_options.Metadata);
        await StoreOpener.RequireCompleteAsync(_metadata, _options, cancellationToken);
        if (_cluster?.Database is { } database)
        {
            await new DiskLocations(_options).RequireStoreAsync(_metadata.StoreId, cancellationToken);
            await database.JoinAsync(_metadata, cancellationToken);
        }

        return _metadata;
    }

    private void ReportLowCapacity(string warning)
    {
        using var loggers = _environment.CreateLoggers(_options);
        var logger = loggers.CreateLogger(typeof(StoreOpener));
        LogLowCapacity(logger, warning);
    }

    private void ReportMigration(LogLevel level, string message)
    {
        using var loggers = _environment.CreateLoggers(_options);
        var logger = loggers.CreateLogger(typeof(StoreOpener));
        LogMigration(logger, level, message);
    }

    private async Task<SingleServerCheck?> RequireAloneAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        if (SingleServerCheck.For(_options, metadata) is not { } check)
        {
            return null;
        }

        var isUsed = _options.Storage.Backend == StorageBackend.Local
            ? await new DiskLocations(_options).HasStoreAsync(cancellationToken)
            : File.Exists(_options.Storage.SqlitePath);

        // On a network file system, the other server may use the same files. The storage's own lock then decides.
        if (isUsed && NetworkFileSystem.Find(_options) is not null)
        {
            return null;
        }

        await check.RequireAloneAsync(isUsed, message => ReportMigration(LogLevel.Information, message), cancellationToken);
        return check;
    }

    private async Task<(StoragePairing Pairing, StorageFactory Storage)> LockStorageAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var pairing = new StoragePairing(_options, metadata, _environment)
        {
            Cluster = _cluster,
            IsClusterConversion = _conversion is not null,
            CreateLogger = () => PoolLoggers.CreateLogger<PoolObjectStorage>(),
            CreateSnapshotLogger = () => PoolLoggers.CreateLogger<MetadataSnapshots>(),
        };
        _storageFactory = await pairing.OpenAsync(DiskAccess.Serve, cancellationToken);
        if (_cluster?.Raft is not null)
        {
            await DatabaseConversion.RequireRaftDisksAsync(_storageFactory, cancellationToken);
        }

        return (pairing, _storageFactory);
    }

    private async Task<StorageOwnership> VerifyOwnershipAsync(StoragePairing pairing, StorageFactory storage, CancellationToken cancellationToken)
    {
        var ownership = await pairing.CreateOwnershipAsync(storage, cancellationToken);
        await ownership.InitializeAsync(isNewStorage: storage.StoreId is null, cancellationToken);

        // An undo needs the owner file as the Raft cluster left it.
        if (_unconfirmed is null)
        {
            await ApplyClaimRequestAsync(_cluster, ownership, cancellationToken);
        }

        return ownership;
    }

    // The root key encrypts stored secrets. The key must be saved durably before its first use, and must never be regenerated afterward.
    private async Task<RootKey> VerifyKeysAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var rootKey = await StoreOpener.OpenRootKeyAsync(_options, _environment, metadata, cancellationToken);
        var auth = new AuthSettingsValidator(metadata, rootKey, _options);
        await auth.ValidateAsync(cancellationToken);
        if (metadata.IsShared && await auth.ChangesRootAsync(cancellationToken))
        {
            using var loggers = _environment.CreateLoggers(_options);
            var logger = loggers.CreateLogger<AuthSettingsValidator>();
            LogRootChange(logger);
        }

        return rootKey;
    }

    // The record may be on a single disk, so it is logged again in the new term.
    private async Task ReplayAsync(LoggedCommit tail)
    {
        await _metadata!.DisposeAsync();
        var logger = PoolLoggers.CreateLogger<MetadataSnapshots>();
        using var locked = MetadataFiles.LockDirectory(_options.Metadata.Directory!);
        var position = _protection!.Log!.BeginCommit(tail.Changes.Span);
        _protection.Log.EndCommit(isCommitted: true);
        try
        {
            _options.Metadata.DatabaseFile.Replay([tail with { Position = position }]);
            LogReplayed(logger);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            LogNotReplayed(logger, e.Message);
        }
    }

    private async Task<OpenedStore> BootAsync(
        IMetadataStore metadata, StorageFactory storage, StorageOwnership ownership, RootKey rootKey, CancellationToken cancellationToken)
    {
        // In-memory metadata has no lasting identity, so it adopts the store ID recorded in the storage.
        var storeId = metadata.IsDurable ? metadata.StoreId : storage.StoreId ?? metadata.StoreId;
        var server = new ServerRecord
        {
            Boot = 0,
            Name = Environment.MachineName,
            Node = _options.Cluster?.Self.Id,
            ProcessId = Environment.ProcessId,
            StartedAt = _environment.Time.GetUtcNow(),
            Beat = 1,
            FeatureLevel = ServerFeatures.Current,
            Tiers = TierDefinition.Summarize(_options.Tiers.Select(tier => tier.Definition)),
        };
        var boot = await StoreOpener.BeginBootAsync(metadata, storage, storeId, metadata.IsShared ? server : null, _environment.Time, cancellationToken);
        _storage = TierLocation.AddTiers(await storage.OpenAsync(cancellationToken), _options, metadata, ownership, _environment);
        return new OpenedStore(metadata, _storage, storeId, boot, rootKey)
        {
            Cluster = _cluster,
            Disks = (storage as PoolStorageFactory)?.Disks,
            Protection = _protection,
            Loggers = _poolLoggers,
        };
    }

    // Completes a conversion to a cluster, and a root key rotation that a crash interrupted.
    private async Task FinishPendingChangesAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        if (_conversion is not null)
        {
            await _conversion.FinishAsync();
        }

        // A rotation waits only for registered servers, so one may have advanced since this server read its keys.
        var (keys, service) = (await ProtectedKeys.ReadAsync(store.Metadata, cancellationToken), _options.Encryption.RootKeyService);
        await keys.UpdateRootKeyAsync(store.RootKey, service, store.Metadata.StoreId, cancellationToken);
        if (keys.Root is null)
        {
            using var rotation = RootKeyRotation.Of(_options, _environment, store.Metadata, store.RootKey);
            await rotation.FinishAsync(cancellationToken);
        }

        try
        {
            if (service is not null)
            {
                await keys.LoadNextRootAsync(store.RootKey, service, store.Metadata.StoreId, cancellationToken);
            }
        }
        catch (KeyServiceException)
        {
            // The next key has encrypted nothing. The rotation's job reports the failure, and a new rotation replaces the key.
        }
    }

    private async ValueTask CloseAsync()
    {
        // The metadata commits until it is closed, and its log is on the disks.
        IAsyncDisposable?[] parts = [_protection is null ? null : _metadata, _protection, _storageFactory, _storage, _metadata, _unconfirmed];
        foreach (var part in parts.OfType<IAsyncDisposable>())
        {
            await part.DisposeAsync();
        }

        _poolLoggers?.Dispose();
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }
}
