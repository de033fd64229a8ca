using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using BleepStore.Cluster;
using BleepStore.Cluster.Peers;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Transfer.MetadataExportImport;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Opens a store: locks the metadata and storage, verifies that they belong together, records a boot (a numbered server start), and creates the
/// configured accounts and buckets. Every start performs crash recovery.
/// </summary>
internal static class StoreOpener
{
    /// <summary>
    /// The node number in every blob ID. It is the same on all servers. Blob IDs from different servers differ in their boot number
    /// instead.
    /// </summary>
    public const uint Node = 0;

    // Offline commands and read-only servers write no blobs, so they use this placeholder instead of recording a boot.
    private static readonly NodeBoot NoBoot = new(Node, uint.MaxValue);

    /// <summary>Opens the store for serving.</summary>
    /// <exception cref="CommandException">The store cannot be opened.</exception>
    [SuppressMessage("Reliability", "CA2000", Justification = "The caller owns the returned store.")]
    public static async Task<OpenedStore> OpenAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        StoreRequirements.Check(options);
        MinioDataDirectory.Reject(options);
        await FileOwners.RequireForServerAsync(options, cancellationToken);
        try
        {
            return options.Server.IsReadOnly
                ? await OpenReadOnlyAsync(options, environment, cancellationToken)
                : await StoreStartup.RunAsync(options, environment, cancellationToken);
        }
        catch (PeerPortException e)
        {
            throw new CommandException(ExitCodes.AddressUnavailable, e.Message, e);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IStoreFailure { SuggestsDataIsLost: true })
        {
            // A disk that this user cannot read looks lost, and the remedy for lost disks gives up their data.
            throw await FileOwners.FindDeniedAsync(options, cancellationToken)
                ?? e as CommandException
                ?? new CommandException(ExitCodes.StoreUnavailable, $"The store cannot be opened. {e.Message}", e);
        }
        catch (Exception e) when (IsExpected(e))
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"The store cannot be opened. {e.Message}", e);
        }
    }

    /// <summary>Opens a stopped store for an offline command, without recording a boot or creating accounts and buckets.</summary>
    /// <param name="mayRepair">True to allow writes; false to change nothing except the lock files.</param>
    /// <exception cref="CommandException">The store cannot be opened.</exception>
    public static async Task<OfflineStore> OpenForCheckAsync(
        BleepStoreOptions options,
        bool mayRepair,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (mayRepair)
        {
            await FileOwners.RequireForCommandAsync(options, cancellationToken);
        }
        else if (await FileOwners.FindDeniedAsync(options, cancellationToken) is { } denied)
        {
            throw denied;
        }

        RequireExisting(options);
        try
        {
            return await OpenPartsForCheckAsync(options, mayRepair, environment, cancellationToken);
        }
        catch (Exception e) when (IsExpected(e))
        {
            var advice = e is StoreLockedException or MetadataUnavailableException { InnerException: IOException }
                ? " To check a running server, run 'bleepstore check' without --repair."
                : "";
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"The store cannot be opened. {e.Message}{advice}",
                e
            );
        }
    }

    /// <summary>
    /// Records that the configured storage belongs to the configured metadata database. The server must be stopped. Returns the names of
    /// the sets of <see cref="KeptMetadata"/> as well.
    /// </summary>
    /// <param name="keepsHistory">See <see cref="MetadataProtection.KeepsHistory"/>.</param>
    /// <exception cref="CommandException">The store cannot be opened or claimed.</exception>
    public static async Task<(StorageOwnership Ownership, string[] Kept)> ClaimAsync(
        BleepStoreOptions options,
        bool acceptEmptyStorage,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken,
        bool? keepsHistory = null
    )
    {
        RequireStandalone(options, "--offline");
        await FileOwners.RequireForCommandAsync(options, cancellationToken);
        RequireExisting(options, mayLackStorage: acceptEmptyStorage);
        try
        {
            await using var metadata = await MetadataStoreFactory.OpenAsync(
                options.Metadata,
                environment,
                isReadOnly: false,
                cancellationToken
            );
            await RequireCompleteAsync(metadata, options, cancellationToken);
            var pairing = new StoragePairing(options, metadata, environment)
            {
                AcceptsEmptyStorage = acceptEmptyStorage,
            };
            await using var storageFactory = await pairing.OpenAsync(DiskAccess.Serve, cancellationToken);
            var ownership = await pairing.CreateOwnershipAsync(storageFactory, cancellationToken);
            if (storageFactory.StoreId is null)
            {
                await BeginBootAsync(
                    metadata,
                    storageFactory,
                    metadata.StoreId,
                    server: null,
                    environment.Time,
                    cancellationToken
                );
            }

            pairing.Protection?.KeepsHistory = keepsHistory;
            if (keepsHistory == true && await ownership.VerifyAsync(cancellationToken))
            {
                await (pairing.Protection?.KeepAsync(cancellationToken) ?? ValueTask.CompletedTask);
            }

            return await ownership.ClaimAsync(cancellationToken)
                ? (
                    ownership,
                    pairing.Protection is { } protection ? (await protection.InspectAsync(cancellationToken)).Kept : []
                )
                : throw new IOException(ownership.Mismatch);
        }
        catch (Exception e) when (IsExpected(e))
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"Failed to claim the storage. {e.Message}", e);
        }
    }

    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The returned store owns these resources; the catch block disposes them on failure."
    )]
    private static async Task<OfflineStore> OpenPartsForCheckAsync(
        BleepStoreOptions options,
        bool mayRepair,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var metadata = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            environment,
            isReadOnly: !mayRepair,
            cancellationToken
        );
        try
        {
            await RequireCompleteAsync(metadata, options, cancellationToken);
            var pairing = new StoragePairing(options, metadata, environment) { IsReadOnly = true };
            await using var storageFactory = await pairing.OpenAsync(
                mayRepair ? DiskAccess.Repair : DiskAccess.ReadOnly,
                cancellationToken
            );
            var ownership = await pairing.CreateOwnershipAsync(storageFactory, cancellationToken);
            await ownership.VerifyAsync(cancellationToken);
            var storage = TierLocation.AddTiers(
                await storageFactory.OpenAsync(cancellationToken),
                options,
                metadata,
                ownership,
                environment
            );
            return new OfflineStore(metadata, storage, NoBoot, ownership)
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

    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The returned store owns these resources; the catch block disposes them on failure."
    )]
    private static async Task<OpenedStore> OpenReadOnlyAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        RequireExisting(options);
        var store = await OpenPartsForCheckAsync(options, mayRepair: false, environment, cancellationToken);
        try
        {
            var rootKey = await OpenRootKeyAsync(options, environment, store.Metadata, cancellationToken);
            await StoreRefusals.RequireNoneAsync(store.Metadata, rootKey, options, cancellationToken);
            var configured = new KmsKeyRing(options.Encryption.KmsKeys);
            var kmsKeys = new KmsKeyCheck(store.Metadata, configured, rootKey, environment.Time);
            return new OpenedStore(store.Metadata, store.Storage, store.Metadata.StoreId, store.Boot, rootKey)
            {
                KmsKeyProblems = await kmsKeys.InspectAsync(cancellationToken),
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

    public static async Task RequireCompleteAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        await MarkedRestoreTarget.RequireRestoredAsync(metadata, options.Metadata.Location, cancellationToken);
        await ImportState.RequireCompleteAsync(metadata, cancellationToken);

        // Check local disks before a node joins its cluster or initializes a directory. StoragePairing checks the other backends.
        if (options.Storage.Backend == StorageBackend.Local)
        {
            await HalfRestoredDatabase.RejectAsync(
                metadata,
                options.Metadata.Location,
                () => new DiskLocations(options).HasStoreAsync(metadata.StoreId, cancellationToken),
                cancellationToken
            );
        }
    }

    private static void RequireStandalone(BleepStoreOptions options, string feature)
    {
        if (options.Cluster is not null)
        {
            throw new CommandException(ExitCodes.Usage, $"{feature} is not supported on a cluster node.");
        }
    }

    // Check that the paths exist, because opening a missing path for writing would create an empty store.
    private static void RequireExisting(BleepStoreOptions options, bool mayLackStorage = false)
    {
        MinioDataDirectory.Reject(options);
        if (options.Metadata.Engine == MetadataEngine.Memory || options.Storage.Backend == StorageBackend.Memory)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "There is no store to open: an in-memory store exists only inside its server process."
            );
        }

        var hasOnePath = !options.Storage.IsRemote && !mayLackStorage && !new DiskLocations(options).NeedsPool;
        string?[] paths =
        [
            options.Metadata.IsOnDisk ? options.Metadata.Location : null,
            hasOnePath ? options.Storage.Location : null,
        ];
        if (Array.Find(paths, path => path is not null && StartupChecks.IsMissing(path)) is { } missing)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"There is no store: {missing} does not exist. Pass the server's data directory or its --config file."
            );
        }
    }

    public static async Task<RootKey> OpenRootKeyAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        IMetadataStore metadata,
        CancellationToken cancellationToken
    )
    {
        // Read the secrets before the keys, so that the keys cover them even while another server converts or creates the store.
        var wrapped = await metadata.ListCredentialsAsync(after: null, limit: 1, cancellationToken);
        var rows = await metadata.ListStoreKeysAsync(cancellationToken);

        // The root key is normally tested by decrypting a credential, but an imported store may have no credentials. In that case, test it
        // by decrypting the store keys, which are the keys that wrap SSE-S3 data keys.
        var storeKeys = wrapped.IsEmpty ? rows.Where(StoreKeys.IsStoreKey).ToList() : [];
        var isNew = wrapped.IsEmpty && storeKeys.Count == 0 && !options.Server.IsReadOnly;
        var keys = ProtectedKeys.Of(rows);
        var service = options.Encryption.RootKeyService;
        if (isNew && keys.Root is null && service is not null)
        {
            var material = RandomNumberGenerator.GetBytes(RootKey.SizeBytes);
            var root = await service.WrapAsync(
                material,
                metadata.StoreId,
                ProtectedKeys.RootPurpose,
                cancellationToken
            );
            keys = await ProtectedKeys.UpdateAsync(
                metadata,
                environment.Time,
                stored => stored.Root is null ? stored with { Root = root } : stored,
                cancellationToken
            );
        }

        if (keys.Root is not null)
        {
            return await keys.OpenRootKeyAsync(service, metadata.StoreId, cancellationToken);
        }

        var fromEnvironment = environment.Variables.GetValueOrDefault(EncryptionOptions.RootKeyVariable);
        if (RootKeyFile.PathOf(options, environment, metadata) is null && string.IsNullOrEmpty(fromEnvironment))
        {
            return RootKey.Generate();
        }

        var rootKey = RootKeyFile.Open(options, environment.Variables, mayCreate: isNew);
        foreach (var credential in wrapped)
        {
            if (
                options.Cluster is not null
                && RootKey.IdOf(credential.WrappedSecret.Span) is var needed
                && !rootKey.Includes(needed)
            )
            {
                var isDerived = fromEnvironment == ClusterNode.DeriveRootKey(options.Cluster.Secret);
                if (isDerived && !options.Server.IsReadOnly && ReadKeyFile(options)?.Includes(needed) == true)
                {
                    ClusterKeyFile.Mark(options);
                }

                var remedy = isDerived
                    ? "If you changed cluster.secret, set cluster.previous_secret to its old value."
                    : $"This node takes its key from {(string.IsNullOrEmpty(fromEnvironment) ? options.RootKeyPath : EncryptionOptions.RootKeyVariable)}. "
                        + "All nodes must use the same key.";
                throw new RootKeyException(
                    $"The cluster needs root key {needed}, but the root key in use is {rootKey.Id}. {remedy}"
                );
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

    /// <summary>Allocates a boot number, and records it in the metadata and the storage.</summary>
    /// <param name="server">The first heartbeat, or null if the process does not serve a shared store.</param>
    public static async Task<NodeBoot> BeginBootAsync(
        IMetadataStore metadata,
        StorageFactory storageFactory,
        string storeId,
        ServerRecord? server,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        var now = time.GetUtcNow();
        var command = new StartBoot
        {
            Time = now,
            Node = Node,
            RootHighestBoot = storageFactory.HighestBoot,
            Server = server,
        };
        var boot = NodeBoot.WithRandomBase(Node, await metadata.ExecuteAsync(command, cancellationToken)) with
        {
            ClusterNode = server?.Node,
            StartedAt = server?.StartedAt,
        };
        await boot.SaveAsync(metadata, now, cancellationToken);
        await storageFactory.ClaimAsync(storeId, boot.Boot, cancellationToken);
        return boot;
    }

    private static RootKey? ReadKeyFile(BleepStoreOptions options) =>
        File.Exists(options.RootKeyPath)
            ? RootKeyFile.Open(options.RootKeyPath, fromEnvironment: null, mayCreate: false)
            : null;

    private static bool IsExpected(Exception e) =>
        e
            is MetadataFormatException
                or RootKeyException
                or PoolChangeException
                or InvalidDataException
                or IOException
                or UnauthorizedAccessException;
}
