using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Reads all data that the snapshots need. For each snapshot, reports the objects that cannot be restored.</summary>
internal sealed class BackupVerification(BackupRepository repository)
{
    private IReadOnlyList<string> DamagedKeyFiles => repository.Target.Key?.DamagedFiles ?? [];

    /// <summary>The keys that any snapshot needs. Known after the run.</summary>
    public KeyNeeds Needs { get; } = new();

    /// <summary>True if objects of the latest snapshot need the root key. Known after the run.</summary>
    public bool? LatestNeedsRootKey { get; private set; }

    /// <summary>Verifies every snapshot, and marks the damage for the status and the next backup. Never deletes or replaces backup data.</summary>
    /// <param name="mustRemember">True to fail if the marks cannot be written.</param>
    public async Task RunAsync(bool mustRemember, CheckRun progress, CancellationToken cancellationToken)
    {
        repository.Mirrors.Mode = MirrorMode.Verify;

        // List the snapshots before loading the pack catalog. Otherwise, a concurrent backup could add a snapshot whose packs are not
        // in the catalog.
        progress.Begin("metadata");
        var copy = BackgroundCopy.BeginCommand(repository.Target.Line.BytesPerSecond);
        TargetProgress.Attach(repository.Target, copy, progress);
        await using var hold = new ReaderHold(repository.Target, TimeProvider.System);
        await hold.AcquireAsync(cancellationToken);
        var names = await repository.ListSnapshotsAsync(cancellationToken);
        repository.Reading = names;
        var marked = await repository.Marks.ListAsync(cancellationToken);
        using var catalog = new PackCatalog(repository);
        await catalog.LoadAsync(cancellationToken);
        using var lost = new BackupBlobSet();
        await CollectBlobsAsync(lost, progress, cancellationToken);

        progress.Begin(TargetProgress.DataPhase);
        await PackScan.RunAsync(
            catalog,
            lost,
            (_, content, token) => content.CopyToAsync(Stream.Null, token),
            afterPack: null,
            progress,
            cancellationToken
        );
        var damaged = new HashSet<string>();
        foreach (var name in names)
        {
            progress.Begin($"snapshot {name}");
            repository.Reading = [name];
            try
            {
                if (await HasDamageAsync(catalog, name, lost, progress, cancellationToken))
                {
                    damaged.Add(name);
                }
            }
            catch (BackupTargetException e) when (e.IsPruned)
            {
                progress.AddLimitation($"snapshot {name} was pruned during the verification");
            }
        }

        repository.Reading = [];
        ReportFiles(catalog, progress);
        if (DamagedKeyFiles.Count > 0 || catalog.Packs.Any(pack => catalog.ListSalvaged(pack).Count > 0))
        {
            damaged.UnionWith(names.TakeLast(1));
        }

        if (progress.GetTotals().Damaged > 0)
        {
            await VerifyRemainingPacksAsync(catalog, lost, cancellationToken);
        }

        await repository.RequirePresentAsync(cancellationToken);
        try
        {
            await catalog.MarkCorruptPacksAsync(cancellationToken);
            await UpdateMarksAsync(damaged, marked, cancellationToken);
            if (damaged.Count > 0)
            {
                progress.AddLimitation("the damage is recorded in the target, and the next backup repairs what it can");
            }
        }
        catch (BackupTargetException e) when (!mustRemember)
        {
            progress.AddLimitation(
                "the result could not be recorded, so the status and later backups do not know it. "
                    + $"Run 'bleepstore backup verify --repair' with write access. {e.Message}"
            );
        }
    }

    private async Task UpdateMarksAsync(
        HashSet<string> damaged,
        List<string> marked,
        CancellationToken cancellationToken
    )
    {
        // A prune may have removed snapshots in the meantime.
        foreach (var name in damaged.Except(marked).Intersect(await repository.ListSnapshotsAsync(cancellationToken)))
        {
            await repository.Marks.AddAsync(name, cancellationToken);
        }

        foreach (var name in marked.Except(damaged))
        {
            await repository.Marks.RemoveAsync(name, cancellationToken);
        }
    }

    /// <summary>Reports what a snapshot lacks. Returns true if it was damaged after it was written.</summary>
    private async Task<bool> HasDamageAsync(
        PackCatalog catalog,
        string name,
        BackupBlobSet lost,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var file = BackupLayout.ManifestOf(name);
        if (await repository.FindManifestAsync(name, cancellationToken) is not { } manifest)
        {
            progress.Report(SnapshotCheck.CorruptFile(file, name));
            return true;
        }

        var lostBlobs = 0L;
        var hasLostRows = false;
        await SnapshotCheck.RunAsync(catalog, manifest, blob => !lost.Contains(blob), Report, cancellationToken);
        return hasLostRows
            || lostBlobs > manifest.Damaged
            || manifest.Metadata.Select(chunk => chunk.File).Append(file).Any(repository.Mirrors.HasDamagedCopy);

        void Report(Finding finding)
        {
            lostBlobs += finding.IsDataError ? 1 : 0;
            hasLostRows |= !finding.IsDataError;
            progress.Report(finding);
        }
    }

    private void ReportFiles(PackCatalog catalog, CheckRun progress)
    {
        var hasLosses = progress.GetTotals().Damaged > 0;
        foreach (var pack in catalog.Packs.Where(pack => !pack.HasIndex))
        {
            var (kind, remark) =
                hasLosses || catalog.ListSalvaged(pack).Count > 0
                    ? (FindingKind.BlobDamaged, "")
                    : (FindingKind.BlobOrphan, "; no snapshot needs it");
            progress.Report(
                new Finding(
                    kind,
                    ObjectLocation.Unknown,
                    $"{pack.File.Name} is truncated or has a corrupt index{remark}"
                )
            );
        }

        foreach (var file in repository.Mirrors.Damaged.Concat(DamagedKeyFiles))
        {
            var detail = $"{file} is missing or corrupt, but its other copy is intact";
            progress.Report(new Finding(FindingKind.RecordInconsistent, ObjectLocation.Unknown, detail));
        }
    }

    private static async Task VerifyRemainingPacksAsync(
        PackCatalog catalog,
        BackupBlobSet lost,
        CancellationToken cancellationToken
    )
    {
        // PackScan stops reading a blob at its first corrupt piece, so the packs that hold the blob's later pieces may not have been read.
        // Verify those packs now.
        var buffer = new byte[BackupPack.MaxSize];
        foreach (
            var pack in catalog.Packs.Where(pack =>
                pack.IsIntact is null && catalog.ListEntries(pack).Exists(entry => lost.Find(entry.Key).Count > 0)
            )
        )
        {
            await catalog.VerifyAsync(pack, buffer, cancellationToken);
        }
    }

    private async Task CollectBlobsAsync(BackupBlobSet blobs, CheckRun progress, CancellationToken cancellationToken)
    {
        var seen = new HashSet<(MetadataChunk, int)>();
        await foreach (var manifest in repository.ReadManifestsAsync(cancellationToken))
        {
            foreach (var chunk in manifest.Metadata.Where(chunk => seen.Add((chunk, manifest.Format))))
            {
                var rows = await repository.FindChunkAsync(chunk, cancellationToken) ?? [];
                rows.ForEach(Needs.Observe);
                foreach (var row in rows.Where(row => row.Record is ObjectRecord or PartRecord))
                {
                    progress.CountRecord();
                    foreach (var blob in BackupBlob.AllOf(row, manifest.Format))
                    {
                        blobs.Add(blob);
                    }
                }
            }

            LatestNeedsRootKey ??= Needs.NeedsRootKey;
        }
    }
}
