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
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Provisioning.Store;

/// <summary>The steps that open a store for writing. Holds the parts that are open so far, and closes them if a later step fails.</summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "The opened store takes over the parts, and a failed startup closes them."
)]
internal sealed class StoreStartup(
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    ClusterConversion? conversion
)
{
    private static readonly TimeSpan TierWait = TimeSpan.FromSeconds(3);

    private readonly StartupLog _log = new(options, environment);
    private DatabaseConversion? _unconfirmed;
    private ClusterNode? _cluster;
    private IMetadataStore? _metadata;
    private StorageFactory? _storageFactory;
    private IObjectStorage? _storage;
    private MetadataProtection? _protection;
    private ILoggerFactory? _poolLoggers;
    private bool _changesSharedRoot;

    private ILoggerFactory PoolLoggers => _poolLoggers ??= environment.CreateLoggers(options);

    public static async Task<OpenedStore> RunAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    ) =>
        await TryRunAsync(options, environment, mayReplay: true, cancellationToken)
        ?? (await TryRunAsync(options, environment, mayReplay: false, cancellationToken))!;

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
        catch (StorageUnavailableException e) when (!e.IsPermanent && store.Ownership.Turns.IsPending)
        {
            // The provider may limit the rate of writes. The ownership_renewal job tries again.
        }
    }

    /// <summary>Pauses all deletions if this node has left a <see cref="ClaimRequest"/>.</summary>
    public static async Task ApplyClaimRequestAsync(
        ClusterNode? cluster,
        StorageOwnership ownership,
        CancellationToken cancellationToken
    )
    {
        if (cluster?.Database?.ClaimRequest is { Exists: true } request)
        {
            await ownership.DisownAsync(cancellationToken);
            request.Delete();
        }
    }

    /// <summary>Returns null if the database was closed again to replay a commit that a crash left only in the metadata log.</summary>
    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The returned store owns these resources; the catch block closes them on failure."
    )]
    private static async Task<OpenedStore?> TryRunAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        bool mayReplay,
        CancellationToken cancellationToken
    )
    {
        StartupChecks.RequireUsableMetadata(options);
        NewStoreChecks.Require(options);
        await using var conversion = await BeginClusterConversionAsync(options);
        var startup = new StoreStartup(options, environment, conversion);
        try
        {
            return await startup.RunStepsAsync(mayReplay, cancellationToken);
        }
        catch
        {
            await startup.CloseAsync();
            throw;
        }
    }

    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The returned store owns these resources; the caller closes them on failure."
    )]
    private async Task<OpenedStore?> RunStepsAsync(bool mayReplay, CancellationToken cancellationToken)
    {
        // Open and verify each part.
        await PrepareDatabaseConversionAsync(cancellationToken);
        await JoinClusterAsync(cancellationToken);
        var metadata = await OpenMetadataAsync(cancellationToken);
        var singleServer = await StartupChecks.RequireAloneAsync(
            options,
            metadata,
            _log.ReportProgress,
            cancellationToken
        );
        var (pairing, storage) = await LockStorageAsync(metadata, cancellationToken);
        var rootKey = await VerifyKeysAsync(metadata, cancellationToken);
        var ownership = await VerifyOwnershipAsync(pairing, storage, cancellationToken);

        // Recover from a crash.
        var interrupted = StartMetadataLog(pairing, ownership);
        if (interrupted is { } tail && mayReplay)
        {
            await ReplayAsync(tail);
            await CloseAsync();
            return null;
        }

        // Become a running server, and bring the store up to date.
        var store = await BootAsync(metadata, storage, ownership, rootKey, singleServer, cancellationToken);
        await RequireFirstServerAsync(store, cancellationToken);
        await ProtectMetadataAsync(store, cancellationToken);
        await FinishClusterConversionAsync(store, cancellationToken);
        await FinishKeyRotationAsync(store, cancellationToken);
        await DetectCopyAsync(store, cancellationToken);
        store = await RecordKmsKeysAsync(store, cancellationToken);
        store = await SeedAsync(store, cancellationToken);
        await ConfigurationFileRecord.SaveAsync(metadata, options, environment.Time, cancellationToken);
        store.Protection?.RequireLog();
        await RenewOwnershipUnlessConvertingAsync(store, cancellationToken);
        await CheckTiersAsync(store.Tiers, TierWait, TimeProvider.System, cancellationToken);
        return store;
    }

    private static async Task<ClusterConversion?> BeginClusterConversionAsync(BleepStoreOptions options) =>
        options.Cluster is { UsesDatabase: false } cluster
            ? await ClusterConversion.BeginAsync(cluster, options.Metadata, options.Storage.IsRemote)
            : null;

    private async Task PrepareDatabaseConversionAsync(CancellationToken cancellationToken)
    {
        if (options.Metadata.HoldsCluster)
        {
            _unconfirmed = await DatabaseConversion.PrepareAsync(options, environment, cancellationToken);
        }
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The node owns the logger factory.")]
    private async Task JoinClusterAsync(CancellationToken cancellationToken)
    {
        if (options.Cluster is not { } settings)
        {
            return;
        }

        // The cluster node gets its own loggers, because it starts before the server's loggers exist and stops after they are disposed.
        var hasBlobs = await new DiskLocations(options).HasStoreAsync(cancellationToken);
        var loggers = environment.CreateLoggers(options);
        settings = settings with
        {
            Jobs = environment.Jobs,
            BeforeFoundingAlone = () => NewStoreChecks.RequireFirstStart(options.Cluster, environment.Variables),
        };
        _cluster = await ClusterNode.StartAsync(
            settings,
            hasBlobs,
            isConverting: conversion is not null,
            environment.Time,
            loggers,
            environment.Leave,
            cancellationToken
        );
    }

    private async Task<IMetadataStore> OpenMetadataAsync(CancellationToken cancellationToken)
    {
        _metadata = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            environment,
            isReadOnly: false,
            cancellationToken,
            conversion?.StoreId,
            _cluster,
            _log.Report,
            _log.ReportLowCapacity
        );
        _cluster?.Raft?.MarkBootstrapped();
        var oldServers = new OldServerCheck(_metadata, TimeProvider.System);
        await oldServers.RequireNoneAsync(options.Cluster?.Self.Id, _log.ReportProgress, cancellationToken);
        if (conversion is not null)
        {
            await conversion.CopyRowsAsync(_metadata, options, environment, cancellationToken);
        }

        MetadataRecovery.DeleteWorkspace(options.Metadata);
        await StoreOpener.RequireCompleteAsync(_metadata, options, cancellationToken);
        if (_cluster?.Database is { } database)
        {
            await new DiskLocations(options).RequireStoreAsync(_metadata.StoreId, cancellationToken);
            await database.JoinAsync(_metadata, cancellationToken);
        }

        return _metadata;
    }

    private async Task<(StoragePairing Pairing, StorageFactory Storage)> LockStorageAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    )
    {
        var pairing = new StoragePairing(options, metadata, environment)
        {
            Cluster = _cluster,
            IsClusterConversion = conversion is not null,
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

    private async Task<StorageOwnership> VerifyOwnershipAsync(
        StoragePairing pairing,
        StorageFactory storage,
        CancellationToken cancellationToken
    )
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
        var rootKey = await StoreOpener.OpenRootKeyAsync(options, environment, metadata, cancellationToken);
        var auth = new AuthSettingsValidator(metadata, rootKey, options);
        await auth.ValidateAsync(cancellationToken);
        await StoreRefusals.RequireNoneAsync(metadata, rootKey, options, cancellationToken);
        _changesSharedRoot = metadata.IsShared && await auth.ChangesRootAsync(cancellationToken);
        return rootKey;
    }

    /// <summary>Returns the commit that a crash left only in the log, if any.</summary>
    private LoggedCommit? StartMetadataLog(StoragePairing pairing, StorageOwnership ownership)
    {
        _protection = pairing.Protection;
        return ownership.Mismatch is null ? _protection?.Start(isUnchanged: true) : null;
    }

    // The record may be on a single disk, so it is logged again in the new term.
    private async Task ReplayAsync(LoggedCommit tail)
    {
        await _metadata!.DisposeAsync();
        var logger = PoolLoggers.CreateLogger<MetadataSnapshots>();
        using var locked = MetadataFiles.LockDirectory(options.Metadata.Directory!);
        var position = _protection!.Log!.BeginCommit(tail.Changes.Span);
        _protection.Log.EndCommit(isCommitted: true);
        try
        {
            options.Metadata.DatabaseFile.Replay([tail with { Position = position }]);
            StartupLog.LogReplayed(logger);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            StartupLog.LogNotReplayed(logger, e.Message);
        }
    }

    private async Task<OpenedStore> BootAsync(
        IMetadataStore metadata,
        StorageFactory storage,
        StorageOwnership ownership,
        RootKey rootKey,
        SingleServerCheck? singleServer,
        CancellationToken cancellationToken
    )
    {
        // In-memory metadata has no lasting identity, so it adopts the store ID recorded in the storage.
        var storeId = metadata.IsDurable ? metadata.StoreId : storage.StoreId ?? metadata.StoreId;
        var server = new ServerRecord
        {
            Boot = 0,
            Name = Environment.MachineName,
            Node = options.Cluster?.Self.Id,
            ProcessId = Environment.ProcessId,
            StartedAt = environment.Time.GetUtcNow(),
            Beat = 1,
            FeatureLevel = ServerFeatures.Current,
            Tiers = TierDefinition.Summarize(options.Tiers.Select(tier => tier.Definition)),
        };
        var boot = await StoreOpener.BeginBootAsync(
            metadata,
            storage,
            storeId,
            metadata.IsShared ? server : null,
            environment.Time,
            cancellationToken
        );
        _storage = TierLocation.AddTiers(
            await storage.OpenAsync(cancellationToken),
            options,
            metadata,
            ownership,
            environment
        );
        return new OpenedStore(metadata, _storage, storeId, boot, rootKey)
        {
            Cluster = _cluster,
            Disks = (storage as PoolStorageFactory)?.Disks,
            Protection = _protection,
            Loggers = _poolLoggers,
            Ownership = ownership,
            Conversion = _unconfirmed,
            SingleServer = singleServer,
        };
    }

    private static async Task RequireFirstServerAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        if (store.SingleServer is { } check)
        {
            await check.RequireFirstAsync(store.Boot.Boot, cancellationToken);
        }
    }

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

    private async Task FinishClusterConversionAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        if (conversion is not null)
        {
            await conversion.RecordMoveAsync(store, environment.Time.GetUtcNow(), cancellationToken);
            await conversion.RecordSupersededAsync(store, options, cancellationToken);
            await conversion.FinishAsync();
        }
    }

    private Task DetectCopyAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        var place = _cluster?.Raft is { } raft
            ? new RaftPlace(store.Metadata, raft, options.Cluster!, environment.Time)
            : null;
        return new CloneDetection(
            store.Metadata,
            store.Ownership,
            options.Metadata.HoldsCluster,
            place,
            environment.Time
        ).RunAsync(cancellationToken);
    }

    // Completes a root key rotation that a crash interrupted.
    private async Task FinishKeyRotationAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        // A rotation waits only for registered servers, so one may have advanced since this server read its keys.
        var keys = await ProtectedKeys.ReadAsync(store.Metadata, cancellationToken);
        var service = options.Encryption.RootKeyService;
        await keys.UpdateRootKeyAsync(store.RootKey, service, store.Metadata.StoreId, cancellationToken);
        if (keys.Root is null)
        {
            using var rotation = RootKeyRotation.Of(options, environment, store.Metadata, store.RootKey);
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

    private async Task<OpenedStore> RecordKmsKeysAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        var keys = new KmsKeyRing(options.Encryption.KmsKeys);
        var check = new KmsKeyCheck(store.Metadata, keys, store.RootKey, environment.Time);
        return store with { KmsKeyProblems = await check.RecordAsync(cancellationToken) };
    }

    private async Task<OpenedStore> SeedAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        var seeding = await StoreSeeding.CreateAsync(store, options, environment, cancellationToken);
        var isApplied = await seeding.SeedAsync(cancellationToken);
        if (isApplied && _changesSharedRoot)
        {
            _log.ReportRootChange();
        }

        return store with
        {
            DeferredSeeding = isApplied ? null : seeding,
        };
    }

    // A new token would make the Raft metadata outdated, and it is still needed for an undo.
    private static async Task RenewOwnershipUnlessConvertingAsync(
        OpenedStore store,
        CancellationToken cancellationToken
    )
    {
        if (store.Conversion is null)
        {
            await RenewOwnershipAsync(store, cancellationToken);
        }
    }

    /// <summary>Updates the state of each tier that responds in time.</summary>
    /// <param name="directoryWait">The wait for a local tier. Unlike a provider, it fails at once, so a longer wait does not slow down an outage.</param>
    public static async Task CheckTiersAsync(
        StorageTiers tiers,
        TimeSpan directoryWait,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        await Task.WhenAll(tiers.All.Select(CheckAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Task CheckAsync(StorageTier tier) =>
            tier.CheckAsync(cancellationToken)
                .WaitAsync(tier.Kind == "local" ? directoryWait : TierWait, time, cancellationToken);
    }

    private async ValueTask CloseAsync()
    {
        // The metadata commits until it is closed, and its log is on the disks.
        IAsyncDisposable?[] parts =
        [
            _protection is null ? null : _metadata,
            _protection,
            _storageFactory,
            _storage,
            _metadata,
            _unconfirmed,
        ];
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
