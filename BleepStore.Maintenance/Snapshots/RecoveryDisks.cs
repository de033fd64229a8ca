using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Ownership;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>The locked disks of a stopped server, and the copies of its metadata that they hold. All methods block.</summary>
/// <param name="kept">The name of a set of <see cref="KeptMetadata"/> to read instead of the current files, or null.</param>
/// <param name="warn">Receives the reason why a disk or a snapshot was skipped.</param>
internal sealed class RecoveryDisks(string? kept, Action<string> warn) : IDisposable
{
    private readonly PhysicalFileSystem _files = new();
    private readonly List<StorageRoot> _roots = [];
    private readonly List<string> _directories = [];
    private readonly HashSet<string> _tried = new(StringComparer.Ordinal);
    private readonly List<SegmentId> _segments = [];
    private readonly List<(SnapshotInfo Info, string Directory)> _snapshots = [];

    /// <summary>The name of the set of <see cref="KeptMetadata"/> that is read, or null.</summary>
    public string? Kept => kept;

    /// <summary>All copies of all snapshots, newest first.</summary>
    public List<(SnapshotInfo Info, string Directory)> Snapshots =>
        kept is null || KeptNames.Contains(kept)
            ? [.. _snapshots.OrderByDescending(snapshot => snapshot.Info.Order)]
            : [];

    /// <summary>The paths of the disks that could be read.</summary>
    public Dictionary<DiskId, string> Present { get; } = [];

    /// <summary>The names of the sets of <see cref="KeptMetadata"/>.</summary>
    public SortedSet<string> KeptNames { get; } = new(StringComparer.Ordinal);

    /// <summary>The commits that may be missing from the log.</summary>
    public List<UnloggedMark> Marks { get; } = [];

    /// <summary>The highest generation of an ownership token on any disk.</summary>
    public long OwnerGeneration { get; private set; }

    /// <summary>The number of the last server run that any of the disks has seen.</summary>
    public uint HighestBoot => _roots.Max(root => root.HighestBoot);

    /// <summary>Locks and lists more disks. Skips those that are unusable or already known.</summary>
    /// <exception cref="InvalidDataException">The disks belong to different stores.</exception>
    public void Add(IEnumerable<string> disks)
    {
        foreach (
            var disk in disks.Where(disk =>
                !_roots.Exists(root => CanonicalPath.Of(root.Path) == CanonicalPath.Of(disk))
            )
        )
        {
            _tried.Add(disk);
            try
            {
                _roots.Add(
                    StorageRoot.IsThere(disk)
                        ? StorageRoot.Inspect(_files, disk)
                        : throw new IOException("It is empty or not mounted.")
                );
                Read(_roots[^1]);
            }
            catch (Exception e)
                when (e
                        is IOException
                            and not StoreLockedException
                            or UnauthorizedAccessException
                            or InvalidDataException
                )
            {
                warn($"Skipped the disk {disk}. {e.Message}");
            }
        }

        if (_roots.Find(root => root.StoreId != _roots[0].StoreId) is { } foreign)
        {
            throw new InvalidDataException(
                $"{_roots[0].Path} and {foreign.Path} belong to different stores. Unmount the disk that does not belong to the store you are restoring."
            );
        }
    }

    /// <summary>
    /// Updates the paths of the disks that the metadata lists. If all disks have moved, this may be a copy of the pool. The old paths of the
    /// missing disks may then hold the original, so those disks are omitted.
    /// </summary>
    public KnownDisk[] Locate(KnownDisk[] listed)
    {
        var isInPlace = Array.Exists(listed, disk => Present.GetValueOrDefault(disk.Id) == disk.Path);
        return
        [
            .. listed
                .Where(disk => isInPlace || Present.ContainsKey(disk.Id))
                .Select(disk => disk with { Path = Present.GetValueOrDefault(disk.Id, disk.Path) }),
        ];
    }

    /// <summary>Adds the disks that joined the pool after the last snapshot. Returns true if it found any.</summary>
    /// <param name="map">The pool's map after the log was replayed.</param>
    public bool AddJoined(PoolMap map)
    {
        var before = Present.Count;
        var members = map
            .Disks.Where(entry => entry is { IsGone: false, State: DiskState.Active or DiskState.Draining })
            .Select(entry => new KnownDisk(entry.Id, entry.Path, entry.HasLegacyBlobs));
        Add([.. Locate([.. members]).Select(disk => disk.Path).Where(path => !_tried.Contains(path))]);
        return Present.Count > before;
    }

    public LogChain OpenLog(string storeId) => new(_files, _directories, _segments, storeId);

    public void Dispose() => _roots.ForEach(root => root.Dispose());

    private void Read(StorageRoot root)
    {
        // A disk that was missing when a set was kept still has its part of that set in the usual place, or in a later set.
        var names = KeptMetadata.List(root.Path);
        var end = kept is null ? long.MaxValue : KeptMetadata.TermOf(kept);
        foreach (
            var path in names
                .Where(name => KeptMetadata.TermOf(name) >= end)
                .Select(name => KeptMetadata.PathOf(root.Path, name))
                .Append(root.Path)
        )
        {
            ReadFiles(path, root.StoreId, end);
        }

        KeptNames.UnionWith(names);

        // Returning to kept metadata discards the changes to any other copy on purpose.
        Marks.AddRange(
            UnloggedMark.List(_files, root.Path).Where(mark => mark.Term < end && (kept is null || !mark.IsOutsideLog))
        );
        if (new LocalOwnerFile(root).Read() is { } content && OwnerMarker.TryParse(content) is { } owner)
        {
            OwnerGeneration = Math.Max(OwnerGeneration, owner.Token.Generation);
        }

        if (DiskIdentity.Read(_files, root.Path) is { } identity)
        {
            Present[identity.Id] = root.Path;
        }
    }

    private void ReadFiles(string path, string? storeId, long endTerm)
    {
        foreach (var directory in new SnapshotFolder(path).List())
        {
            if (SnapshotFolder.FindInfo(directory) is not { } info || info.StoreId != storeId)
            {
                warn(
                    $"Skipped the snapshot {directory}. Its snapshot.json is corrupt, or is from another store or a newer release."
                );
            }
            else if (info.Term < endTerm)
            {
                _snapshots.Add((info, directory));
            }
        }

        _segments.AddRange(SegmentId.List(_files, path).Where(segment => segment.Term < endTerm));
        _directories.Add(path);
    }
}
