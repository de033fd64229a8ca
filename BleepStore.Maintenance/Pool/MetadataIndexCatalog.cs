using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Indexing;

namespace BleepStore.Maintenance.Pool;

/// <summary>Stores the shard index in the metadata, as the rows of <see cref="PoolIndexRows"/>.</summary>
internal sealed class MetadataIndexCatalog(IMetadataStore metadata, TimeProvider time) : IIndexCatalog
{
    private const int RowsPerCommand = 256;

    private readonly IndexPageRows _pages = new(metadata, time);

    public async ValueTask<IndexCoverage> ReadCoverageAsync(CancellationToken cancellationToken)
    {
        var ranges = new List<BlobRange>();
        if (await FindTermAsync(cancellationToken) is { } term)
        {
            var rows = metadata.EnumeratePropertiesAsync(PoolIndexRows.MarkPrefix, after: null, cancellationToken);
            await foreach (var (name, value) in rows)
            {
                var mark = PoolIndexRows.DecodeMark(value);
                if (mark.Term == term && mark.Sealed != UInt128.Zero)
                {
                    ranges.Add(new BlobRange(PoolIndexRows.Parse(name), mark.Sealed));
                }
            }
        }

        return new IndexCoverage(ranges);
    }

    public async ValueTask<uint> BeginAsync(CancellationToken cancellationToken) =>
        await FindTermAsync(cancellationToken)
        ?? await metadata.ExecuteAsync(new BeginIndexTerm { Time = time.GetUtcNow() }, cancellationToken);

    public async ValueTask DiscardAsync(CancellationToken cancellationToken)
    {
        using var consistency = ReadConsistency.RequireLatest();
        for (
            var isDone = false;
            !isDone && await metadata.FindPropertyAsync(PoolIndexRows.Term, cancellationToken) is { } stored;

        )
        {
            var term = PoolIndexRows.DecodeTerm(stored);
            var next = PoolIndexRows.Encode(term.Next(term.LatestBoot));
            isDone = await metadata.ExecuteAsync(
                new UpdateProperty
                {
                    Time = time.GetUtcNow(),
                    Name = PoolIndexRows.Term,
                    Expected = stored,
                    Value = next,
                },
                cancellationToken
            );
        }
    }

    public async ValueTask<List<BlobRange>> ListEndedSeriesAsync(
        uint ownBoot,
        IndexCoverage coverage,
        CancellationToken cancellationToken
    )
    {
        // Read the boots first, so that a server that starts in between does not appear to have stopped.
        using var consistency = ReadConsistency.RequireLatest();
        var boots = (await metadata.ListBootsAsync(node: 0, cancellationToken)).Select(row => row.Boot).ToHashSet();
        var running = (await metadata.ListServersAsync(cancellationToken))
            .Servers.Select(server => server.Boot)
            .Append(ownBoot)
            .ToHashSet();

        // Imported blobs can come from boots that this database has not recorded.
        foreach (
            var gap in coverage.ListGaps(
                BlobRange.All with
                {
                    Last = BlobRange.OfBoot(boots.DefaultIfEmpty().Max()).Last,
                }
            )
        )
        {
            var rest = gap;
            while (!rest.IsEmpty)
            {
                var owners = await metadata.ListBlobOwnersAsync(rest.Before?.Value, limit: 1, cancellationToken);
                if (owners is not [var owner] || owner.BlobId > rest.Last)
                {
                    break;
                }

                var boot = new BlobId(owner.BlobId).Boot;
                boots.Add(boot);
                rest = rest.After(new BlobId(BlobRange.OfBoot(boot).Last));
            }
        }

        var unordered = BlobRange.All with { First = PoolIndexRows.FirstUnordered };
        return
        [
            .. boots
                .Except(running)
                .Order()
                .Select(BlobRange.OfBoot)
                .Append(unordered)
                .Where(series => coverage.ListGaps(series).Any()),
        ];
    }

