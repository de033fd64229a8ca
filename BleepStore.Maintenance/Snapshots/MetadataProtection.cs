using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Pool;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Engines;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>The latest snapshot that this process has written.</summary>
/// <param name="IsComplete">False if fewer copies were written than the disks allow.</param>
/// <param name="Drained">
/// The disks that were already drained (emptied for removal) when the snapshot began. No object in the snapshot needs data from them.
/// </param>
internal sealed record SavedSnapshot(
    SnapshotInfo Info,
    long Bytes,
    StoredCopies Copies,
    bool IsComplete,
    ImmutableArray<DiskId> Drained
);

/// <summary>
/// The copies of a standalone server's metadata on the disks of its pool: snapshots, and the log of the commits since the latest one.
/// <see cref="MetadataSnapshots"/> decides when a running server takes a snapshot.
/// </summary>
internal sealed class MetadataProtection : IMetadataHistory, IChangeGate, IAsyncDisposable
{
    // No snapshot is smaller.
    private const int MinSnapshotBytes = 4096;

    private readonly Lock _lock = new();
    private readonly SnapshotSettings _settings;
    private readonly IMetadataStore _metadata;
    private readonly ILoggedDatabase _database;
    private readonly LocalDiskSet _disks;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly DiskCalls _calls;
    private readonly string _device;
    private readonly (ulong Device, ulong Inode)? _file;

    // Null once the database has become the owner of the disks.
    private volatile DiskHistory? _history;
    private volatile MetadataLog? _log;
    private volatile SavedSnapshot? _latest;
    private volatile Inspection? _inspected;
    private Task? _markedRemoval;
    private long _term;
    private long _keptTerm;
    private volatile bool _isRootKeyProtected;

    private MetadataProtection(
        SnapshotSettings settings,
        TimeProvider time,
        IMetadataStore metadata,
        LocalDiskSet disks,
        PoolMap map,
        ILogger logger
    )
    {
        _settings = settings;
        _metadata = metadata;
        _database = SnapshotFiles.FindDatabase(metadata)!;
        _disks = disks;
        _time = time;
        _logger = logger;
        _calls = new DiskCalls(time, logger);
        _file = settings.Database.Identify();
        _device = DiskDevice.Of(CanonicalPath.Of(Path.GetDirectoryName(Path.GetFullPath(settings.Database.Path))!));
        var layout = new PoolLayout(DiskRegistration.Apply(map, disks), disks.Disks, disks.Nodes);
        FindLayout = () => layout;
    }

    public SnapshotSettings Settings => _settings;

    /// <summary>Returns the current layout. The log starts before the pool is open, so the pool replaces this function.</summary>
    public Func<PoolLayout> FindLayout { get; set; }

    public MetadataDisks Disks => MetadataDisks.Of(FindLayout(), _device);

    /// <summary>Null if the log is turned off, or if the database does not own the disks.</summary>
    public MetadataLog? Log => _log;

    public SavedSnapshot? Latest => _latest;

    /// <summary>True if a claim sets aside what the disks hold, false if it never does, and null to decide by their content.</summary>
    public bool? KeepsHistory { get; set; }

    /// <summary>True if the disks are known to be able to restore the database as it was when it was opened.</summary>
    public bool IsSaved =>
        _history?.FindCopies(HasKeys) is [_, ..] copies
        && copies.TrueForAll(file => !file.UnreadDisks.Any() && file.Disks.Count >= Math.Max(1, Disks.Wanted - 1));

    public bool AcceptsChanges => _log?.AcceptsChanges ?? Disks.Parity == 0;

    public bool IsNewer => _history?.IsNewer == true;

    public string? Advice
    {
        get
        {
            if (_history is not { IsContained: false, Time: { } time })
            {
                return null;
            }

            var verb = IsNewer ? "is" : "may be";
            return string.Create(
                    CultureInfo.InvariantCulture,
                    $"The disks hold a metadata snapshot or log from {time.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC that {verb} newer. To use it, "
                )
                + "copy out any objects written to this metadata since then, stop the server, move the database away, "
                + "and run 'bleepstore disk restore-metadata'. A claim keeps it on the disks.";
        }
    }

