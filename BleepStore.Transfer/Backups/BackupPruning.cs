using System.Collections;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>The outcome of a prune or dry run. See <see cref="RetentionPlan"/> for the snapshot lists.</summary>
/// <param name="FreedBytes">An estimate of the space that is freed.</param>
internal sealed record PruneResult(
    IReadOnlyList<string> Removed,
    IReadOnlyList<string> Incomplete,
    IReadOnlyList<string> Corrupt,
    IReadOnlyList<string> KeptForRootKey,
    int TimelineCount,
    long FreedBytes
)
{
    /// <summary>Why packs may still hold data that no snapshot uses, or null.</summary>
    public string? Leftovers { get; init; }
}

/// <summary>
/// Carries out a <see cref="RetentionPlan"/>. Deletes expired snapshots and unused files. Also compacts packs (files of object data) that
/// are damaged or contain unused data. Pruning can be interrupted at any point. Files newer than the latest snapshot are kept so that an
/// interrupted backup can resume.
/// </summary>
/// <param name="targetLock">The lock on the backup target, which must be acquired before the catalog is loaded. Null for a dry run.</param>
internal sealed class BackupPruning(PackCatalog catalog, BackupLock? targetLock)
{
    private readonly BackupRepository _repository = catalog.Repository;
    private readonly Dictionary<CatalogPack, PackMove> _moves = [];
    private long _freedBytes;
    private bool _hasFoundDamage;
    private string? _leftovers;

    /// <summary>True to remove all unused data. Otherwise, a pack is rewritten only if that frees half of it.</summary>
    public bool CompactsFully { get; init; }

    /// <summary>Prunes a backup target as a standalone operation, without running a backup.</summary>
    public static async Task<PruneResult> PruneAsync(
        BackupRepository repository,
        RetentionPolicy policy,
        bool isDryRun,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        // If the target has no snapshots, its path may be mistyped. Return early, so that no lock file is created there.
        if ((await repository.ListSnapshotsAsync(cancellationToken)).IsEmpty)
        {
            return new PruneResult([], [], [], [], TimelineCount: 0, FreedBytes: 0);
        }

        await using var targetLock = new BackupLock(repository, time);
        if (!isDryRun)
        {
            await targetLock.AcquireAsync(cancellationToken);
            await repository.SettleManifestsAsync(cancellationToken);
        }

        using var catalog = new PackCatalog(repository);
        await catalog.LoadAsync(cancellationToken);
        var obstacle = await FindLockAsync(repository.Target, cancellationToken);
        var pruning = new BackupPruning(catalog, isDryRun ? null : targetLock) { CompactsFully = obstacle is null };
        var result = await pruning.RunAsync(policy, cancellationToken);
        return result with { Leftovers = obstacle ?? result.Leftovers };
    }

    // A locked pack outlives its replacement, so rewriting it would remove nothing and take more space.
    private static async Task<string?> FindLockAsync(IBackupTarget target, CancellationToken cancellationToken)
    {
        try
        {
            var rule = target.Locks is { } locks ? await locks.FindDefaultAsync(cancellationToken) : null;
            return rule is null ? null : "The target has a default retention.";
        }
        catch (BackupTargetException e)
        {
            return $"The target may have a default retention. {e.Message}";
        }
    }