    public async ValueTask FenceAsync(BlobId through, CancellationToken cancellationToken) =>
        await metadata.ExecuteAsync(
            new AdvanceIndexMark { Time = time.GetUtcNow(), Through = through.Value },
            cancellationToken
        );

    public async ValueTask SealAsync(uint term, BlobId through, CancellationToken cancellationToken) =>
        await metadata.ExecuteAsync(
            new AdvanceIndexMark
            {
                Time = time.GetUtcNow(),
                Through = through.Value,
                SealedInTerm = term,
            },
            cancellationToken
        );

    public ValueTask<ImmutableArray<IndexPage>> ListPagesAsync(
        DiskId disk,
        UInt128 first,
        int limit,
        CancellationToken cancellationToken
    ) => _pages.ListAsync(disk, first, limit, cancellationToken);

    public ValueTask<IndexPage> ReadPageAsync(DiskId disk, UInt128 number, CancellationToken cancellationToken) =>
        _pages.ReadAsync(disk, number, cancellationToken);

    public ValueTask AddEntriesAsync(
        DiskId disk,
        UInt128 number,
        IEnumerable<uint> entries,
        CancellationToken cancellationToken
    ) => _pages.AddAsync(disk, number, [.. entries], cancellationToken);

    public ValueTask<bool> TryWritePageAsync(IndexPage page, CancellationToken cancellationToken) =>
        _pages.TryWriteAsync(page, cancellationToken);

    public async ValueTask<ImmutableArray<LooseBlob>> ListLooseAsync(
        BlobId? after,
        int limit,
        CancellationToken cancellationToken
    )
    {
        using var consistency = ReadConsistency.RequireLatest();
        var rows = await metadata.ListPropertiesAsync(
            PoolIndexRows.LoosePrefix,
            after?.ToString(),
            limit,
            cancellationToken
        );
        return [.. rows.Select(row => ToLoose(new BlobId(PoolIndexRows.Parse(row.Key)), row.Value))];

        static LooseBlob ToLoose(BlobId id, string value)
        {
            var disks = PoolIndexRows.ContentOf(value).Split(' ');
            return new LooseBlob(
                id,
                [.. Parse(disks)],
                [.. Parse(disks.Where(disk => disk.EndsWith(PoolIndexRows.LossSuffix)))],
                value
            );
        }

        // The row copies the disks from a locator, which may be malformed.
        static IEnumerable<DiskId> Parse(IEnumerable<string> disks) =>
            disks
                .Select(text => DiskId.TryParse(text.TrimEnd(PoolIndexRows.LossSuffix), out var disk) ? disk : default)
                .Where(disk => !disk.IsNone)
                .Distinct();
    }

    public async ValueTask RemoveLooseAsync(IEnumerable<LooseBlob> blobs, CancellationToken cancellationToken)
    {
        foreach (
            var rows in blobs
                .Select(blob => new IndexRowChange(PoolIndexRows.LooseName(blob.Id.Value), blob.Stored, Content: null))
                .Chunk(RowsPerCommand)
        )
        {
            await metadata.ExecuteAsync(
                new SwapIndexRows { Time = time.GetUtcNow(), Rows = [.. rows] },
                cancellationToken
            );
        }
    }

    private async ValueTask<uint?> FindTermAsync(CancellationToken cancellationToken)
    {
        // Read the boots first, so that a server of this release that starts in between is not taken for an earlier one.
        using var consistency = ReadConsistency.RequireLatest();
        var highest = (await metadata.ListBootsAsync(node: 0, cancellationToken))
            .Select(row => row.Boot)
            .DefaultIfEmpty()
            .Max();
        if (await metadata.FindPropertyAsync(PoolIndexRows.Term, cancellationToken) is not { } value)
        {
            return null;
        }

        var term = PoolIndexRows.DecodeTerm(value);
        return term.LatestBoot >= highest ? term.Number : null;
    }
}
