using System.Collections.Concurrent;
using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Extends the Object Lock of the files that a new snapshot needs. A default retention counts from a file's upload, so reused files would
/// otherwise lose their protection while the latest snapshot depends on them. Thread-safe.
/// </summary>
internal sealed class SnapshotLocks
{
    private const int ConcurrentRequests = 16;

    // The promise is half of the period. The rest covers the time that the backup takes to finish.
    private const double MinShareOfPeriod = 0.6;

    // The locks that each target's last run saw, which spare a server one request per pack. They are not saved in the target, where a
    // thief could forge them.
    private readonly ConcurrentDictionary<string, ConcurrentDictionary<BackupFile, DateTimeOffset>> _known = [];

    /// <summary>Locks a snapshot whose manifest has just been written. Returns why that failed, or null.</summary>
    public async Task<string?> ExtendAsync(
        PackCatalog catalog,
        SnapshotManifest manifest,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var target = catalog.Repository.Target;
        try
        {
            if (target.Locks is not { } locks || await locks.FindDefaultAsync(cancellationToken) is not { } rule)
            {
                return null;
            }

            // Nobody can shorten a compliance lock, so this host's clock must not choose its date.
            progress.Begin("extending locks");
            var now = await locks.GetWriteTimeAsync(BackupLayout.ManifestOf(manifest.Name), cancellationToken);
            var before = _known.GetValueOrDefault(target.Name) ?? [];
            var after = new ConcurrentDictionary<BackupFile, DateTimeOffset>();
            await Parallel.ForEachAsync(
                await ListFilesAsync(catalog, manifest, cancellationToken),
                new ParallelOptions
                {
                    MaxDegreeOfParallelism = ConcurrentRequests,
                    CancellationToken = cancellationToken,
                },
                async (file, token) =>
                {
                    var isKnown = before.TryGetValue(file, out var until) && Suffices(until, rule, now);
                    after[file] = isKnown ? until : await ExtendAsync(locks, file.Name, rule, now, token);
                    progress.Job?.ReportProgress();
                }
            );
            _known[target.Name] = after;
            return null;
        }
        catch (BackupTargetException e)
        {
            return $"Snapshot {manifest.Name} is written, but Object Lock may not protect the files that it reuses. {e.Message}";
        }
    }

    private static bool Suffices(DateTimeOffset until, DefaultLock rule, DateTimeOffset now) =>
        until >= now + (rule.Period * MinShareOfPeriod);

    private static async Task<DateTimeOffset> ExtendAsync(
        ILockableFiles locks,
        string file,
        DefaultLock rule,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var current = await locks.FindAsync(file, cancellationToken);
        if (current is not null && Suffices(current.Until, rule, now))
        {
            return current.Until;
        }

        // A running lock cannot change its mode.
        var extended = new FileLock(current?.Until > now ? current.Mode : rule.Mode, now + rule.Period);
        await locks.SetAsync(file, extended, cancellationToken);
        return extended.Until;
    }

    private static async Task<List<BackupFile>> ListFilesAsync(
        PackCatalog catalog,
        SnapshotManifest manifest,
        CancellationToken cancellationToken
    )
    {
        var repository = catalog.Repository;
        var packs = (await PackUsage.FindAsync(catalog, manifest, cancellationToken))?.Packs ?? catalog.Packs;
        var keyHolder = await repository
            .ReadManifestsAsync(cancellationToken)
            .FirstOrDefaultAsync(
                other => other.RootKeyId == manifest.RootKeyId && other.RootKey is not null,
                cancellationToken
            );
        var manifests = repository
            .ListMirroredAsync(BackupLayout.Snapshots, cancellationToken)
            .Where(file =>
                BackupLayout.RunOf(file.Name) == manifest.Name || BackupLayout.RunOf(file.Name) == keyHolder?.Name
            )
            .Where(file => file.Length > 0);
        var needed = packs
            .Select(pack => pack.File.Name)
            .Concat(manifest.Metadata.Select(chunk => chunk.File))
            .ToHashSet();
        var files = await repository
            .ListAsync(BackupLayout.Packs, cancellationToken)
            .Concat(repository.ListMirroredAsync(BackupLayout.Metadata, cancellationToken))
            .Where(file => needed.Contains(BackupLayout.OriginalOf(file.Name)))
            .Concat(manifests)
            .Concat(repository.ListAsync(BackupLayout.Links, cancellationToken))
            .Concat(repository.ListAsync(BackupLayout.Origins, cancellationToken))
            .ToListAsync(cancellationToken);
        var keyFiles = repository.Target.IsEncrypted ? MasterKeyFile.Names : [];

        // No listing gives the version of these files, so the snapshot's name makes every run examine them.
        var unlisted = keyFiles
            .Append(BackupLayout.IdentityFile)
            .Select(name => new BackupFile(name, 0, manifest.Name));
        return [.. files, .. unlisted];
    }
}
