using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Provisioning.Restart;

/// <summary>
/// The step of a <see cref="RestartRehearsal"/> that checks the permissions of the files that the next server would write. The running server
/// does not notice a changed owner or mode of a file that it has open.
/// </summary>
/// <remarks>No database or lock file is opened: closing any descriptor of it would release the running server's POSIX locks.</remarks>
internal sealed class FileRehearsal(
    RestartSubject server,
    BleepStoreOptions options,
    SparedDisks spared,
    RehearsalFindings findings
)
{
    /// <summary>Throws for a file that would stop the startup.</summary>
    public void CheckRequired()
    {
        if (server.Inputs.ReadyFile is { } ready)
        {
            var directory = Path.GetDirectoryName(Path.GetFullPath(ready))!;
            RequireDirectory(
                Directory.Exists(directory)
                    ? directory
                    : throw new DirectoryNotFoundException(
                        $"{directory}, the directory of --ready-file, does not exist."
                    )
            );
        }

        if (!options.Server.IsReadOnly)
        {
            CheckMetadata();
            CheckStorage();
        }
    }

    /// <summary>Records a risk for each directory without which the server would start.</summary>
    public void CheckOptional()
    {
        if (options.Server.IsReadOnly)
        {
            return;
        }

        // The pool itself reports a disk that is offline or read-only already.
        var disks = (server.Store.Disks?.Disks ?? []).Select(disk => disk.Status);
        foreach (var disk in disks.Where(disk => disk.IsWritable))
        {
            CheckRoot($"the disk {disk.Path}", disk.Path, spared.IncludesPrimary);
        }

        foreach (var tier in options.Tiers.Where(tier => tier.Storage.Backend == StorageBackend.Local))
        {
            CheckRoot($"tier {tier.Definition.Name}", tier.Storage.LocalRoot, spared.Includes(tier));
        }

        foreach (var entry in options.Backup.All.Where(entry => !BackupTargets.IsS3(entry.Target!)))
        {
            var target = entry.Target!;

            // The running server usually has the same target, so this does not wait for a restart.
            Warn($"Backups to {entry.Section}.target would fail", () =>
            {
                BackupTargets.RequireNoOverlap(target, new DiskLocations(options).All);
                RequireDirectory(target);
            });
        }
    }

    /// <summary>Throws unless the directory can be written or, if it is missing, created.</summary>
    private static void RequireDirectory(string directory)
    {
        var existing = Path.GetFullPath(directory);
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent)
        {
            existing = parent;
        }

        if (File.Exists(existing))
        {
            throw new IOException($"{existing} is a file, but the server needs a directory there.");
        }

        FileOwners.RequireWritable(existing);
    }

    private static void RequireFile(string path)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"{path} is a directory, but the server needs a file there.");
        }

        FileOwners.RequireWritable(path);
    }

    /// <summary>Throws what opening and claiming a <see cref="StorageRoot"/> would throw for its permissions.</summary>
    private static void RequireRoot(string root)
    {
        RequireDirectory(root);
        RequireFile(Path.Join(root, StorageRoot.LockFileName));
        RequireFile(Path.Join(root, StorageRoot.NextIdentityFile));
        RequireFile(Path.Join(root, IOwnerFile.Name));
        RequireDirectory(Path.Join(root, StorageRoot.TemporaryDirectory));
        RequireDirectory(Path.Join(root, StorageRoot.MultipartDirectory));
        RequireDirectory(Path.Join(root, StorageRoot.PackDirectory));
        FileSystemProbe.RequireBlobDirectories(root);
    }

    private static string? FindRisk(string consequence, Action check)
    {
        try
        {
            check();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"{consequence}. {e.Message}";
        }
    }

    private void CheckMetadata()
    {
        if (options.Cluster is { UsesDatabase: false } cluster)
        {
            RequireDirectory(cluster.Directory);
        }
        else if (options.Metadata.IsOnDisk)
        {
            RequireDatabase(options.Metadata.DatabaseFile.Path);
            RequireFile(Path.Join(options.Metadata.Directory, MetadataFiles.LockName));
        }
    }

    private void CheckStorage()
    {
        if (spared.IncludesPrimary)
        {
            return;
        }

        var storage = options.Storage;
        if (storage.Backend == StorageBackend.Sqlite)
        {
            RequireDatabase(storage.SqlitePath);
        }
        else if (storage.Backend == StorageBackend.Local && !new DiskLocations(options).NeedsPool)
        {
            RequireRoot(storage.LocalRoot);
        }
        else if (server.Store.Disks is null)
        {
            // Every disk must be usable at a pool's first start.
            storage.Disks.ToList().ForEach(RequireRoot);
        }
    }

    private void RequireDatabase(string path)
    {
        RequireDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        RequireFile(path);

        // A clean stop removes the WAL.
        Warn("After a restart, the database could not be opened if the server had crashed", () =>
            RequireFile(path + "-wal")
        );
    }

    private void CheckRoot(string name, string root, bool isSpared)
    {
        var check = $"permissions of {name}";
        if (isSpared)
        {
            findings.RepeatDiskRisk(check);
            return;
        }

        findings.RecordDiskRisk(
            check,
            FindRisk($"After a restart, {name} would reject writes", () => RequireRoot(root))
        );
    }

    private void Warn(string consequence, Action check)
    {
        if (FindRisk(consequence, check) is { } risk)
        {
            findings.Risks.Add(risk);
        }
    }
}
