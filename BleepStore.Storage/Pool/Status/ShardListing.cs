namespace BleepStore.Storage.Pool.Status;

/// <summary>
/// A compact record of the shards that a disk has listed. Blob IDs are sequential within one server run, so it takes about one byte per
/// ID. That byte is a digest of the shard's index, locator and length, which also reveals a shard that is outdated or truncated.
/// </summary>
internal sealed class ShardListing
{
    private const int PageBits = 9;
    private const int PageSize = 1 << PageBits;

    // A prime, so that truncating a shard by a round number of bytes always changes the digest.
    private const int Digests = 251;

    private readonly Dictionary<UInt128, byte[]> _pages = [];

    public long SizeBytes => (long)_pages.Count * PageSize;

    public void Add(Shard shard)
    {
        // A file without data was probably truncated, and its digest could match by chance.
        if (shard.Length <= 0)
        {
            return;
        }

        if (!_pages.TryGetValue(shard.Blob.Value >> PageBits, out var page))
        {
            _pages.Add(shard.Blob.Value >> PageBits, page = new byte[PageSize]);
        }

        page[IndexOf(shard)] = DigestOf(shard);
    }

    /// <summary>Returns false if the shard was not listed, or if the disk listed another shard of the same blob after it.</summary>
    public bool Contains(Shard shard) => _pages.TryGetValue(shard.Blob.Value >> PageBits, out var page) && page[IndexOf(shard)] == DigestOf(shard);

    private static int IndexOf(Shard shard) => (int)(ulong)(shard.Blob.Value & (PageSize - 1));

    private static byte DigestOf(Shard shard)
        => (byte)(1 + ((shard.Length + shard.Index + (32 * shard.DataShards) + (uint)StringComparer.Ordinal.GetHashCode(shard.Locator)) % Digests));
}
