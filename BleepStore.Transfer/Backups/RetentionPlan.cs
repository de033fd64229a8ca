using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Selects the snapshots to prune.</summary>
/// <param name="Keep">
/// The number of complete snapshots to keep in each timeline. A timeline is the series of snapshots written by one copy of the store, such
/// as the original or a clone.
/// </param>
/// <param name="Timeline">The only timeline to prune, or null for all.</param>
/// <param name="MergeTimelines">True to treat all snapshots as one timeline.</param>
internal sealed record RetentionPolicy(int Keep, string? Timeline = null, bool MergeTimelines = false)
{
    /// <summary>
    /// The snapshot that the store was partially restored from, if any. Its manifest may be lost and yet be found, so no file of that run or
    /// an earlier one is deleted.
    /// </summary>
    public string? Salvaged { get; init; }

    public bool Protects(string file) => Salvaged is not null && !BackupLayout.IsNewerThan(file, Salvaged);
}

/// <summary>
/// Decides which snapshots can be removed and which files the remaining snapshots need, without deleting anything. A snapshot is removed
/// only if enough newer snapshots are complete: their metadata is intact and all their blobs are present.
/// </summary>
/// <param name="savesUsage">True to save each <see cref="PackUsage"/> that has to be rebuilt. Requires the target's lock.</param>
internal sealed class RetentionPlan(PackCatalog catalog, bool savesUsage)
{
    private readonly Dictionary<(MetadataChunk, int Format), bool> _completeChunks = [];
    private readonly Dictionary<string, (string? Id, bool IsIncluded)> _rootKeys = [];
    private readonly HashSet<string> _marked = [];
    private byte[]? _buffer;

    public List<string> Removed { get; } = [];

    /// <summary>Snapshots that are kept but cannot be fully restored.</summary>
    public List<string> Incomplete { get; } = [];

    /// <summary>The snapshots in <see cref="Incomplete"/> that were intact when written and have lost data since.</summary>
    public List<string> Corrupt { get; } = [];

    /// <summary>
    /// Snapshots that are kept only because they contain the last copy of a root key. That key is needed to decrypt the secrets in newer
    /// snapshots.
    /// </summary>
    public List<string> KeptForRootKey { get; } = [];

    public HashSet<string> NeededChunks { get; } = [];

    /// <summary>The size of each metadata file in the target.</summary>
    public Dictionary<string, long> StoredChunks { get; } = [];

    public PackUsage NeededEntries { get; } = new(catalog);

    /// <summary>
    /// False if a kept snapshot has unreadable metadata. That snapshot could reference any file, so no data file may be deleted.
    /// </summary>
    public bool KnowsAllReferences { get; private set; } = true;

    public int TimelineCount { get; private set; }

    /// <summary>Builds the plan for the given snapshots, which are ordered oldest first.</summary>
    public async Task BuildAsync(
        IReadOnlyList<string> names,
        RetentionPolicy policy,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(policy.Keep, 1, nameof(policy));
        _marked.UnionWith(await catalog.Repository.Marks.ListAsync(cancellationToken));
        await foreach (var file in catalog.Repository.ListMirroredAsync(BackupLayout.Metadata, cancellationToken))
        {
            StoredChunks[file.Name] = file.Length;
        }

        foreach (var timeline in await GroupAsync(names, policy, cancellationToken))
        {
            TimelineCount++;
            var keyHolders = FindKeyHolders(timeline, policy.Keep);
            var oldest = timeline.FirstOrDefault(name => !keyHolders.Contains(name), timeline.First());
            var wanted = policy.Timeline is null || policy.Timeline == timeline.Key ? policy.Keep : int.MaxValue;
            foreach (var name in timeline.Reverse())
            {
                if (wanted == 0 && !keyHolders.Contains(name))
                {
                    Removed.Add(name);
                    continue;
                }

                var manifest = await catalog.Repository.FindManifestAsync(name, cancellationToken);
                KnowsAllReferences &= manifest is not null;
                NeededChunks.UnionWith(manifest?.Metadata.Select(chunk => chunk.File) ?? []);
                var replacesOlder = wanted == 1 && name != oldest;
                if (
                    manifest is not null
                    && await (
                        replacesOlder
                            ? VerifyAsync(manifest, oldest, cancellationToken)
                            : KeepAsync(manifest, cancellationToken)
                    )
                )
                {
                    if (wanted == 0)
                    {
                        KeptForRootKey.Add(name);
                    }

                    wanted = Math.Max(0, wanted - 1);
                    continue;
                }

                Incomplete.Add(name);
                if (manifest is not { Damaged: > 0 })
                {
                    Corrupt.Add(name);
                }
            }
        }
    }

    /// <summary>Reads the rows of the kept snapshots again, to name those that depend on damage that was found after the plan was built.</summary>
    public async Task RecheckAsync(CancellationToken cancellationToken)
    {
        _completeChunks.Clear();
        await foreach (var manifest in catalog.Repository.ReadManifestsAsync(cancellationToken))
        {
            var wasComplete = !Removed.Contains(manifest.Name) && !Incomplete.Contains(manifest.Name);
            if (wasComplete && await ReadUsageAsync(manifest, skipsKnownChunks: true, cancellationToken) is null)
            {
                Incomplete.Add(manifest.Name);
                Corrupt.Add(manifest.Name);
            }
        }
    }