    /// <summary>Applies a retention policy.</summary>
    /// <exception cref="BackupTargetException">A reader holds the target, or took a hold in the meantime.</exception>
    public async Task<PruneResult> RunAsync(RetentionPolicy policy, CancellationToken cancellationToken)
    {
        await (targetLock?.EnsureExclusiveAsync(cancellationToken) ?? Task.CompletedTask);
        var names = await _repository.ListSnapshotsAsync(cancellationToken);
        var plan = new RetentionPlan(catalog, savesUsage: targetLock is not null);
        await plan.BuildAsync(names, policy, cancellationToken);
        await MarkDamageAsync(plan, cancellationToken);
        await RemoveSnapshotsAsync([.. plan.Removed], cancellationToken);
        if (plan.KnowsAllReferences && names is [.., var latest])
        {
            var kept = names.Except(plan.Removed).ToHashSet();
            await DeleteAllAsync(
                BackupLayout.Usage,
                file => !kept.Contains(BackupLayout.RunOf(file)),
                cancellationToken
            );
            foreach (var (file, length) in plan.StoredChunks)
            {
                if (!plan.NeededChunks.Contains(BackupLayout.OriginalOf(file)) && MayDelete(file))
                {
                    await DeleteAsync(new BackupFile(file, length), cancellationToken);
                }
            }

            // Interrupted runs and earlier releases leave seals without a snapshot.
            var seals = _repository.ListMirroredAsync(BackupLayout.Snapshots, cancellationToken).Where(IsLeftSeal);
            foreach (var seal in await seals.ToListAsync(cancellationToken))
            {
                await DeleteAsync(seal, cancellationToken);
            }

            await PrunePacksAsync(plan, MayDelete, cancellationToken);

            bool IsLeftSeal(BackupFile file) =>
                file.Name.EndsWith(BackupLayout.SealSuffix, StringComparison.Ordinal)
                && !names.Contains(BackupLayout.RunOf(file.Name))
                && MayDelete(file.Name);

            bool MayDelete(string name) => !BackupLayout.IsNewerThan(name, latest) && !policy.Protects(name);
        }

        return new PruneResult(
            plan.Removed,
            plan.Incomplete,
            plan.Corrupt,
            plan.KeptForRootKey,
            plan.TimelineCount,
            _freedBytes
        )
        {
            Leftovers = plan.KnowsAllReferences ? _leftovers : "A kept snapshot is corrupt, so it could need any file.",
        };
    }

    private async Task MarkDamageAsync(RetentionPlan plan, CancellationToken cancellationToken)
    {
        if (targetLock is null)
        {
            return;
        }

        await catalog.MarkCorruptPacksAsync(cancellationToken);
        foreach (var name in plan.Corrupt)
        {
            await _repository.Marks.AddAsync(name, cancellationToken);
        }
    }

    private async Task RemoveSnapshotsAsync(HashSet<string> names, CancellationToken cancellationToken)
    {
        var snapshots = await _repository
            .ListMirroredAsync(BackupLayout.Snapshots, cancellationToken)
            .ToLookupAsync(file => BackupLayout.RunOf(file.Name), cancellationToken: cancellationToken);
        foreach (var files in snapshots.Where(files => names.Contains(files.Key)))
        {
            _freedBytes += files.Sum(file => file.Length);
            if (targetLock is null)
            {
                continue;
            }

            await targetLock.EnsureExclusiveAsync(cancellationToken);
            await _repository.DeleteManifestAsync(files.Key, targetLock, cancellationToken);
            foreach (var file in files.Where(file => !file.Name.EndsWith(".json", StringComparison.Ordinal)))
            {
                await _repository.Target.DeleteAsync(file.Name, cancellationToken);
            }
        }
    }

    private async Task PrunePacksAsync(
        RetentionPlan plan,
        Func<string, bool> mayDelete,
        CancellationToken cancellationToken
    )
    {
        var hasLosses = plan.Incomplete.Count > 0 || !plan.NeededEntries.IsIntact;
        var sparse = new List<CatalogPack>();
        foreach (var pack in catalog.Packs.Where(pack => mayDelete(pack.File.Name)))
        {
            // Keep corrupt packs while any snapshot is incomplete. They may hold the only remains of the snapshot's missing data.
            if ((!pack.HasIndex || pack.IsIntact == false) && hasLosses)
            {
                continue;
            }

            var isDamaged = pack.IsIntact == false;
            if (!isDamaged && plan.NeededEntries.ContainsAll(pack))
            {
                continue;
            }

            var needed = ListNeeded(plan, pack);
            var isFullEnough = CompactsFully
                ? needed.Count == pack.Count
                : needed.Sum(entry => (long)entry.Length) >= pack.File.Length / 2;
            var isWorthKeeping = !isDamaged && needed.Count > 0 && isFullEnough;

            // The cache alone is no proof of what a pack holds.
            if (isWorthKeeping || !await catalog.ConfirmIndexAsync(pack, cancellationToken))
            {
                continue;
            }

            if (needed.Count == 0)
            {
                await DeletePackAsync(pack, cancellationToken);
            }
            else
            {
                sparse.Add(pack);
            }
        }

        // Compaction needs free space, so it runs after the deletions.
        if (sparse.Count > 0)
        {
            try
            {
                await CompactAsync(plan, sparse, cancellationToken);
            }
            catch (BackupTargetException e) when (e.IsFull)
            {
                // The deletions stand, and the next prune compacts the rest.
                _leftovers = "The target is too full to rewrite them. Add space, and prune again.";
            }
        }

        if (_moves.Count > 0)
        {
            await RecordMovesAsync(cancellationToken);
            await CatalogCache.UpdateAsync(catalog, cancellationToken);
        }

        if (_hasFoundDamage)
        {
            await plan.RecheckAsync(cancellationToken);
        }

        await MarkDamageAsync(plan, cancellationToken);
    }

