using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool.Status;

/// <summary>
/// Finds the shards that the metadata records but a disk no longer holds, and queues them for repair. A search compares the disks' listings
/// with the metadata, and reads no object data. It runs whenever a disk comes online, periodically, and on request (ADR 33).
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never allocates a wait handle.")]
internal sealed partial class ShardInventory(PoolObjectStorage pool)
{
    // Periodic searches take at most 1% of the time.
    private const int IdleFactor = 100;

    // A listing takes four bytes per shard, in lists that can be half empty.
    private const int BytesPerShard = 8;

    private static readonly TimeSpan MinInterval = TimeSpan.FromMinutes(1);

    // A periodic search skips the comparison for a disk that has not changed, but not for longer than this.
    private static readonly TimeSpan MaxComparisonAge = TimeSpan.FromDays(1);

    private readonly PoolContext _context = pool.Context;
    private readonly SemaphoreSlim _gate = new(1);
    private readonly ConcurrentDictionary<DiskId, long> _unrecorded = new();
    private readonly Dictionary<DiskId, (long Generation, ulong Fingerprint, long At)> _compared = [];
    private readonly Dictionary<DiskId, long> _listedCounts = [];
    private readonly Dictionary<DiskId, long> _publishedCounts = [];
    private Dictionary<DiskId, long> _lastRecorded = [];
    private volatile Search? _last;
    private volatile SearchProgress? _running;
    private volatile bool _isTooSlowToWaitFor;
    private volatile bool _wasInterrupted;

    private enum SearchKind
    {
        /// <summary>Compares every disk, including the lengths of its files.</summary>
        Full,

        /// <summary>Like <see cref="Full"/>, but does not compare a disk that has not changed.</summary>
        Periodic,

        /// <summary>Compares every disk, but takes the lengths of its files from the metadata.</summary>
        Names,
    }

    /// <summary>The memory for the listings of the disks that are searched together. One disk can exceed it.</summary>
    public long MaxListingBytes { get; set; } = Math.Max(64 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    /// <summary>The number of blobs that a cluster node samples for evidence of a loss, such as emptied shard directories.</summary>
    public int SampleSize { get; init; } = 256;

    /// <summary>How long the status overview or a restarting cluster node waits for a search.</summary>
    public TimeSpan WaitLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>True while an online disk of this node has not been checked since it came online.</summary>
    public bool IsPending => OnlineDisks.Any(static disk => !disk.IsChecked);

    /// <summary>True if no online disk of this node has been used lately. The periodic searches then wait, so that the disks can sleep.</summary>
    public bool AreDisksIdle => OnlineDisks.All(static disk => disk.IsIdle);

    /// <summary>The search that is running while a disk of this node is unchecked, or null.</summary>
    public SearchProgress? Progress => IsPending ? _running : null;

    /// <summary>When the latest complete search of this node's online disks began, or null if there has been none.</summary>
    public DateTimeOffset? SearchedAt => _last?.StartedAt;

    /// <summary>The number of lost shards that a read-only server has found. It cannot add them to the repair queue.</summary>
    public long UnrecordedLosses => _unrecorded.Sum(disk => disk.Value);

    private IEnumerable<ILocalDisk> OnlineDisks =>
        _context.DiskSet.Disks.OfType<ILocalDisk>().Where(static disk => disk.Status.IsOnline);

    private bool IsCluster => _context.DiskSet.Nodes.Length > 1;

    /// <summary>Checks the disks that have come online, or runs the periodic search if it is due. Returns true if it did either.</summary>
    public async ValueTask<bool> RunPassAsync(CancellationToken cancellationToken)
    {
        if (IsPending)
        {
            await CheckAsync(cancellationToken);
            return true;
        }

        if (
            _last is { } last
            && (AreDisksIdle || _context.Time.GetElapsedTime(last.EndedAt) < MinInterval + (IdleFactor * last.Duration))
        )
        {
            return false;
        }

        await SearchAsync([.. OnlineDisks], SearchKind.Periodic, cancellationToken);
        return true;
    }

    /// <summary>Checks the disks that have come online. The pool's counts include the lost shards before <see cref="IsPending"/> is cleared.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        var pending = OnlineDisks.Where(static disk => !disk.IsChecked).ToList();
        var found = pending.ToDictionary(static disk => disk.Id, static disk => disk.Status.Generation);
        var recorded = await _context.Catalog.ReadGenerationsAsync(cancellationToken);
        if (!IsCluster || await HasEvidenceOfLossAsync(pending, recorded, cancellationToken))
        {
            await SearchAsync([.. pending], SearchKind.Names, cancellationToken);
        }
        else if (!await TrySearchAsync(token => SearchAsync([.. pending], SearchKind.Full, token), cancellationToken))
        {
            // A restarted node is degraded until its check ends, so the check must not grow with the store. The next pass completes the search.
            _last = null;
        }

        await pool.RefreshStatusAsync(cancellationToken);
        pending.ForEach(disk => disk.MarkChecked(found[disk.Id], recorded.GetValueOrDefault(disk.Id)));
    }