    private async Task<ILookup<string, string>> GroupAsync(
        IReadOnlyList<string> names,
        RetentionPolicy policy,
        CancellationToken cancellationToken
    )
    {
        var timelines = new Dictionary<string, string>();
        var stores = new HashSet<string>();
        var links = await catalog.Repository.ReadLinksAsync(cancellationToken);
        await foreach (var manifest in catalog.Repository.ReadManifestsAsync(cancellationToken))
        {
            timelines[manifest.Name] = policy.MergeTimelines ? Timelines.First : links.GetTimeline(manifest);
            stores.Add(manifest.StoreId);
            _rootKeys[manifest.Name] = (manifest.RootKeyId, manifest.RootKey is not null);
        }

        if (stores.Count > 1)
        {
            throw new BackupTargetException(
                $"Cannot prune {catalog.Repository.Target.Name} because it contains snapshots of several stores. Give each store its own target."
            );
        }

        // A corrupt manifest has no known timeline, so it is counted in the timeline of the latest readable snapshot.
        var latest = names
            .Select(name => timelines.GetValueOrDefault(name))
            .LastOrDefault(timeline => timeline is not null)
            ?? Timelines.First;

        // That is only a guess if several copies have used the target. A prune of all timelines then keeps it, in a group of its own.
        var isGuess = policy.Timeline is null && timelines.Values.Any(timeline => timeline != Timelines.First);
        return names
            .Where(name => timelines.ContainsKey(name) || !policy.Protects(BackupLayout.ManifestOf(name)))
            .ToLookup(name => timelines.GetValueOrDefault(name, isGuess ? "" : latest));
    }

    /// <summary>
    /// Finds the root keys that the latest <paramref name="keep"/> snapshots need. For each key, returns the newest snapshot that contains
    /// a copy of it. If a snapshot does not record which key it needs, any root key counts as a match.
    /// </summary>
    private HashSet<string> FindKeyHolders(IEnumerable<string> timeline, int keep)
    {
        var names = timeline.Where(_rootKeys.ContainsKey).ToList();
        var needed = names.TakeLast(keep).Select(name => _rootKeys[name].Id).Distinct();
        return
        [
            .. needed
                .Select(id =>
                    names.FindLast(name => _rootKeys[name].IsIncluded && (id is null || _rootKeys[name].Id == id))
                )
                .OfType<string>(),
        ];
    }

    /// <summary>Records what a snapshot references. Returns true if all of it is present.</summary>
    private async Task<bool> KeepAsync(SnapshotManifest manifest, CancellationToken cancellationToken)
    {
        var saved = await PackUsage.FindAsync(catalog, manifest, cancellationToken);
        if (saved is not null && !_marked.Contains(manifest.Name) && manifest.Metadata.All(HasBothCopies))
        {
            NeededEntries.UnionWith(saved);
            return true;
        }

        var rebuildsUsage = savesUsage && manifest.IsMirrored && !IsKnownIncomplete(manifest);
        var usage = await ReadUsageAsync(manifest, skipsKnownChunks: !rebuildsUsage, cancellationToken);
        if (usage is not null && rebuildsUsage)
        {
            await usage.SaveAsync(manifest, cancellationToken);
        }

        return usage is not null;
    }

    private bool HasBothCopies(MetadataChunk chunk) =>
        StoredChunks.TryGetValue(chunk.File, out var length)
        && length > 0
        && length == StoredChunks.GetValueOrDefault(BackupLayout.CopyOf(chunk.File));

    private bool IsKnownIncomplete(SnapshotManifest manifest) =>
        manifest.Metadata.Any(chunk => !_completeChunks.GetValueOrDefault((chunk, manifest.Format), true));

    /// <summary>Records and returns what the rows of a snapshot reference. Returns null if any of it is missing.</summary>
    /// <param name="skipsKnownChunks">True to omit the chunks that were read for another snapshot.</param>
    private async Task<PackUsage?> ReadUsageAsync(
        SnapshotManifest manifest,
        bool skipsKnownChunks,
        CancellationToken cancellationToken
    )
    {
        var usage = new PackUsage(catalog);
        foreach (var chunk in manifest.Metadata)
        {
            if (skipsKnownChunks && _completeChunks.ContainsKey((chunk, manifest.Format)))
            {
                continue;
            }

            var rows = await catalog.Repository.FindChunkAsync(chunk, cancellationToken);
            KnowsAllReferences &= rows is not null;
            _completeChunks[(chunk, manifest.Format)] =
                rows?.Sum(row => SnapshotCheck.FindLost(row, manifest.Format, usage.Add).Count()) == 0;
        }

        NeededEntries.UnionWith(usage);
        return IsKnownIncomplete(manifest) ? null : usage;
    }

    /// <summary>
    /// Keeps a snapshot and verifies its rows and data, before all earlier snapshots are removed. Reads only the packs (files of object
    /// data) written after <paramref name="oldest"/>, the oldest snapshot to be removed. The earlier snapshots use the older packs too. If
    /// one of those packs were corrupt, keeping the earlier snapshots would not save its data.
    /// </summary>
    private async Task<bool> VerifyAsync(SnapshotManifest manifest, string oldest, CancellationToken cancellationToken)
    {
        if (await ReadUsageAsync(manifest, IsKnownIncomplete(manifest), cancellationToken) is not { } usage)
        {
            return false;
        }

        foreach (
            var pack in usage.Packs.Where(pack =>
                pack.IsIntact is null && BackupLayout.IsNewerThan(pack.File.Name, oldest)
            )
        )
        {
            await catalog.VerifyAsync(pack, _buffer ??= new byte[BackupPack.MaxSize], cancellationToken);
        }

        // A corrupt piece may have another copy.
        return usage.IsIntact || await ReadUsageAsync(manifest, skipsKnownChunks: false, cancellationToken) is not null;
    }
}
