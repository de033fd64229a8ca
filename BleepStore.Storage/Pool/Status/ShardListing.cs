using BleepStore.Storage.Pool.Indexing;

namespace BleepStore.Storage.Pool.Status;

/// <summary>The shards of one disk as entries of the shard index, at about four bytes each. Not thread-safe while it changes.</summary>
internal sealed class ShardListing
{
    private readonly Dictionary<UInt128, List<uint>> _pages = [];

    // The shards that were listed without a length, as the entries that they would have with a length of 0.
    private readonly Dictionary<UInt128, List<uint>> _names = [];

    public long Count { get; private set; }

    /// <summary>A hash of all entries that does not depend on their order.</summary>
    public ulong Fingerprint { get; private set; }

    /// <summary>The numbers of the pages that have an entry, in ascending order.</summary>
    public IEnumerable<UInt128> Pages => _pages.Keys.Order();

    /// <summary>The numbers of the pages that have shards without a length. Those shards count only after <see cref="AddLengths"/>.</summary>
    public IEnumerable<UInt128> PagesWithoutLengths => _names.Keys;

    /// <summary>Collects the listing of a disk.</summary>
    public static async ValueTask<ShardListing> ReadAsync(IAsyncEnumerable<Shard> shards, SearchProgress progress)
    {
        var listing = new ShardListing();
        await foreach (var shard in shards)
        {
            // A file without data was probably truncated, and its digest could match by chance.
            if (shard.Length > 0)
            {
                listing.Add(listing._pages, IndexPage.NumberOf(shard.Blob), IndexPage.EntryOf(shard));
            }
            else if (shard.Length == Shard.UnknownLength)
            {
                listing.Add(listing._names, IndexPage.NumberOf(shard.Blob), NameOf(shard));
            }

            progress.CountListed();
        }

        foreach (var entries in listing._pages.Values.Concat(listing._names.Values))
        {
            entries.Sort();
        }

        return listing;
    }

    /// <summary>Lists the shards that a disk's index pages record.</summary>
    public static async ValueTask<ShardListing> ReadAsync(
        IIndexCatalog index,
        DiskId disk,
        CancellationToken cancellationToken
    )
    {
        var listing = new ShardListing();
        var coverage = await index.ReadCoverageAsync(cancellationToken);
        await foreach (var page in index.ListPagesAsync(disk, BlobRange.All, cancellationToken))
        {
            foreach (var entry in page.Entries.Where(entry => coverage.Contains(IndexPage.BlobOf(page.Number, entry))))
            {
                listing.Add(listing._pages, page.Number, entry);
            }
        }

        return listing;
    }

    public bool Contains(Shard shard) =>
        _pages.GetValueOrDefault(IndexPage.NumberOf(shard.Blob))?.BinarySearch(IndexPage.EntryOf(shard)) >= 0;

    /// <summary>Returns the entries of a page in ascending order.</summary>
    public IReadOnlyList<uint> EntriesOf(UInt128 page) => _pages.GetValueOrDefault(page) ?? [];

    /// <summary>Returns the blobs of a page's shards that have no length.</summary>
    public IEnumerable<BlobId> ListBlobsWithoutLengths(UInt128 page) =>
        (_names.GetValueOrDefault(page) ?? []).Select(name => IndexPage.BlobOf(page, name));

    /// <summary>
    /// Gives each shard of a page that has no length the length that the metadata records for the same name. A name includes the shard's
    /// index and code, so an outdated shard matches none. It is dropped, like every other name that the metadata does not expect.
    /// </summary>
    /// <param name="recorded">The shards of the page's blobs that the metadata places on this disk.</param>
    /// <returns>The number of shards that had no length.</returns>
    public int AddLengths(UInt128 page, IEnumerable<Shard> recorded)
    {
        if (!_names.Remove(page, out var names))
        {
            return 0;
        }

        var present = recorded.Where(shard => shard.Locator.Length == 0 && names.BinarySearch(NameOf(shard)) >= 0);
        List<uint> entries = [.. EntriesOf(page).Concat(present.Select(IndexPage.EntryOf)).Order()];
        _pages[page] = entries;
        return names.Count;
    }

    private static uint NameOf(Shard shard) => IndexPage.EntryOf(shard with { Length = 0 });

    private void Add(Dictionary<UInt128, List<uint>> pages, UInt128 page, uint entry)
    {
        if (!pages.TryGetValue(page, out var entries))
        {
            pages.Add(page, entries = []);
        }

        entries.Add(entry);
        Count++;
        Fingerprint = unchecked(
            Fingerprint + Mix(Mix(Mix((ulong)(page >> 64)) + (ulong)(page & ulong.MaxValue)) + entry)
        );

        // The finalizer of the SplitMix64 generator.
        static ulong Mix(ulong bits)
        {
            bits = unchecked((bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9);
            bits = unchecked((bits ^ (bits >> 27)) * 0x94D049BB133111EB);
            return bits ^ (bits >> 31);
        }
    }
}
