using BleepStore.Cli.Checks;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Backups;

/// <summary>Restores an entire backup snapshot into the configured metadata and storage locations, which must be empty.</summary>
internal static class RestoreCommand
{
    private const int RowsToFindPool = 10_000;

    public static async Task<int> RunAsync(
        BackupArguments arguments,
        string? selector,
        IReadOnlyDictionary<string, string> environment,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        var options = ConfigurationLoader.Load(arguments.File, environment, arguments.Flags);
        await FileOwners.RequireForCommandAsync(options, signals.Stop);
        await using var target = BackupTargets.Open(arguments.Target, arguments.Access);
        var repository = new BackupRepository(target);
        var manifest = await repository.ReadManifestAsync(
            await repository.SelectSnapshotAsync(selector, signals.Stop),
            signals.Stop
        );
        if (await Timelines.FindWarningAsync(repository, selector, manifest, signals.Stop) is { } warning)
        {
            await errors.WriteLineAsync(warning);
        }

        await WarnOfMissingPoolAsync(repository, manifest, options, errors, signals.Stop);
        var newKey = await RequireRootKeyAsync(repository, manifest, options, environment, signals.Stop);
        var report = new CheckReport(output, errors, arguments.IsJson);
        report.ShowSnapshot(manifest.Name, target.Name);
        var host = new HostEnvironmentValues { Variables = environment };
        var isRestored = false;
        var exitCode = 0;
        await using (
            var opened = await RestoreTarget.OpenAsync(
                options,
                host,
                manifest.StoreId,
                manifest.HighestBoot,
                signals.Stop
            )
        )
        {
            exitCode = await BackupCommand.RunAsync(
                "restore",
                report,
                (run, token) => RestoreAsync(opened, run, token),
                signals.Stop
            );
        }

        if (isRestored)
        {
            await OfflineSnapshot.TakeAsync(options, host, errors, signals.Stop);
            await errors.WriteLineAsync(HoldNotice.ForCommand(CopyCause.Restored));
        }

        return exitCode;

        void Warn(string message) => errors.WriteLine($"bleepstore: warning: {LogText.EscapeControls(message)}");

        async Task RestoreAsync(RestoreTarget destination, CheckRun run, CancellationToken token)
        {
            await using (
                var tiers = await RestoreTiers.OpenAsync(
                    destination.Metadata,
                    manifest.TierBytes ?? [],
                    options,
                    host,
                    Warn,
                    token
                )
            )
            {
                RequireFreeSpace(manifest, destination, tiers.Tiers);

                // Only a tier without rows can get its first owner file.
                await Task.WhenAll(tiers.Tiers.All.Select(tier => tier.CheckHealthAsync(token).AsTask()));
                await RestoreCode.ApplyAsync(
                    destination.Storage,
                    await repository.ReadPropertiesAsync(manifest, token),
                    Warn,
                    token
                );
                var restore = new StoreRestore(
                    repository,
                    destination.Metadata,
                    destination.Storage,
                    tiers.Tiers,
                    arguments.Time
                )
                {
                    ConfiguredTiers = [.. options.Tiers.Select(tier => tier.Definition)],
                };
                await restore.RunAsync(manifest, run, token);
            }

            if (newKey is not null)
            {
                RootKeyFile.Restore(options.RootKeyPath, newKey);
            }

            await destination.FinishAsync();
            isRestored = true;
            await ShowClusterStepsAsync(options, hasNewKey: newKey is not null, errors);
        }
    }

    private static async Task ShowClusterStepsAsync(BleepStoreOptions options, bool hasNewKey, TextWriter errors)
    {
        if (hasNewKey && options.Cluster is { UsesDatabase: true })
        {
            await errors.WriteLineAsync(
                $"bleepstore: Copy {options.RootKeyPath} to every node, and set encryption.root_key_file to it on all of them."
            );
        }

        if (options.Cluster is not null)
        {
            await errors.WriteLineAsync(
                "bleepstore: List only this node in cluster.peers, and start the node. Then add the other nodes with 'bleepstore cluster add'."
            );
        }
    }