    /// <summary>Searches the online disks of all nodes and updates the pool's counts, however long that takes.</summary>
    public async Task RecheckAsync(CancellationToken cancellationToken)
    {
        await SearchAllNodesAsync(cancellationToken);
        await pool.Census.CountQueueAsync(cancellationToken);
    }

    /// <summary>Searches the online disks of all nodes now, unless the store is too large for that to finish within <see cref="WaitLimit"/>.</summary>
    public async Task RecheckIfQuickAsync(CancellationToken cancellationToken)
    {
        if (!_isTooSlowToWaitFor && !IsPending)
        {
            await TrySearchAsync(SearchAllNodesAsync, cancellationToken);
        }
    }

    /// <summary>Searches some of this node's disks at the request of another node.</summary>
    /// <exception cref="StorageUnavailableException">One of the disks is offline.</exception>
    public async Task SearchForPeerAsync(IReadOnlyList<DiskId> ids, CancellationToken cancellationToken)
    {
        await SearchAsync([.. ids.Distinct().Select(GetOnline)], SearchKind.Full, cancellationToken);

        IDisk GetOnline(DiskId id) =>
            OnlineDisks.FirstOrDefault(disk => disk.Id == id)
            ?? throw new StorageUnavailableException($"Disk {id} is offline.");
    }

    /// <summary>Returns about how many shards a disk held at its node's last search. Returns 0 if that is unknown, or only a few.</summary>
    public async ValueTask<long> EstimateShardsAsync(DiskId disk, CancellationToken cancellationToken) =>
        long.TryParse(
            await _context.Catalog.ReadStatisticAsync(CountNameOf(disk), cancellationToken),
            CultureInfo.InvariantCulture,
            out var count
        )
            ? count
            : 0;

    /// <summary>
    /// Records the generations of this node's disks in the metadata, and those of the next six nodes by ID, because a peer that cannot write
    /// metadata can still receive shards. A single node needs no such evidence, because it always completes the search.
    /// </summary>
    public async ValueTask RecordGenerationsAsync(CancellationToken cancellationToken)
    {
        const int RecordedNodes = 7;
        var nodes = _context.DiskSet.Nodes;
        var self = _context.DiskSet.Disks.OfType<ILocalDisk>().FirstOrDefault()?.Status.Node;
        var recorded = nodes
            .Concat(nodes)
            .SkipWhile(node => node != self)
            .Take(RecordedNodes)
            .ToHashSet(StringComparer.Ordinal);
        var current = _context
            .DiskSet.Disks.Where(disk => recorded.Contains(disk.Status.Node))
            .ToDictionary(static disk => disk.Id, static disk => disk.Status.Generation);
        if (IsCluster && current.Any(disk => disk.Value > _lastRecorded.GetValueOrDefault(disk.Key)))
        {
            await RecordAsync(current, cancellationToken);
            _lastRecorded = current;
        }
    }

    private static string CountNameOf(DiskId disk) => $"shards/{disk}";

    private ValueTask RecordAsync(Dictionary<DiskId, long> generations, CancellationToken cancellationToken) =>
        _context.Catalog.RecordGenerationsAsync(
            _context.DiskSet.Disks.OfType<ILocalDisk>().First().Status.Node,
            generations,
            cancellationToken
        );

