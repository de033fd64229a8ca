using BleepStore.Cli.Checks;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Salvage;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>Which snapshot to restore, and which losses the operator accepts.</summary>
/// <param name="SavedKey">The key from <c>--root-key</c>, if any.</param>
internal sealed record RestoreChoices(string? Snapshot, bool AllowsPartial, bool AllowsLostKey, RootKey? SavedKey);

/// <summary>Restores an entire backup snapshot into the configured metadata and storage locations, which must be empty.</summary>
internal static class RestoreCommand
{
    private const string PartialNotice =
        "This restore is partial. You may still find the missing key or file, so the store leaves the original's snapshots and tiered data alone, "
        + "even after 'bleepstore storage claim --all'. Keep both, and back up to a new target. See docs/operate/restore.md#after-a-partial-restore.";

    public static async Task<int> RunAsync(
        BackupArguments arguments,
        RestoreChoices choices,
        IReadOnlyDictionary<string, string> environment,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        var options = ConfigurationLoader.Load(arguments.File, environment, arguments.Flags);
        await FileOwners.RequireForCommandAsync(options, signals.Stop);
        await SurvivingDisks.RejectAsync(options, signals.Stop);
        await using var target = (arguments with { Configured = options.Backup }).OpenTarget(errors);
        await using var hold = new ReaderHold(target, arguments.Time);
        await hold.AcquireAsync(signals.Stop);
        await using var spool = BackupTargets.IsS3(target.Name) ? new MetadataSpool(target) : null;
        var repository = new BackupRepository(spool ?? (IBackupTarget)target);
        var findings = new List<Finding>();
        var survey = await SurveyAsync(repository, choices, findings.Add, errors, signals.Stop);
        var manifest = survey.Manifest;
        options = ConfigurationBackup.WithKmsKeys(options, manifest);
        await WarnOfMissingPoolAsync(survey, options, errors);
        var key = await RestoreRootKey.FindAsync(
            repository,
            survey,
            choices.SavedKey,
            choices.AllowsLostKey,
            options,
            environment,
            signals.Stop
        );
        SnapshotSalvage? salvage = null;
        if (survey.Missing.Count > 0 || key is { IsReplacement: true })
        {
            key ??= RestoreRootKey.OpenOrGenerate(options, environment);
            salvage = CreateSalvage(survey, key, options, arguments.Time, Warn);
        }

        var report = new CheckReport(output, errors, arguments.IsJson);
        report.ShowSnapshot(manifest.Name, target.Name);
        var host = new HostEnvironmentValues { Variables = environment };
        string? notice = null;
        string[] filledTiers = [];
        var exitCode = 0;
        await using (
            var opened = await RestoreTarget.OpenAsync(
                options,
                host,
                manifest.StoreId,
                manifest.HighestBoot,
                new RestorePlan(survey, salvage is null ? null : key),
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

        if (notice is not null)
        {
            await OfflineSnapshot.TakeAsync(options, host, errors, signals.Stop);
            await RemindOfNewKeyAsync(key, RootKeyFile.DescribeSource(options, environment), errors);
            await EncryptedTargetCommands.ExtractAfterRestoreAsync(manifest, options, errors);
            await errors.WriteLineAsync(notice, CancellationToken.None);
            if (exitCode == ExitCodes.DamageFound)
            {
                await errors.WriteLineAsync(PartialNotice, CancellationToken.None);
            }
        }

        var lacksKey = notice is not null && await ReportMissingKeysAsync(survey, key, options, errors, signals.Stop);
        return lacksKey && exitCode == ExitCodes.Success ? ExitCodes.Failure : exitCode;

        void Warn(string message) => errors.WriteLine($"bleepstore: warning: {LogText.EscapeControls(message)}");

        async Task RestoreAsync(RestoreTarget destination, CheckRun run, CancellationToken token)
        {
            findings.ForEach(run.Report);
            var metadata = destination.Metadata;
            await using (
                var tiers = await RestoreTiers.OpenAsync(
                    metadata,
                    manifest.TierBytes ?? [],
                    destination.Journal?.Tiers,
                    options,
                    host,
                    Warn,
                    token
                )
            )
            {
                var kept = await PrepareAsync(survey, destination, tiers.Tiers, errors, Warn, token);
                var restore = new StoreRestore(repository, metadata, destination.Storage, tiers.Tiers, arguments.Time)
                {
                    ConfiguredTiers = [.. options.Tiers.Select(tier => tier.Definition)],
                    Salvage = salvage,
                    Journal = destination.Journal,
                    Kept = kept,
                };
                await restore.RunAsync(manifest, run, token);
                filledTiers = [.. tiers.Tiers.All.Select(tier => tier.Name)];
            }

            await (key?.InstallAsync(metadata, options, host, token) ?? Task.CompletedTask);
            var held = await RestoreEffects.ReviewAsync(metadata, options, filledTiers, arguments.Time, errors, token);
            await destination.FinishAsync();
            notice = held;
            await ShowClusterStepsAsync(options, hasNewKey: key is { IsNew: true }, errors);
        }
    }

    /// <summary>Readies the storage and the tiers, and returns the blobs that an interrupted run has restored.</summary>
    private static async Task<BlobIdSet> PrepareAsync(
        SnapshotSurvey survey,
        RestoreTarget destination,
        StorageTiers tiers,
        TextWriter errors,
        Action<string> warn,
        CancellationToken cancellationToken
    )
    {
        var journal = destination.Journal;
        if (journal?.Tiers is null)
        {
            RequireFreeSpace(survey.Manifest, destination, tiers, keptBytes: 0);
            await RestoreCode.ApplyAsync(destination.Storage, survey.Properties, warn, cancellationToken);
            journal?.RecordTiers(tiers.All.Select(tier => tier.Name));
        }

        // Only a tier without rows can get its first owner file.
        await Task.WhenAll(tiers.All.Select(tier => tier.CheckHealthAsync(cancellationToken).AsTask()));
        if (journal is not { HasAllRows: true })
        {
            return new BlobIdSet();
        }

        var leftovers = new RestoreLeftovers(journal);
        var keptBytes = await leftovers.SortAsync(destination.Storage, cancellationToken);
        RequireFreeSpace(survey.Manifest, destination, tiers, keptBytes);
        foreach (var tier in tiers.All)
        {
            keptBytes += await leftovers.SortAsync(tier, cancellationToken);
        }

        await errors.WriteLineAsync(
            $"bleepstore: Continuing the interrupted restore, which has stored {ByteSizes.Describe(keptBytes)}.",
            CancellationToken.None
        );
        return leftovers.Kept;
    }

    /// <summary>Selects the snapshot and reads all of its metadata, so that a refusal leaves the destination empty.</summary>
    public static async Task<SnapshotSurvey> SurveyAsync(
        BackupRepository repository,
        RestoreChoices choices,
        Action<Finding> report,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        var selector = choices.Snapshot;
        if (selector is null)
        {
            await TimelineClaims.RequireUndisputedAsync(repository, cancellationToken);
            await UnclaimedCopies.RequireCurrentAsync(repository, cancellationToken);
        }

        var manifests = new ManifestSalvage(repository, choices.AllowsPartial);
        var name = await manifests.FindRunAsync(selector, cancellationToken)
            ?? await repository.SelectSnapshotAsync(selector, cancellationToken);
        var manifest = await manifests.ReadAsync(name, report, cancellationToken);
        if (await Timelines.FindWarningAsync(repository, selector, manifest, cancellationToken) is { } warning)
        {
            await errors.WriteLineAsync(warning, CancellationToken.None);
        }

        if (await manifests.FindWarningAsync(selector, cancellationToken) is { } later)
        {
            await errors.WriteLineAsync(later, CancellationToken.None);
        }

        var survey = await SnapshotSurvey.RunAsync(repository, manifest, cancellationToken);
        return survey.Missing.Count == 0 || choices.AllowsPartial
            ? survey
            : throw new BackupCorruptException(survey.Missing.First().File);
    }

    private static SnapshotSalvage CreateSalvage(
        SnapshotSurvey survey,
        RestoreRootKey key,
        BleepStoreOptions options,
        TimeProvider time,
        Action<string> warn
    )
    {
        SalvageRequirements.Check(survey, options);
        var auth = options.Auth;
        if ((key.IsReplacement || survey.MayLackIdentities) && auth.SecretKey == CredentialOptions.DefaultSecretKey)
        {
            warn(
                "The root secret may be lost, and the well-known default would replace it. Set auth.secret_key before you start the server."
            );
        }

        var settings = new SalvageSettings(key.Key, auth.AccessKey, auth.SecretKey, options.Server.Region)
        {
            IsKeyless = key.IsReplacement,
            DeclaredKeys = [.. auth.Users.Where(user => user.HasKey).Select(user => user.AccessKey)],
            KmsKeys = new KmsKeyRing(options.Encryption.KmsKeys),
        };
        return new SnapshotSalvage(survey, settings, time.GetUtcNow());
    }

    private static async Task<bool> ReportMissingKeysAsync(
        SnapshotSurvey survey,
        RestoreRootKey? rootKey,
        BleepStoreOptions options,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        if (!survey.MayLackIdentities)
        {
            survey.Needs.ResolveAlias(rootKey?.Key);
        }

        var keys = new KmsKeyRing(ConfigurationBackup.WithKmsKeys(options, survey.Manifest).Encryption.KmsKeys);
        var missing = await survey.Needs.ListMissingAsync(keys, survey.Keys, cancellationToken);
        foreach (var problem in missing)
        {
            await errors.WriteLineAsync(
                $"bleepstore: {LogText.EscapeControls(problem)} They were restored, but are unreadable until the server has that key.",
                CancellationToken.None
            );
        }

        return missing.Count > 0;
    }

    private static async Task RemindOfNewKeyAsync(RestoreRootKey? key, string source, TextWriter errors)
    {
        if (key is { IsReplacement: true })
        {
            await errors.WriteLineAsync(
                $"The restored store has the new root key {key.Key.Id}, from {source}. "
                    + "Save a copy on another host now, because a restore of its future backups needs that key."
            );
        }

        if (key is { IsSuccessor: true })
        {
            await errors.WriteLineAsync(
                $"The snapshot's secrets were re-encrypted with the configured root key {key.Key.Id}, from {source}."
            );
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
        SnapshotSurvey survey,
        BleepStoreOptions options,
        TextWriter errors
    )
    {
        if (
            options.Storage.Backend == StorageBackend.Local
            && !new DiskLocations(options).NeedsPool
            && survey.HasPoolData
        )
        {
            await errors.WriteLineAsync(
                "bleepstore: warning: The backup is from a store with several disks, but no disks are listed, "
                    + $"so it is restored to {options.Storage.Location}. To restore a pool, list its empty disks after TARGET or in storage.disks."
            );
        }
    }

    private static void RequireFreeSpace(
        SnapshotManifest manifest,
        RestoreTarget destination,
        StorageTiers tiers,
        long keptBytes
    )
    {
        var needed = manifest.StoredBytes - keptBytes - tiers.All.Sum(tier => manifest.TierBytes![tier.Name]);
        if (destination.Storage.FreeBytes < needed)
        {
            throw new IOException(
                $"The snapshot needs {ByteSizes.Describe(needed)}, but the disk has only {ByteSizes.Describe(destination.Storage.FreeBytes ?? 0)} free."
            );
        }
    }
}
