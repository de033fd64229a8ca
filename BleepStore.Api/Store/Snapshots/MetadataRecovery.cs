using BleepStore.Api.Configuration;
using BleepStore.Api.RootKeys;
using BleepStore.Api.Startup;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Files;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Api.Store.Snapshots;

/// <summary>Restores the metadata and the root key of a stopped server from the newest intact snapshot on its disks.</summary>
/// <param name="warn">Receives the reason why a disk or a snapshot was skipped.</param>
internal sealed class MetadataRecovery(BleepStoreOptions options, HostEnvironmentValues environment, Action<string> warn)
{
    private readonly string _database = StagedSnapshot.DatabaseOf(options.Metadata);
    private readonly string _workspace = Path.Join(options.Metadata.Directory, "snapshot.restoring");

    private string RestoredFile => Path.Join(_workspace, StagedSnapshot.FileNameOf(options.Metadata.Engine));

    /// <summary>Prevents a server from starting with new, empty metadata when its disks already hold the object data of a store.</summary>
    /// <exception cref="StartException">The metadata is missing.</exception>
    public static void RequireMetadata(BleepStoreOptions options)
    {
        var lacksLocalMetadata = options is { Cluster: null, Metadata.IsOnDisk: true } && !HasMetadata(options.Metadata);
        if (lacksLocalMetadata && Array.Find(DisksOf(options), StorageRoot.IsThere) is { } disk)
        {
            throw new StartException(
                ExitCodes.StoreUnavailable,
                $"{disk} belongs to an existing store, but the metadata {StagedSnapshot.DatabaseOf(options.Metadata)} is missing. "
                + "Check that the metadata disk is mounted and that the 'data' setting is correct. "
                + "If the metadata is lost, run 'bleepstore disk restore-metadata' with the same configuration and disks as the server.");
        }
    }

    /// <summary>Returns the snapshot that was restored and its directory.</summary>
    /// <exception cref="StartException">Metadata exists, a server is running, or there is no intact snapshot.</exception>
    public async Task<(SnapshotInfo Info, string Directory)> RunAsync(CancellationToken cancellationToken)
    {
        var roots = new List<StorageRoot>();
        try
        {
            var listed = DisksOf(options) is [_, ..] disks
                ? disks
                : throw new ConfigurationException("No disks are listed. Pass the server's configuration, or its disks as arguments.");
            RequireNoMetadata();
            var snapshots = FindSnapshots(LockDisks(listed, roots));

            // A disk that was added while the server was running may be missing from the configuration, so also search the disks that the
            // newest snapshot lists.
            var remembered = NewestFirst(snapshots).Take(1).SelectMany(newest => newest.Info.Disks).Select(disk => disk.Path);
            snapshots.AddRange(FindSnapshots(LockDisks([.. remembered.Except(listed, StringComparer.Ordinal)], roots)));
            if (snapshots.Count == 0)
            {
                throw new StartException(
                    ExitCodes.StoreUnavailable, "The disks hold no metadata snapshot. Check that all disks are mounted, or restore a backup.");
            }

            using var metadataLock = MetadataFiles.LockDirectory(options.Metadata.Directory!);
            RequireNoMetadata();
            foreach (var snapshot in NewestFirst(snapshots))
            {
                if (await TryRestoreAsync(snapshot.Info, snapshot.Directory, cancellationToken))
                {
                    return snapshot;
                }
            }

            throw new StartException(
                ExitCodes.DamageFound, "None of the metadata snapshots could be restored. Attach any missing disks and try again, or restore a backup.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or RootKeyException)
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"Failed to restore the metadata. {e.Message}", e);
        }
        finally
        {
            roots.ForEach(root => root.Dispose());
        }
    }

    private static string[] DisksOf(BleepStoreOptions options)
        => new DiskLocations(options) is { NeedsPool: true } locations ? [.. options.Storage.Disks.IsEmpty ? locations.All : options.Storage.Disks] : [];

    private static bool HasMetadata(MetadataOptions metadata)
        => StagedSnapshot.DatabaseOf(metadata) is var path && (new FileInfo(path) is { Exists: true, Length: > 0 } || SqliteDatabase.HasWal(path));

    private static IEnumerable<(SnapshotInfo Info, string Directory)> NewestFirst(List<(SnapshotInfo Info, string Directory)> snapshots)
        => snapshots.OrderByDescending(snapshot => (snapshot.Info.Boot, snapshot.Info.Sequence, snapshot.Info.Time));

    private void RequireNoMetadata()
    {
        if (HasMetadata(options.Metadata))
        {
            throw new StartException(
                ExitCodes.StoreUnavailable,
                $"Metadata already exists at {_database}. "
                + "If it is corrupt, stop the server and move the database and its -wal file to another directory. Then run this command again.");
        }
    }

    /// <summary>Locks the usable disks and adds them to <paramref name="roots"/>. Returns only the newly added disks.</summary>
    private List<StorageRoot> LockDisks(string[] disks, List<StorageRoot> roots)
    {
        var first = roots.Count;
        foreach (var disk in disks.Where(disk => !roots.Exists(root => CanonicalPath.Of(root.Path) == CanonicalPath.Of(disk))))
        {
            try
            {
                roots.Add(StorageRoot.IsThere(disk)
                    ? StorageRoot.Inspect(new PhysicalFileSystem(), disk)
                    : throw new IOException("It is empty or not mounted."));
            }
            catch (Exception e) when (e is IOException and not StoreLockedException or UnauthorizedAccessException or InvalidDataException)
            {
                warn($"Skipped the disk {disk}, which may hold a newer snapshot. {e.Message}");
            }
        }

        return roots.Find(root => root.StoreId != roots[0].StoreId) is { } foreign
            ? throw new StartException(
                ExitCodes.StoreUnavailable,
                $"{roots[0].Path} and {foreign.Path} belong to different stores. Unmount the disk that does not belong to the store you are restoring.")
            : roots[first..];
    }

