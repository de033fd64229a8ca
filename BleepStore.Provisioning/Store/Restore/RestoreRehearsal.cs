using System.Security.Cryptography;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Salvage;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Provisioning.Store.Restore;

/// <summary>
/// Restores a snapshot into a temporary store with one directory, reads every object, and removes that store. No server opens it, so
/// nothing that the snapshot or the configuration names is contacted, except a key service.
/// </summary>
/// <param name="host">The configuration, of which only the keys and the reserve of free space are used.</param>
/// <param name="rootKey">Null if the snapshot has no secrets. It is never written to the disk.</param>
internal sealed class RestoreRehearsal(
    BackupRepository repository,
    SnapshotSurvey survey,
    BleepStoreOptions host,
    RootKey? rootKey
)
{
    private readonly EncryptionSettings _encryption = host.Encryption.ToSettings();
    private readonly TimeProvider _time = TimeProvider.System;

    /// <summary>Reports damage to the run.</summary>
    /// <param name="directory">Receives the temporary folder.</param>
    /// <exception cref="IOException">Space or a key is missing, or the folder cannot be removed.</exception>
    public async Task RunAsync(string directory, CheckRun run, CancellationToken cancellationToken)
    {
        var folder = Path.Join(
            Path.GetFullPath(directory),
            $"bleepstore-test-{RandomNumberGenerator.GetHexString(16, lowercase: true)}"
        );
        _ = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(folder)
            : Directory.CreateDirectory(
                folder,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );
        try
        {
            await RestoreAndReadAsync(folder, run, cancellationToken);
        }
        finally
        {
            run.Begin("removing the folder");
            Directory.Delete(folder, recursive: true);
        }

        survey.Needs.ResolveAlias(rootKey);
        var missing = await survey.Needs.ListMissingAsync(_encryption.KmsKeys, survey.Keys, cancellationToken);
        if (missing.Count > 0 || run.LackedKey)
        {
            throw new BackupTargetException(string.Join(' ', missing.Prepend("Some objects could not be decrypted.")));
        }
    }

    private async Task RestoreAndReadAsync(string folder, CheckRun run, CancellationToken cancellationToken)
    {
        var manifest = survey.Manifest;
        var options = ConfigurationLoader.Load(
            new Dictionary<string, SourcedValue> { ["data"] = new(folder, "backup test") }
        );
        await using var store = await RestoreTarget.OpenAsync(
            options,
            new HostEnvironmentValues { Variables = new Dictionary<string, string>(), MetadataReserveBytes = 0 },
            manifest.StoreId,
            manifest.HighestBoot,
            new RestorePlan(survey, SalvageKey: null),
            cancellationToken
        );
        if (store.Storage.FreeBytes - (host.Storage.MinFree ?? 0) is { } free && free < manifest.StoredBytes)
        {
            throw new IOException(
                $"The test needs {ByteSizes.Describe(manifest.StoredBytes)}, but {Path.GetDirectoryName(folder)} has only "
                    + $"{ByteSizes.Describe(Math.Max(0, free))} free. Name another directory with --dir."
            );
        }

        await new StoreRestore(repository, store.Metadata, store.Storage, StorageTiers.None, _time).RunAsync(
            manifest,
            run,
            cancellationToken
        );

        // Reading would only report the same objects again.
        if (run.GetTotals().Damaged > 0)
        {
            return;
        }

        run.ResetCounts();
        var keys = new ObjectKeys(
            new StoreKeys(store.Metadata, rootKey ?? RootKey.Generate(), _time),
            new KmsKeyCache(store.Metadata, _encryption, _time),
            _encryption
        );
        var scrubber = new Scrubber(
            store.Metadata,
            new ObjectReader(store.Metadata, store.Storage, keys),
            new ReaderRegistry(),
            _time,
            pool: null
        );
        await scrubber.RunAsync(new ScrubSettings(WithChecksums: true), run, static _ => { }, cancellationToken);
    }
}
