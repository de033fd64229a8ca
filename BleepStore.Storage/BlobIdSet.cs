namespace BleepStore.Storage;

/// <summary>
/// A thread-safe set of blob ids, stored as a bitmap. Ids are sequential within one run of a server, so a million ids take about 130 KB.
/// </summary>
internal sealed class BlobIdSet
{
    private const int PageBits = 12;
    private const int PageWords = (1 << PageBits) / 64;

    private readonly Lock _lock = new();
    private readonly Dictionary<UInt128, ulong[]> _pages = [];
    private long _count;

    public long Count
    {
        get
        {
            lock (_lock)
            {
                return _count;
            }
        }
    }

    /// <summary>Adds an id. Returns false if it was already present.</summary>
    public bool Add(BlobId id)
    {
        lock (_lock)
        {
            var (page, word, bit) = Locate(id);
            if (!_pages.TryGetValue(page, out var words))
            {
                _pages.Add(page, words = new ulong[PageWords]);
            }

            var isNew = (words[word] & bit) == 0;
            words[word] |= bit;
            _count += isNew ? 1 : 0;
            return isNew;
        }
    }

    /// <summary>Removes an id. Returns false if it was not present.</summary>
    public bool Remove(BlobId id)
    {
        lock (_lock)
        {
            var (page, word, bit) = Locate(id);
            if (!_pages.TryGetValue(page, out var words) || (words[word] & bit) == 0)
            {
                return false;
            }

            words[word] &= ~bit;
            _count--;
            return true;
        }
    }

    public bool Contains(BlobId id)
    {
        lock (_lock)
        {
            var (page, word, bit) = Locate(id);
            return _pages.TryGetValue(page, out var words) && (words[word] & bit) != 0;
        }
    }

    private static (UInt128 Page, int Word, ulong Bit) Locate(BlobId id)
    {
        var within = (int)(ulong)(id.Value & ((1 << PageBits) - 1));
        return (id.Untagged.Value >> PageBits, within / 64, 1UL << (within % 64));
    }
}