    private async Task<bool> HasEvidenceOfLossAsync(
        List<ILocalDisk> disks,
        Dictionary<DiskId, long> recorded,
        CancellationToken cancellationToken
    )
    {
        var (sample, _) = await _context.Catalog.ListBlobsAsync(after: null, SampleSize, cancellationToken);
        var comparison = new ShardComparison(pool);
        foreach (var disk in disks)
        {
            if (disk.Status.Generation < recorded.GetValueOrDefault(disk.Id))
            {
                LogSearching(
                    _context.Logger,
                    disk.Status.Path,
                    "the disk has lost shards or was restored from a snapshot"
                );
                return true;
            }

            if (
                await sample
                    .SelectMany(static blob => IndexPage.ShardsOf(blob, onlyConfirmed: true))
                    .Where(place => place.Disk == disk.Id)
                    .ToAsyncEnumerable()
                    .AnyAsync(
                        (place, token) => comparison.RecordIfLostAsync(disk, place.Shard, token),
                        cancellationToken
                    )
            )
            {
                // Record a generation higher than the disk's own, so that the check above restarts the search after a crash. A second
                // sample might not reveal the loss, because the sampled shards may have been repaired by then.
                recorded[disk.Id] = disk.Status.Generation + 1;
                await RecordAsync(new() { [disk.Id] = recorded[disk.Id] }, cancellationToken);
                LogSearching(_context.Logger, disk.Status.Path, "the disk has lost shards");
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns false if the search did not finish within <see cref="WaitLimit"/>.</summary>
    private async Task<bool> TrySearchAsync(Func<CancellationToken, Task> search, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(WaitLimit, _context.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            await search(limit.Token);
            return true;
        }
        catch (OperationCanceledException)
            when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            _isTooSlowToWaitFor = true;
            _wasInterrupted = true;
            return false;
        }
    }

    // Each node searches its own disks. This node does that for a node that accepts no searches, and for all nodes if it is read-only.
    private Task SearchAllNodesAsync(CancellationToken cancellationToken)
    {
        var online = _context.Layout.Disks.Where(static disk => disk.Status.IsOnline).ToList();
        var remote = online
            .OfType<IRemoteDisk>()
            .Where(disk => disk.RunsSearches && !_context.Options.IsReadOnly)
            .ToList();
        return Task.WhenAll(
            remote
                .GroupBy(static disk => disk.Status.Node, StringComparer.Ordinal)
                .Select(node => node.First().SearchAsync([.. node.Select(static disk => disk.Id)], cancellationToken))
                .Append(SearchAsync([.. online.Except<IDisk>(remote)], SearchKind.Full, cancellationToken))
        );
    }

    private async Task SearchAsync(List<IDisk> disks, SearchKind kind, CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            var startedAt = _context.Time.GetUtcNow();
            var started = _context.Time.GetTimestamp();
            var isThorough = true;
            await LoadCountsAsync(disks, cancellationToken);
            var progress = new SearchProgress(disks.Sum(disk => _listedCounts[disk.Id]), _context.Time);
            _running = progress;
            foreach (var group in GroupByMemory(disks))
            {
                isThorough &= await SearchGroupAsync(group, kind, progress, cancellationToken);
            }

            var duration = _context.Time.GetElapsedTime(started);
            if (kind == SearchKind.Names && duration > WaitLimit)
            {
                LogSearched(_context.Logger, progress.Listed, disks.Count, (long)duration.TotalSeconds);
            }

            if (OnlineDisks.All(disks.Contains))
            {
                _last = new Search(startedAt, _context.Time.GetTimestamp(), duration);
                _isTooSlowToWaitFor = duration > WaitLimit || (_isTooSlowToWaitFor && !isThorough);
                _wasInterrupted &= !isThorough;
            }
        }
        finally
        {
            _running = null;
            _gate.Release();
        }
    }

    private async Task LoadCountsAsync(List<IDisk> disks, CancellationToken cancellationToken)
    {
        foreach (var disk in disks.Where(disk => !_listedCounts.ContainsKey(disk.Id)))
        {
            _listedCounts[disk.Id] = await EstimateShardsAsync(disk.Id, cancellationToken);
        }
    }

    private List<List<IDisk>> GroupByMemory(List<IDisk> disks)
    {
        var groups = new List<List<IDisk>>();
        var bytes = 0L;
        foreach (var disk in disks)
        {
            var size = _listedCounts[disk.Id] * BytesPerShard;
            if (groups.Count == 0 || bytes + size > MaxListingBytes)
            {
                groups.Add([]);
                bytes = 0;
            }

            groups[^1].Add(disk);
            bytes += size;
        }

        return groups;
    }

    /// <summary>Lists the disks in parallel, and compares them with the metadata. Returns false if it skipped a disk that has not changed.</summary>
    private async Task<bool> SearchGroupAsync(
        List<IDisk> disks,
        SearchKind kind,
        SearchProgress progress,
        CancellationToken cancellationToken
    )
    {
        // The generation reveals a shard that was written and lost between two listings.
        var generations = disks.ToDictionary(static disk => disk.Id, static disk => disk.Status.Generation);
        var listed = await Task.WhenAll(disks.Select(ListAsync));
        var changed = new Dictionary<DiskId, (IDisk Disk, ShardListing Shards)>();
        foreach (var (disk, shards) in disks.Zip(listed))
        {
            _listedCounts[disk.Id] = shards.Count;
            var isUnchanged =
                kind == SearchKind.Periodic
                && !_wasInterrupted
                && _compared.TryGetValue(disk.Id, out var last)
                && _context.Time.GetElapsedTime(last.At) < MaxComparisonAge
                && (last.Generation, last.Fingerprint) == (generations[disk.Id], shards.Fingerprint);
            if (!isUnchanged)
            {
                changed[disk.Id] = (disk, shards);
            }
        }

        if (changed.Count > 0)
        {
            await CompareAsync(changed, generations, progress, cancellationToken);
        }

        return changed.Count == disks.Count;

        async Task<ShardListing> ListAsync(IDisk disk) =>
            await ShardListing.ReadAsync(
                kind == SearchKind.Names ? disk.ListNamesAsync(cancellationToken) : disk.ListAsync(cancellationToken),
                progress
            );
    }

    private async Task CompareAsync(
        Dictionary<DiskId, (IDisk Disk, ShardListing Shards)> listings,
        Dictionary<DiskId, long> generations,
        SearchProgress progress,
        CancellationToken cancellationToken
    )
    {
        var comparison = new ShardComparison(pool, progress);
        await comparison.RunAsync(listings, cancellationToken);
        foreach (var (disk, shards) in listings.Values)
        {
            _compared[disk.Id] = (generations[disk.Id], shards.Fingerprint, _context.Time.GetTimestamp());
            _unrecorded[disk.Id] = comparison.CountUnrecorded(disk.Id);
            if (IsCountOutdated(disk, shards.Count))
            {
                await PublishCountAsync(disk.Id, shards.Count, cancellationToken);
            }
        }
    }

    // The count only scales an estimate, so small changes are not worth a write.
    private bool IsCountOutdated(IDisk disk, long count) =>
        disk is ILocalDisk
        && !_context.Options.IsReadOnly
        && Math.Abs(count - _publishedCounts.GetValueOrDefault(disk.Id))
            > Math.Max(count, _context.Options.OutageSampleSize) / 32;

    private async Task PublishCountAsync(DiskId disk, long count, CancellationToken cancellationToken)
    {
        try
        {
            await _context.Catalog.WriteStatisticAsync(
                CountNameOf(disk),
                count.ToString(CultureInfo.InvariantCulture),
                cancellationToken
            );
            _publishedCounts[disk] = count;
        }
        catch (IOException e)
        {
            JobState.Current?.ReportFailure($"Failed to record the number of shards on disk {disk}: {e.Message}");
        }
    }

    [LoggerMessage(
        4980,
        LogLevel.Warning,
        "Searching for shards that are missing from disk {Path}, because {Evidence}"
    )]
    private static partial void LogSearching(ILogger logger, string path, string evidence);

    [LoggerMessage(8750, LogLevel.Information, "Checked {Shards} shards on {Disks} disks in {Seconds} seconds")]
    private static partial void LogSearched(ILogger logger, long shards, int disks, long seconds);

    private sealed record Search(DateTimeOffset StartedAt, long EndedAt, TimeSpan Duration);
}
