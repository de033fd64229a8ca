using System.Collections.Immutable;

namespace BleepStore.Storage.Pool.Indexing;

/// <summary>A blob that was moved, or attached after its ID had been sealed, and whose index pages have not been updated yet.</summary>
/// <param name="Disks">The disks that gained or lost a shard.</param>
/// <param name="Losing">Those of the disks that lost one.</param>
/// <param name="Stored">The value that the row had when it was read.</param>
internal sealed record LooseBlob(BlobId Id, ImmutableArray<DiskId> Disks, ImmutableArray<DiskId> Losing, string Stored);

/// <summary>
/// The rows of the shard index (ADR 53). Each shard of a blob in use has an unsealed ID, a loose row that names its disk, or an entry in
/// its disk's page. A shard passes through these states in that order, so a reader that reads them in that order misses none.
/// </summary>
internal interface IIndexCatalog
{
    /// <summary>Returns the sealed IDs. There are none once an earlier release has started, because it does not maintain the index.</summary>
    ValueTask<IndexCoverage> ReadCoverageAsync(CancellationToken cancellationToken);

    /// <summary>Returns the term in which IDs can be sealed.</summary>
    ValueTask<uint> BeginAsync(CancellationToken cancellationToken);

    /// <summary>Voids the seals, so that the blobs are scanned until the index has been built again.</summary>
    ValueTask DiscardAsync(CancellationToken cancellationToken);

    /// <summary>Lists the series of IDs that no running server is generating, and that are not sealed yet. Each is sealed from its start.</summary>
    /// <param name="ownBoot">This server's boot, which the metadata of a single node does not list as running.</param>
    ValueTask<List<BlobRange>> ListEndedSeriesAsync(
        uint ownBoot,
        IndexCoverage coverage,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// From now on, a blob of the series up to this ID gets a loose row when it is attached. A later scan sees the blobs that were attached before.
    /// </summary>
    ValueTask FenceAsync(BlobId through, CancellationToken cancellationToken);

    /// <summary>Records that the series is in the index from its start up to this ID.</summary>
    ValueTask SealAsync(uint term, BlobId through, CancellationToken cancellationToken);

    /// <summary>Lists a disk's pages by number, starting at <paramref name="first"/>.</summary>
    ValueTask<ImmutableArray<IndexPage>> ListPagesAsync(
        DiskId disk,
        UInt128 first,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Returns a page, which is empty if its row does not exist.</summary>
    ValueTask<IndexPage> ReadPageAsync(DiskId disk, UInt128 number, CancellationToken cancellationToken);

    /// <summary>Adds entries to a page. A few entries cost the same however large the page is.</summary>
    ValueTask AddEntriesAsync(
        DiskId disk,
        UInt128 number,
        IEnumerable<uint> entries,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Stores a page. Returns false if it has been stored since it was read. Entries that were added in between are kept, even if this page lacks them.
    /// </summary>
    ValueTask<bool> TryWritePageAsync(IndexPage page, CancellationToken cancellationToken);

    ValueTask<ImmutableArray<LooseBlob>> ListLooseAsync(BlobId? after, int limit, CancellationToken cancellationToken);

    /// <summary>Removes loose rows, but keeps any that have been written since they were read.</summary>
    ValueTask RemoveLooseAsync(IEnumerable<LooseBlob> blobs, CancellationToken cancellationToken);
}