    /// <summary>Reads what the disks hold, and changes nothing. Returns null unless the store has an embedded database.</summary>
    public static async Task<MetadataProtection?> OpenAsync(
        SnapshotSettings settings,
        TimeProvider time,
        IMetadataStore metadata,
        LocalDiskSet disks,
        Func<ILogger> createLogger,
        CancellationToken cancellationToken
    )
    {
        if (SnapshotFiles.FindDatabase(metadata) is not { } database)
        {
            return null;
        }

        var map = await new MetadataPoolCatalog(metadata, time).ReadMapAsync(cancellationToken) is { } text
            ? PoolMap.Parse(text)
            : PoolMap.Empty;
        var kept = KeptMetadata.TermOf(await metadata.FindPropertyAsync(KeptMetadata.Property, cancellationToken));
        var mark = database.ReadMark();
        var logger = createLogger();
        var history = await DiskHistory.ReadAsync(
            MetadataDisks.ListOnline(disks.Disks),
            metadata.StoreId,
            mark,
            kept,
            new DiskCalls(time, logger),
            cancellationToken
        );

        // The clock only keeps the term from repeating one that an earlier start used on disks that are now offline.
        long[] used = [history.HighestTerm, mark?.Position.Term ?? 0, kept, time.GetUtcNow().ToUnixTimeMilliseconds()];
        return new MetadataProtection(settings, time, metadata, disks, map, logger)
        {
            _history = history,
            _keptTerm = kept,
            _term = used.Max() + 1,
            _isRootKeyProtected = (await ProtectedKeys.ReadAsync(metadata, cancellationToken)).Root is not null,
        };
    }