    // After an interruption, a usage file names a missing pack, and is rebuilt from the snapshot's rows.
    private async Task RecordMovesAsync(CancellationToken cancellationToken)
    {
        await foreach (var manifest in _repository.ReadManifestsAsync(cancellationToken))
        {
            if (await PackUsage.FindAsync(catalog, manifest, cancellationToken) is { } usage && usage.Apply(_moves))
            {
                await usage.SaveAsync(manifest, cancellationToken);
            }
        }
    }

    private async Task CompactAsync(RetentionPlan plan, List<CatalogPack> packs, CancellationToken cancellationToken)
    {
        var merged = new BackupPack();
        var sources = new List<Source>();
        var buffer = new byte[BackupPack.MaxSize];
        foreach (var pack in packs)
        {
            var needed = ListNeeded(plan, pack);
            await catalog.VerifyAsync(pack, buffer, cancellationToken);
            if (ListNeeded(plan, pack).Count < needed.Count)
            {
                _hasFoundDamage = true;
                continue;
            }

            if (!merged.Fits(needed.Count, needed.Sum(entry => entry.Length)))
            {
                await ReplaceAsync(sources, merged, cancellationToken);
            }

            var kept = new BitArray(pack.Count);
            needed.ForEach(entry => kept[entry.Number] = true);
            sources.Add(new Source(pack, merged.Entries.Count, kept));
            merged.AddFrom(buffer, needed);
        }

        await ReplaceAsync(sources, merged, cancellationToken);
    }

    private async Task ReplaceAsync(List<Source> sources, BackupPack merged, CancellationToken cancellationToken)
    {
        if (sources.Count == 0)
        {
            return;
        }

        if (targetLock is not null)
        {
            var written = await catalog.WriteAsync(
                BackupLayout.NewPackBeside(sources[^1].Pack.File.Name),
                merged,
                cancellationToken
            );
            sources.ForEach(source => _moves[source.Pack] = new PackMove(written, source.First, source.Kept));
        }

        _freedBytes -= merged.Finish().Length;
        foreach (var source in sources)
        {
            await DeletePackAsync(source.Pack, cancellationToken);
        }

        sources.Clear();
        merged.Clear();
    }

    // If several packs hold the same data, keep every copy. The copies have not been verified, so any of them could be corrupt.
    private List<BackupPackEntry> ListNeeded(RetentionPlan plan, CatalogPack pack) =>
        catalog
            .ListEntries(pack)
            .FindAll(entry =>
                plan.NeededEntries.Contains(pack, entry)
                || catalog
                    .Find(entry.Key, (entry.Offset, entry.Length))
                    .Exists(copy => plan.NeededEntries.Contains(copy.Pack, copy.Entry))
            );

    private async Task DeleteAllAsync(string folder, Func<string, bool> isUnused, CancellationToken cancellationToken)
    {
        await foreach (var file in _repository.ListAsync(folder, cancellationToken).Where(file => isUnused(file.Name)))
        {
            await DeleteAsync(file, cancellationToken);
        }
    }

    private async Task DeletePackAsync(CatalogPack pack, CancellationToken cancellationToken)
    {
        await DeleteAsync(pack.File, cancellationToken);
        pack.IsDeleted = true;
        if (pack.IsMarked)
        {
            await DeleteAsync(new BackupFile(pack.File.Name + BackupLayout.CorruptSuffix, 0), cancellationToken);
        }
    }

    private async Task DeleteAsync(BackupFile file, CancellationToken cancellationToken)
    {
        _freedBytes += file.Length;
        if (targetLock is not null)
        {
            await targetLock.PruneFileAsync(file.Name, cancellationToken);
        }
    }

    private sealed record Source(CatalogPack Pack, int First, BitArray Kept);
}