    private List<(SnapshotInfo Info, string Directory)> FindSnapshots(List<StorageRoot> roots)
    {
        var snapshots = new List<(SnapshotInfo Info, string Directory)>();
        foreach (var root in roots)
        {
            try
            {
                foreach (var directory in new SnapshotFolder(root.Path).List())
                {
                    if (SnapshotFolder.FindInfo(directory) is { } info && info.StoreId == root.StoreId)
                    {
                        snapshots.Add((info, directory));
                    }
                    else
                    {
                        warn($"Skipped the snapshot {directory}. Its snapshot.json is corrupt, or is from another store or a newer release.");
                    }
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                warn($"Skipped the disk {root.Path}, which may hold a newer snapshot. {e.Message}");
            }
        }

        return snapshots;
    }

    private async Task<bool> TryRestoreAsync(SnapshotInfo info, string directory, CancellationToken cancellationToken)
    {
        if (!info.Files.ContainsKey(Path.GetFileName(RestoredFile)))
        {
            throw new StartException(ExitCodes.Usage, $"The snapshot {directory} is from another metadata engine. Use the same metadata.engine as the server.");
        }

        Directory.CreateDirectory(_workspace);
        try
        {
            if (!await TryPrepareAsync(info, directory, cancellationToken))
            {
                return false;
            }

            // Move the database into place last, so that an interrupted restore can simply be repeated.
            RestoreKeys(info);
            if (new DiskLocations(options).ListPath is { } list && !File.Exists(list))
            {
                new KnownDisks(DiskFiles.Format, info.StoreId, [.. info.Disks]).Write(new PhysicalFileSystem(), list);
            }

            DurableFile.Move(RestoredFile, _database, overwrite: true);
            return true;
        }
        finally
        {
            Directory.Delete(_workspace, recursive: true);
        }
    }

    /// <summary>Copies the snapshot to the workspace and verifies it. Returns false if it is corrupt or unreadable.</summary>
    private async Task<bool> TryPrepareAsync(SnapshotInfo info, string directory, CancellationToken cancellationToken)
    {
        try
        {
            // Delete files left by an interrupted restore. Otherwise, SQLite would replay a leftover WAL into the new copy.
            Array.ForEach(Directory.GetFiles(_workspace), File.Delete);
            var names = RootKeyFile.Suffixes.Select(suffix => StagedSnapshot.KeyFile + suffix).Append(Path.GetFileName(RestoredFile));
            foreach (var name in names.Where(info.Files.ContainsKey))
            {
#pragma warning disable CA2000 // The using declaration disposes it.
                await using var source = File.OpenRead(Path.Join(directory, name));
#pragma warning restore CA2000
                SnapshotFolder.CopyVerified(source, Path.Join(_workspace, name), info.Files[name], cancellationToken.ThrowIfCancellationRequested);
            }

            await using var metadata = await MetadataStoreFactory.OpenAsync(
                options.Metadata with { SqlitePath = RestoredFile, LocalRoot = _workspace },
                environment with { MetadataReserveBytes = 0 },
                isReadOnly: false,
                cancellationToken);
            await metadata.VerifyAsync(cancellationToken);

            // At startup, crash recovery deletes the unreferenced blobs of earlier boots (server runs). That would include all blobs
            // written after the snapshot. To keep those blobs, mark each boot as already cleaned up.
            foreach (var boot in (await metadata.ListBootsAsync(StoreOpener.Node, cancellationToken)).Where(boot => !boot.Swept))
            {
                await metadata.ExecuteAsync(new MarkBootSwept { Time = environment.Time.GetUtcNow(), Node = boot.Node, Boot = boot.Boot }, cancellationToken);
            }

            return true;
        }
        catch (Exception e) when (e is InvalidDataException or MetadataFormatException or UnauthorizedAccessException
            || (e is IOException error && !DurableFile.IsFull(error)))
        {
            warn($"Skipped the snapshot {directory}. {e.Message}");
            return false;
        }
    }

    private void RestoreKeys(SnapshotInfo info)
    {
        if (RootKeyFile.FromEnvironment(options, environment.Variables) is { Length: > 0 })
        {
            return;
        }

        var missing = new List<(string Name, string Target)>();
        var keyFiles = RootKeyFile.Suffixes.Select(suffix => (StagedSnapshot.KeyFile + suffix, options.RootKeyPath + suffix));
        foreach (var (name, target) in keyFiles.Where(key => info.Files.ContainsKey(key.Item1)))
        {
            if (!File.Exists(target))
            {
                missing.Add((name, target));
            }
            else if (!File.ReadAllText(target).Trim().Equals(File.ReadAllText(Path.Join(_workspace, name)).Trim(), StringComparison.OrdinalIgnoreCase))
            {
                throw new StartException(
                    ExitCodes.StoreUnavailable, $"{target} is not the root key of the snapshot. Move the file away, and run this command again.");
            }
        }

        foreach (var (name, target) in missing)
        {
            RootKeyFile.Restore(target, RootKey.Parse(File.ReadAllText(Path.Join(_workspace, name)), name));
        }
    }
}