    // A restore is also the way to convert a pool to a single directory, so this cannot be an error. A server rejects the old disks.
    private static async Task WarnOfMissingPoolAsync(
        BackupRepository repository,
        SnapshotManifest manifest,
        BleepStoreOptions options,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        if (
            options.Storage.Backend == StorageBackend.Local
            && !new DiskLocations(options).NeedsPool
            && await repository
                .ReadRowsAsync(manifest.Metadata, cancellationToken)
                .Take(RowsToFindPool)
                .AnyAsync(IsInPool, cancellationToken)
        )
        {
            await errors.WriteLineAsync(
                "bleepstore: warning: The backup is from a store with several disks, but no disks are listed, "
                    + $"so it is restored to {options.Storage.Location}. To restore a pool, list its empty disks after TARGET or in storage.disks."
            );
        }

        static bool IsInPool(SnapshotRow row) => row.Segments.Any(segment => segment.Backend == Placement.BackendName);
    }

    /// <summary>
    /// Checks before the restore that the root key is available. The root key decrypts the secrets in the snapshot. Returns the key if it
    /// must be installed from the backup, and null otherwise.
    /// </summary>
    private static async Task<RootKey?> RequireRootKeyAsync(
        BackupRepository repository,
        SnapshotManifest manifest,
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    )
    {
        var keys = await BackupKeys.ReadAsync(repository, manifest, cancellationToken);
        if (keys.LocalRootKeyId is not { } needed)
        {
            await RequireKeyServiceAsync(keys, options, cancellationToken);
            return null;
        }

        var found = "no root key was found";
        if (
            !string.IsNullOrEmpty(RootKeyFile.FromEnvironment(options, environment)) || File.Exists(options.RootKeyPath)
        )
        {
            var key = RootKeyFile.Open(options, environment, mayCreate: false);

            // A cluster node can have two root keys: the key that the cluster uses, and a different key in the node's key file. The
            // snapshot may need either key. At its first startup, the node re-encrypts the secrets with the cluster's key.
            var fileKey =
                options.Cluster is { UsesDatabase: false } && File.Exists(options.RootKeyPath)
                    ? RootKeyFile.Open(options.RootKeyPath, fromEnvironment: null, mayCreate: false)
                    : null;
            if (key.Includes(needed) || fileKey?.Includes(needed) == true)
            {
                return null;
            }

            found = $"the configured key is {key.Id}";
            if (options.Cluster is null || File.Exists(options.RootKeyPath))
            {
                throw Missing();
            }
        }

        var holder = await repository
            .ReadManifestsAsync(cancellationToken)
            .Prepend(manifest)
            .FirstOrDefaultAsync(
                snapshot => snapshot.RootKeyId == needed && snapshot.RootKey is not null,
                cancellationToken
            );
        return holder?.RootKey is { } hex ? RootKey.Parse(hex, "the snapshot") : throw Missing();

        CommandException Missing() =>
            new(
                ExitCodes.StoreUnavailable,
                $"The snapshot needs the root key {needed}, but {found}. "
                    + $"Copy the key file to {options.RootKeyPath} or set {EncryptionOptions.RootKeyVariable}. "
                    + "To restore to another data directory, pass --data. "
                    + "Only backups made with --with-root-key include the key. "
                    + "If the backup is from a cluster that derived its key from cluster.secret, "
                    + "restore with a cluster configuration that has the original cluster.secret."
            );
    }

    private static async Task RequireKeyServiceAsync(
        BackupKeys keys,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (keys.Protected.Root is not null)
            {
                _ = await keys.Protected.OpenRootKeyAsync(
                    options.Encryption.RootKeyService,
                    keys.Manifest.StoreId,
                    cancellationToken
                );
            }
        }
        catch (KeyServiceException e)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"Failed to unwrap the snapshot's root key, so nothing was restored. {e.Message}",
                e
            );
        }
    }

    private static void RequireFreeSpace(SnapshotManifest manifest, RestoreTarget destination, StorageTiers tiers)
    {
        var needed = manifest.Bytes - tiers.All.Sum(tier => manifest.TierBytes![tier.Name]);
        if (destination.Storage.FreeBytes < needed)
        {
            throw new IOException(
                $"The snapshot needs {ByteSizes.Describe(needed)}, but the disk has only {ByteSizes.Describe(destination.Storage.FreeBytes ?? 0)} free."
            );
        }
    }
}
