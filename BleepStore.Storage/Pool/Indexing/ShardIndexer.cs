using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool.Indexing;

/// <summary>
/// Builds the shard index in the background (ADR 53). Each server seals the blob IDs of its own boot. The leader seals those of the boots
/// that have ended, and folds the loose rows into the pages. Every step can be repeated, and can run on two servers at once.
/// </summary>
/// <param name="ids">The source of this server's blob IDs.</param>
internal sealed partial class ShardIndexer(PoolContext pool, BlobIdSource ids)
{
    private const int LooseRowsPerStep = 4096;

    // A seal writes a row for each disk and two for the mark. This many blobs for each of those rows keep its share of the writes near 1%.
    private const int BlobsPerRow = 32;

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMinutes(1);

    private readonly IIndexCatalog _index = pool.Catalog.Index;
    private (BlobId Seen, UInt128 Sealed, long ReviewedAt) _own;
    private Work? _ownWork;
    private Work? _endedWork;
    private long? _endedReviewedAt;
    private long _backfilled;

    /// <summary>Seals some of the IDs that this server had generated at the previous call. Returns true if more are due.</summary>
    public async ValueTask<bool> SealOwnAsync(CancellationToken cancellationToken)
    {
        if (_ownWork is null)
        {
            await BeginOwnWorkIfDueAsync(cancellationToken);
        }

        if (_ownWork is { } work)
        {
            await SealAsync(work, cancellationToken);
            _ownWork = work.Ranges.Count > 0 ? work : null;
        }

        return _ownWork is not null;
    }

    /// <summary>Does a step of the leader's work. Returns true if more remains.</summary>
    public async ValueTask<bool> MaintainAsync(CancellationToken cancellationToken)
    {
        var hasLoose = await FoldAsync(cancellationToken);
        if (_endedReviewedAt is not { } reviewedAt || pool.Time.GetElapsedTime(reviewedAt) >= ReviewInterval)
        {
            _endedWork = await FindEndedAsync(cancellationToken);
            _endedReviewedAt = pool.Time.GetTimestamp();
        }

        _backfilled += _endedWork is { } work ? await SealAsync(work, cancellationToken) : 0;
        var hasEnded = _endedWork?.Ranges.Count > 0;
        if (!hasEnded && _backfilled > 0)
        {
            LogBackfilled(
                pool.Logger,
                _backfilled < IndexPage.Size ? LogLevel.Debug : LogLevel.Information,
                _backfilled
            );
            _backfilled = 0;
        }

        return hasLoose || hasEnded;
    }

    private async ValueTask BeginOwnWorkIfDueAsync(CancellationToken cancellationToken)
    {
        if (await FindDueAsync(cancellationToken) is not { } due)
        {
            return;
        }

        var term = await _index.BeginAsync(cancellationToken);

        var coverage = await _index.ReadCoverageAsync(cancellationToken);
        var gaps = coverage.ListGaps(BlobRange.OfBoot(due.Boot) with { Last = due.Value });
        _ownWork = new Work(term, new Queue<BlobRange>(gaps));
        _own = _own with { Sealed = due.Value, ReviewedAt = pool.Time.GetTimestamp() };
    }

    // The IDs of the previous call are used, because most of their uploads have committed by now and need no loose row.
    private async ValueTask<BlobId?> FindDueAsync(CancellationToken cancellationToken)
    {
        var previous = _own.Seen;
        var (origin, last) = ids.Issued;
        _own.Seen = last;
        if (_own.Sealed > origin.Value && pool.Time.GetElapsedTime(_own.ReviewedAt) >= ReviewInterval)
        {
            // The start of an earlier release voids the seals.
            var isValid = (await _index.ReadCoverageAsync(cancellationToken)).Contains(new BlobId(_own.Sealed));
            _own = _own with { Sealed = isValid ? _own.Sealed : UInt128.Zero, ReviewedAt = pool.Time.GetTimestamp() };
        }

        // A busy server seals whole pages, so that it writes each row once.
        var done = UInt128.Max(_own.Sealed, origin.Value);
        var batch = (uint)(pool.Options.IndexBatch ?? (BlobsPerRow * (pool.Layout.Map.Disks.Length + 2)));
        var page = IndexPage.BlobOf(IndexPage.NumberOf(previous), entry: 0).Value;
        if (previous.Boot != last.Boot)
        {
            return null;
        }

        if (previous.Value >= done + batch && (previous == last || pool.Options.IndexBatch is not null))
        {
            return previous;
        }

        return page > done + 1 ? new BlobId(page - 1) : null;
    }

