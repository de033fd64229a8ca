using System.Globalization;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Provisioning.Store.Restore;

/// <summary>Puts the result of a <see cref="SnapshotReplay"/> and its root key where the configuration of a stopped server expects them.</summary>
/// <param name="warn">Receives the reason why a disk or a snapshot was skipped.</param>
internal sealed class MetadataRecovery(
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    Action<string> warn
)
{
    private readonly string _database = options.Metadata.DatabaseFile.Path;
    private readonly string _workspace = WorkspaceOf(options.Metadata);

    private string RestoredFile => Path.Join(_workspace, options.Metadata.DatabaseFile.SnapshotName);

    /// <summary>True to restore even if acknowledged changes may be missing.</summary>
    public bool IsForced { get; init; }

    /// <summary>The name of a set of <see cref="KeptMetadata"/> to restore, or null.</summary>
    public string? Kept { get; init; }

    /// <summary>Prevents a server from starting with new, empty metadata when its disks already hold the object data of a store.</summary>
    /// <exception cref="CommandException">The metadata is missing.</exception>
    public static void RequireMetadata(BleepStoreOptions options)
    {
        var lacksLocalMetadata =
            options is { Cluster: null, Metadata.IsOnDisk: true } && !HasMetadata(options.Metadata);
        if (lacksLocalMetadata && Array.Find(DisksOf(options), StorageRoot.IsThere) is { } disk)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"{disk} belongs to an existing store, but the metadata {options.Metadata.DatabaseFile.Path} is missing. "
                    + "Check that the metadata disk is mounted and that the 'data' setting is correct. "
                    + "If the metadata is lost, run 'bleepstore disk restore-metadata' with the same configuration and disks as the server."
            );
        }
    }

    /// <summary>Deletes the copy of the database and the root key that an interrupted restore has left. The metadata must be locked.</summary>
    public static void DeleteWorkspace(MetadataOptions metadata)
    {
        if (metadata.IsOnDisk && Directory.Exists(WorkspaceOf(metadata)))
        {
            Directory.Delete(WorkspaceOf(metadata), recursive: true);
        }
    }

    /// <summary>Restores the newest intact snapshot, and replays the log.</summary>
    /// <exception cref="CommandException">Metadata exists, a server is running, there is no intact snapshot, or changes may be missing.</exception>
    public async Task<RecoveredMetadata> RunAsync(CancellationToken cancellationToken)
    {
        using var disks = new RecoveryDisks(Kept, warn);
        try
        {
            var listed = DisksOf(options) is [_, ..] paths
                ? paths
                : throw new ConfigurationException(
                    "No disks are listed. Pass the server's configuration, or its disks as arguments."
                );
            RequireNoMetadata();
            disks.Add(listed);

            // A disk that was added while the server was running may be missing from the configuration, so also search the disks that the
            // newest snapshot lists.
            disks.Add(
                disks
                    .Snapshots.Take(1)
                    .SelectMany(newest => disks.Locate(newest.Info.Disks))
                    .Select(disk => disk.Path)
                    .Except(listed, StringComparer.Ordinal)
                    .ToList()
            );
            if (disks.KeptNames.Where(name => name != Kept).ToList() is [_, ..] others)
            {
                warn(KeptMetadata.Describe(others));
            }

            if (disks.Snapshots.Count == 0)
            {
                throw new CommandException(
                    ExitCodes.StoreUnavailable,
                    $"The disks hold no {(Kept is null ? "" : "such ")}metadata snapshot. Check that all disks are mounted and listed in "
                        + "storage.disks or the arguments, including those added with 'bleepstore disk add'. Otherwise, restore a backup."
                );
            }

            using var metadataLock = MetadataFiles.LockDirectory(options.Metadata.Directory!);
            RequireNoMetadata();
            foreach (var (info, directory) in disks.Snapshots)
            {
                if (await TryRestoreAsync(disks, info, directory, cancellationToken) is { } restored)
                {
                    return restored;
                }
            }

            throw new CommandException(
                ExitCodes.DamageFound,
                "None of the metadata snapshots could be restored. Attach any missing disks and try again, or restore a backup."
            );
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or InvalidDataException or RootKeyException)
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"Failed to restore the metadata. {e.Message}", e);
        }
    }

    private static string WorkspaceOf(MetadataOptions metadata) => Path.Join(metadata.Directory, "snapshot.restoring");

    private static string[] DisksOf(BleepStoreOptions options) =>
        new DiskLocations(options) is { NeedsPool: true } locations
            ? [.. options.Storage.Disks.IsEmpty ? locations.All : options.Storage.Disks]
            : [];

    private static bool HasMetadata(MetadataOptions metadata) =>
        metadata.DatabaseFile.Path is var path
        && (
            (StrictPath.Exists(path) && new FileInfo(path) is { Exists: true, Length: > 0 })
            || SqliteDatabase.HasWal(path)
        );

    private static bool IsSameKey(string existing, string saved) =>
        File.Exists(saved)
        && File.ReadAllText(existing).Trim().Equals(File.ReadAllText(saved).Trim(), StringComparison.OrdinalIgnoreCase);

    private void RequireNoMetadata()
    {
        if (HasMetadata(options.Metadata))
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"Metadata already exists at {_database}. "
                    + "If it is corrupt or outdated, stop the server and move the database and its -wal file to another directory. Then run this command again."
            );
        }
    }

    private async Task<RecoveredMetadata?> TryRestoreAsync(
        RecoveryDisks disks,
        SnapshotInfo info,
        string directory,
        CancellationToken cancellationToken
    )
    {
        if (!info.Files.ContainsKey(Path.GetFileName(RestoredFile)))
        {
            throw new CommandException(
                ExitCodes.Usage,
                $"The snapshot {directory} is from another metadata engine. Use the same metadata.engine as the server."
            );
        }

        DeleteWorkspace(options.Metadata);
        Directory.CreateDirectory(_workspace);
        try
        {
            var replay = new SnapshotReplay(
                disks,
                options.Metadata.DatabaseFile with
                {
                    Path = RestoredFile,
                },
                OpenRestoredAsync,
                StoreOpener.Node,
                environment.Time,
                warn
            );
            var prepared = await replay.TryPrepareAsync(info, directory, cancellationToken);
            if (prepared is ({ Doubts.Count: > 0 }, { } replayed) && disks.AddJoined(replayed))
            {
                prepared = await replay.TryPrepareAsync(info, directory, cancellationToken);
            }

            if (prepared is not var (result, map))
            {
                return null;
            }

            if (result.Doubts.Count > 0 && !IsForced)
            {
                throw new CommandException(
                    ExitCodes.DamageFound,
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"The metadata can be restored only as of {result.Time.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC. "
                    )
                        + $"{string.Join(' ', result.Doubts)} Attach any missing disks and try again, or pass --force to accept the loss. Nothing was changed."
                )
                {
                    SuggestsDataIsLost = true,
                };
            }

            // Move the database into place last, so that an interrupted restore can simply be repeated.
            RestoreKeys(info);

            // A list that was left with outdated metadata lacks the disks that were added since then.
            if (new DiskLocations(options).ListPath is { } list && (result.IsCurrent || !File.Exists(list)))
            {
                var known = map
                    ?.Disks.Where(entry => entry is { IsGone: false, State: not DiskState.Drained })
                    .Select(entry => new KnownDisk(entry.Id, entry.Path, entry.HasLegacyBlobs));
                new KnownDisks(DiskFiles.Format, info.StoreId, [.. disks.Locate([.. known ?? info.Disks])]).Write(
                    new PhysicalFileSystem(),
                    list
                );
            }

            StoreHome.RecordRecovery(CanonicalPath.Of(options.Metadata.Location));
            DurableFile.Move(RestoredFile, _database, overwrite: true);
            return result;
        }
        finally
        {
            Directory.Delete(_workspace, recursive: true);
        }
    }

    private async Task<IMetadataStore> OpenRestoredAsync(CancellationToken cancellationToken) =>
        await MetadataStoreFactory.OpenAsync(
            options.Metadata with
            {
                SqlitePath = RestoredFile,
                LocalRoot = _workspace,
            },
            environment with
            {
                MetadataReserveBytes = 0,
            },
            isReadOnly: false,
            cancellationToken
        );

    private void RestoreKeys(SnapshotInfo info)
    {
        if (RootKeyFile.FromEnvironment(options, environment.Variables) is { Length: > 0 })
        {
            return;
        }

        // The snapshot was taken during a key rotation, and a key file outside the data directory has outlived the rotation.
        if (
            File.Exists(options.RootKeyPath)
            && IsSameKey(options.RootKeyPath, Path.Join(_workspace, SnapshotFiles.KeyFile + RootKeySuffixes.Next))
        )
        {
            return;
        }

        var missing = new List<(string Name, string Target)>();
        var keyFiles = RootKeySuffixes.All.Select(suffix =>
            (SnapshotFiles.KeyFile + suffix, options.RootKeyPath + suffix)
        );
        foreach (var (name, target) in keyFiles.Where(key => info.Files.ContainsKey(key.Item1)))
        {
            if (!File.Exists(target))
            {
                missing.Add((name, target));
            }
            else if (!IsSameKey(target, Path.Join(_workspace, name)))
            {
                throw new CommandException(
                    ExitCodes.StoreUnavailable,
                    $"{target} is not the root key of the snapshot. Move the file away, and run this command again."
                );
            }
        }

        foreach (var (name, target) in missing)
        {
            RootKeyFile.Restore(target, RootKey.Parse(File.ReadAllText(Path.Join(_workspace, name)), name));
        }
    }
}
