using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Repairs and prunes a target after a backup has copied the data that it lacked, and reports the damage that remains.</summary>
internal sealed class TargetRepair(PackCatalog catalog, BackupLock targetLock, CheckRun progress)
{
    private readonly BackupRepository _repository = catalog.Repository;
    private readonly Dictionary<(MetadataChunk, int Format), int?> _lostBlobs = [];

    /// <summary>Runs the repair. The repository must be in <see cref="MirrorMode.Repair"/>.</summary>
    /// <param name="marked">The snapshots that were marked before the catalog was loaded. It does not know the damage behind later marks.</param>
    /// <param name="retention">Null to keep all snapshots.</param>
    public async Task RunAsync(
        IEnumerable<string> marked,
        RetentionPolicy? retention,
        CancellationToken cancellationToken
    )
    {
        foreach (var pack in catalog.Packs.Where(pack => catalog.ListSalvaged(pack).Count > 0))
        {
            await RescueAsync(pack, cancellationToken);
        }

        foreach (var name in marked)
        {
            if (await IsCuredAsync(name, cancellationToken))
            {
                await _repository.Marks.RemoveAsync(name, cancellationToken);
            }
        }

        if (retention is not null)
        {
            await PruneAsync(retention, cancellationToken);
        }

        foreach (var file in _repository.Mirrors.Damaged)
        {
            Report(
                FindingKind.RecordInconsistent,
                $"{file} was missing or corrupt, and was replaced with its other copy",
                isRepaired: true
            );
        }

        foreach (var name in await _repository.Marks.ListAsync(cancellationToken))
        {
            Report(
                FindingKind.RecordInconsistent,
                $"snapshot {name} has damage that this backup could not repair; run bleepstore backup verify"
            );
        }
    }

    /// <summary>Copies the intact data of a pack without an index to a new pack, so that it no longer depends on the cache.</summary>
    private async Task RescueAsync(CatalogPack pack, CancellationToken cancellationToken)
    {
        var buffer = new byte[BackupPack.MaxSize];
        await catalog.VerifyAsync(pack, buffer, cancellationToken);
        var rescued = new BackupPack();
        rescued.AddFrom(buffer, catalog.ListSalvaged(pack));
        await catalog.WriteAsync(BackupLayout.NewPackBeside(pack.File.Name), rescued, cancellationToken);
        Report(
            FindingKind.BlobDamaged,
            $"{pack.File.Name} has lost its index, and its intact data was copied",
            isRepaired: true
        );
    }

    // Reading a manifest or chunk also replaces a damaged copy.
    private async Task<bool> IsCuredAsync(string name, CancellationToken cancellationToken)
    {
        if (await _repository.FindManifestAsync(name, cancellationToken) is not { } manifest)
        {
            return false;
        }

        long? total = 0;
        foreach (var chunk in manifest.Metadata)
        {
            if (!_lostBlobs.TryGetValue((chunk, manifest.Format), out var lost))
            {
                var rows = await _repository.FindChunkAsync(chunk, cancellationToken);
                lost = rows?.Sum(row => SnapshotCheck.FindLost(row, manifest.Format, catalog.Contains).Count());
                _lostBlobs[(chunk, manifest.Format)] = lost;
                progress.Job?.ReportProgress();
            }

            total += lost;
        }

        return total is { } known && known <= manifest.Damaged;
    }

    private async Task PruneAsync(RetentionPolicy retention, CancellationToken cancellationToken)
    {
        progress.Begin("pruning");
        var unverified = catalog.Packs.Where(pack => pack.IsIntact is null).ToList();
        try
        {
            await new BackupPruning(catalog, targetLock).RunAsync(retention, cancellationToken);
        }
        catch (BackupTargetException e) when (e.IsHeldByReader)
        {
            progress.AddLimitation(
                "skipped pruning, because a restore or verification is reading the target, so the next backup prunes instead"
            );
        }

        foreach (var pack in unverified.Where(pack => pack is { IsIntact: false, IsDeleted: false }))
        {
            Report(FindingKind.BlobDamaged, $"{pack.File.Name} failed its checksum; run bleepstore backup verify");
        }
    }

    private void Report(FindingKind kind, string detail, bool isRepaired = false) =>
        progress.Report(new Finding(kind, ObjectLocation.Unknown, detail, IsRepaired: isRepaired));
}