    private async ValueTask<Work?> FindEndedAsync(CancellationToken cancellationToken)
    {
        var term = await _index.BeginAsync(cancellationToken);

        var coverage = await _index.ReadCoverageAsync(cancellationToken);
        var series = await _index.ListEndedSeriesAsync(ids.Issued.Last.Boot, coverage, cancellationToken);
        return new Work(term, new Queue<BlobRange>(series.SelectMany(coverage.ListGaps)));
    }

    /// <summary>Seals about one page of blobs, and returns their number.</summary>
    private async ValueTask<int> SealAsync(Work work, CancellationToken cancellationToken)
    {
        var count = 0;
        var cost = 0;
        while (cost < IndexPage.Size && work.Ranges.TryPeek(out var whole))
        {
            var blobs = new List<StoredBlob>();
            var through = new BlobId(whole.Last);
            await _index.FenceAsync(through, cancellationToken);
            await foreach (var batch in pool.Catalog.ScanAsync(whole.After(work.Cursor), cancellationToken))
            {
                blobs.AddRange(batch.Blobs);
                through = batch.Last;
                if (blobs.Count > IndexPage.Size)
                {
                    break;
                }
            }

            await AddAsync(blobs.SelectMany(blob => IndexPage.ShardsOf(blob)), cancellationToken);
            await _index.SealAsync(work.Term, through, cancellationToken);
            work.Cursor = through;
            count += blobs.Count;
            cost = cost + Math.Max(blobs.Count, BlobScans.PageSize);
            if (through.Value == whole.Last)
            {
                work.Ranges.Dequeue();
            }
        }

        return count;
    }

    private Task AddAsync(IEnumerable<(DiskId Disk, Shard Shard)> shards, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            shards.GroupBy(
                place => (place.Disk, Number: IndexPage.NumberOf(place.Shard.Blob)),
                place => IndexPage.EntryOf(place.Shard)
            ),
            BlobRepairer.Concurrency(cancellationToken),
            async (entries, token) =>
            {
                await _index.AddEntriesAsync(entries.Key.Disk, entries.Key.Number, entries, token);
                JobState.Current?.ReportProgress();
            }
        );

    /// <summary>Returns true if more loose rows may remain.</summary>
    private async ValueTask<bool> FoldAsync(CancellationToken cancellationToken)
    {
        var rows = await _index.ListLooseAsync(after: null, LooseRowsPerStep, cancellationToken);
        if (rows.IsEmpty)
        {
            return false;
        }

        await _index.BeginAsync(cancellationToken);

        await Parallel.ForEachAsync(
            rows.GroupBy(row => IndexPage.NumberOf(row.Id)),
            BlobRepairer.Concurrency(cancellationToken),
            async (loose, token) =>
            {
                // The page of a disk that has only gained shards need not be read.
                var losing = loose.SelectMany(row => row.Losing).Distinct().ToList();
                var pages = await Task.WhenAll(
                    losing.Select(disk => _index.ReadPageAsync(disk, loose.Key, token).AsTask())
                );
                var changed = loose.Select(row => row.Id).ToHashSet();
                var blobs = await pool.Catalog.FindBlobsAsync(loose.Select(row => row.Id), token);
                var gained = loose
                    .SelectMany(row => row.Disks.Except(losing), (row, disk) => (row.Id, disk))
                    .ToHashSet();
                await AddAsync(
                    blobs.SelectMany(blob =>
                        IndexPage.ShardsOf(blob).Where(place => gained.Contains((blob.Id, place.Disk)))
                    ),
                    token
                );

                // An unchanged page is written too, so that the swap of a server that has read older locators fails.
                var results = await Task.WhenAll(
                    pages.Select(page => _index.TryWritePageAsync(page.Replace(changed, blobs), token).AsTask())
                );
                await _index.RemoveLooseAsync(results.Contains(false) ? [] : loose, token);
                JobState.Current?.ReportProgress();
            }
        );
        return rows.Length == LooseRowsPerStep;
    }

    [LoggerMessage(EventId = 7240, Message = "Added {Count} existing blobs to the shard index")]
    private static partial void LogBackfilled(ILogger logger, LogLevel level, long count);

    /// <summary>The ranges that remain to be sealed, in ascending order. Each continues the sealed part of its series.</summary>
    private sealed record Work(uint Term, Queue<BlobRange> Ranges)
    {
        public BlobId? Cursor { get; set; }
    }
}