    /// <summary>
    /// Starts logging, if the log is enabled. The database must own the disks. Returns the commit that a crash left in the log but not in the
    /// database, if any.
    /// </summary>
    /// <param name="isUnchanged">True if no command has run since the store was opened and none is running.</param>
    public LoggedCommit? Start(bool isUnchanged)
    {
        var history = Interlocked.Exchange(ref _history, null);
        if (_log is not null || !_settings.HasLog)
        {
            return null;
        }

        // After a commit that was not logged, begin a chain that continues no other. Only a new snapshot can be the start of that chain.
        var mark = _database.ReadMark();
        var isContinued = isUnchanged && mark is { IsCurrent: true } && mark == history?.Mark;
        var position = isContinued
            ? mark!.Position
            : new LogPosition(0, mark?.Position.Index ?? 0, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)));
        var start = new LogStart(_metadata.StoreId, _term, position, isContinued ? history!.FindCopies(HasKeys) : [])
        {
            PreferredDisks = _settings.LogDisks,
        };
        _database.Attach(_log = new MetadataLog(start, () => Disks, _time, _logger));
        return isContinued ? history!.Tail : null;
    }

    /// <summary>
    /// From now on, rejects the changes that cannot be logged, if the log is enabled. Call this at the end of startup: the server must be
    /// able to start, and every start applies the configured accounts and buckets again.
    /// </summary>
    public void RequireLog()
    {
        if (_settings.HasLog)
        {
            _database.Guard(this);
        }
    }

    // A running log marks the commits that it misses.
    public Task PrepareRemovalAsync()
    {
        if (_log is not null)
        {
            return Task.CompletedTask;
        }

        lock (_lock)
        {
            return _markedRemoval ??= new MarkWriter(_time, _logger).WriteAsync(
                UnloggedMark.Before(_term),
                Disks.Online,
                isLogged: false
            );
        }
    }

    /// <summary>Writes a snapshot, and then deletes what it makes obsolete. The database must own the disks. Calls must not overlap.</summary>
    /// <exception cref="IOException">No copy could be written.</exception>
    public async Task<SavedSnapshot> TakeSnapshotAsync(string rootKeyId, CancellationToken cancellationToken)
    {
        var log = _log;
        var layout = FindLayout();
        var disks = Disks;
        if (log is not null)
        {
            await RequireSpaceAsync(layout, disks, cancellationToken);
        }

        var cut = log is null ? null : await Task.Run(log.Cut, cancellationToken);
        ImmutableArray<DiskId> drained =
        [
            .. layout.Map.Disks.Where(entry => entry.State == DiskState.Drained).Select(entry => entry.Id),
        ];
        KnownDisk[] known =
        [
            .. _disks
                .Disks.ExceptBy(drained, disk => disk.Id)
                .Select(disk => new KnownDisk(disk.Id, disk.Status.Path, disk.Status.HasLegacyBlobs)),
        ];
        var boot = (await _metadata.ListBootsAsync(_settings.Node, cancellationToken))
            .Select(row => row.Boot)
            .Append(_disks.HighestBoot)
            .Max();

        // The time is part of the snapshot's name, which must be new even if nothing has changed.
        var time = _time.GetUtcNow() is var now && _latest?.Info.Time >= now ? _latest.Info.Time.AddTicks(1) : now;
        var template = new SnapshotInfo(
            SnapshotInfo.CurrentFormat,
            _metadata.StoreId,
            time,
            boot,
            _metadata.PublishedSequence,
            rootKeyId,
            [],
            known
        )
        {
            Term = cut?.First.Term ?? _term,
            Quorum = log?.Quorum,
        };

        // A protected root key is part of the database.
        _isRootKeyProtected = (await ProtectedKeys.ReadAsync(_metadata, cancellationToken)).Root is not null;
        var settings = _isRootKeyProtected ? _settings with { KeyPath = null } : _settings;
        var (info, bytes, written) = await new CheckpointWriter(settings, _database, _file, _calls, cut).WriteAsync(
            template,
            disks,
            _latest?.Copies.Disks ?? [],
            cancellationToken
        );
        var saved = new SavedSnapshot(
            info,
            bytes,
            StoredCopies.Of(SnapshotFolder.DatabasePathOf(info), written),
            written.Count >= disks.Wanted,
            drained
        );
        if (cut is not null)
        {
            await Task.Run(() => log!.Truncate(cut, saved.Copies), CancellationToken.None);
        }

        // If too few copies were written, keep the log and the older snapshots on the other disks, which then still count as copies.
        var firstNeeded = saved.IsComplete ? cut?.First ?? new SegmentId(long.MaxValue, 0) : default;
        await RunOnAsync(
            saved.IsComplete ? MetadataDisks.ListOnline(_disks.Disks.Where(disk => disk.Status.IsWritable)) : written,
            (disk, onProgress) => DeleteObsolete(disk, info, firstNeeded, onProgress),
            cancellationToken
        );
        return _latest = saved;
    }

    /// <summary>
    /// Verifies the part of the log that startup has not read, and stops counting the copies that are corrupt, incomplete or unreadable.
    /// Once it has completed, further calls touch no disk.
    /// </summary>
    public async Task VerifyUnreadLogAsync(CancellationToken cancellationToken)
    {
        if (_log is not { } log)
        {
            return;
        }

        await Task.WhenAll(
            log.UnreadDisks.Select(async disk =>
            {
                // The shared instance runs one call per disk, and would fail a snapshot that is requested in the meantime.
                var calls = new DiskCalls(_time, _logger);
                await calls.TryRunAsync(disk, onProgress => log.VerifyUnread(disk, onProgress), cancellationToken);
                await Task.Run(() => log.ForgetUnread(disk), cancellationToken);
            })
        );
    }

    /// <summary>Marks all snapshots as referring to data that may have been deleted. Returns false if a disk could not be updated.</summary>
    public Task<bool> InvalidateSnapshotsAsync(CancellationToken cancellationToken) =>
        RunOnAsync(
            MetadataDisks.ListOnline(_disks.Disks),
            (disk, _) => new SnapshotFolder(disk.Path).Invalidate(_keptTerm),
            cancellationToken
        );

    /// <summary>
    /// Checks that the disks still have the snapshot and the log, and refills their <see cref="LogReserve"/>. Returns the names of the kept
    /// sets, and whether any copy exists.
    /// </summary>
    public async Task<(string[] Kept, bool HasCopies)> InspectAsync(CancellationToken cancellationToken)
    {
        var found = await Task.WhenAll(
            MetadataDisks
                .ListOnline(_disks.Disks)
                .Select(async disk =>
                {
                    (string[] Kept, bool HasCopies) result = ([], false);
                    try
                    {
                        await _disks
                            .Disks.OfType<LocalDisk>()
                            .First(local => local.Id == disk.Id)
                            .UseRootAsync(_ => result = Inspect(disk), cancellationToken)
                            .AsTask()
                            .WaitAsync(MetadataLog.StallTimeout, TimeProvider.System, cancellationToken);
                    }
                    catch (Exception e) when (e is IOException or TimeoutException or InvalidOperationException)
                    {
                        // The pool reports a disk that has failed, hangs or was removed.
                    }

                    return result;
                })
        );
        var inspected = new Inspection(
            [.. found.SelectMany(disk => disk.Kept).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)],
            found.Any(disk => disk.HasCopies)
        );
        _inspected = inspected;
        return (inspected.Kept, inspected.HasCopies);
    }

    /// <summary>Like <see cref="InspectAsync"/>, but returns its last result instead of waking the disks or waiting for one.</summary>
    public async Task<(string[] Kept, bool HasCopies)> InspectIfAwakeAsync(CancellationToken cancellationToken)
    {
        var mayBeAsleep = _disks.IsIdle || MetadataDisks.ListOnline(_disks.Disks).Any(disk => disk.Health.Silence > 1);
        return mayBeAsleep && _inspected is { } last
            ? (last.Kept, last.HasCopies)
            : await InspectAsync(cancellationToken);
    }

    public async ValueTask KeepAsync(CancellationToken cancellationToken)
    {
        if (KeepsHistory ?? (_history?.IsContained != true || !_disks.Unusable.IsEmpty))
        {
            // The property makes every later cleanup keep these files too, on the disks that are offline now.
            var stored = await _metadata.FindPropertyAsync(KeptMetadata.Property, cancellationToken);
            await _metadata.ExecuteAsync(
                new UpdateProperty
                {
                    Time = _time.GetUtcNow(),
                    Name = KeptMetadata.Property,
                    Expected = stored,
                    Value = KeptMetadata.NameOf(_term),
                },
                cancellationToken
            );
            _keptTerm = _term;
            await RunOnAsync(
                MetadataDisks.ListOnline(_disks.Disks),
                (disk, _) => KeptMetadata.Keep(disk, _keptTerm),
                cancellationToken
            );
        }

        _history = null;
    }

    /// <summary>Waits until a canceled snapshot has closed the database and deleted its files.</summary>
    public Task DrainAsync() => _calls.DrainAsync();

    public ValueTask DisposeAsync() => _log?.DisposeAsync() ?? ValueTask.CompletedTask;

    // Each attempt begins a new segment, so attempts that cannot succeed would use up the log's reserve.
    private async Task RequireSpaceAsync(PoolLayout layout, MetadataDisks disks, CancellationToken cancellationToken)
    {
        var hasSpace = disks.Usable.IsEmpty || disks.Usable.Any(disk => layout.Find(disk.Id)?.Status.IsFull != true);
        await RunOnAsync(hasSpace ? [] : disks.Usable, Measure, cancellationToken);
        if (!hasSpace)
        {
            throw new StorageFullException("The disks have too little free space for a snapshot.");
        }

        void Measure(MetadataDisk disk, Action onProgress)
        {
            if (disk.Files.FreeBytes(disk.Path) >= MinSnapshotBytes)
            {
                hasSpace = true;
            }
        }
    }

    private static void TryFillReserve(MetadataDisk disk)
    {
        try
        {
            if (disk.Health.WriteProblem is null)
            {
                LogReserve.Fill(disk);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The pool reports a failing disk, and the next inspection tries again.
        }
    }

    private (string[] Kept, bool HasCopies) Inspect(MetadataDisk disk)
    {
        if (_log is { } log)
        {
            log.Verify(disk);
            TryFillReserve(disk);
        }
        else
        {
            _latest?.Copies.ForgetIfLost(disk);
        }

        return (
            KeptMetadata.List(disk.Path),
            new SnapshotFolder(disk.Path).List().Length > 0 || SegmentId.List(disk.Files, disk.Path).Count > 0
        );
    }

    private bool HasKeys(SnapshotInfo info) =>
        _isRootKeyProtected
            ? !info.Files.ContainsKey(SnapshotFiles.KeyFile)
            : SnapshotFiles
                .ReadKeys(_settings.KeyPath)
                .Values.All(key => info.Files.ContainsValue(Convert.ToHexStringLower(SHA256.HashData(key))));

    private void DeleteObsolete(MetadataDisk disk, SnapshotInfo latest, SegmentId firstNeeded, Action onProgress)
    {
        KeptMetadata.Keep(disk, _keptTerm);
        new SnapshotFolder(disk.Path).KeepOnly(latest, onProgress);
        if (_settings.KeyPath is null)
        {
            KeptMetadata.RemoveKey(disk.Path, latest.RootKeyId);
        }

        foreach (var segment in SegmentId.List(disk.Files, disk.Path).Where(segment => segment.IsBefore(firstNeeded)))
        {
            onProgress();
            disk.Files.Delete(Path.Join(disk.Path, segment.RelativePath));
        }
    }

    private async Task<bool> RunOnAsync(
        IEnumerable<MetadataDisk> disks,
        Action<MetadataDisk, Action> work,
        CancellationToken cancellationToken
    ) =>
        Array.TrueForAll(
            await Task.WhenAll(
                disks.Select(disk => _calls.TryRunAsync(disk, onProgress => work(disk, onProgress), cancellationToken))
            ),
            error => error is null
        );

    private sealed record Inspection(string[] Kept, bool HasCopies);
}
