using System.Buffers.Binary;
using System.IO.Compression;
using System.Numerics;
using BleepStore.Storage.Checksums;

namespace BleepStore.Storage;

/// <summary>A thread-safe bitmap of blob ids. Ids are sequential within a boot, so a million ids take about 130 KB.</summary>
internal sealed class BlobIdSet
{
    private const int PageBits = 12;
    private const int PageWords = (1 << PageBits) / 64;
    private const int PageBytes = 16 + (PageWords * sizeof(ulong));

    private readonly Lock _lock = new();
    private readonly SortedDictionary<UInt128, ulong[]> _pages = [];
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
            var (page, word, bit) = PlaceOf(id);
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
            var (page, word, bit) = PlaceOf(id);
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
            var (page, word, bit) = PlaceOf(id);
            return _pages.TryGetValue(page, out var words) && (words[word] & bit) != 0;
        }
    }

    public void UnionWith(BlobIdSet other)
    {
        foreach (var id in other.ToArray())
        {
            Add(id);
        }
    }

    /// <summary>Returns the ids in ascending order.</summary>
    public BlobId[] ToArray()
    {
        lock (_lock)
        {
            var ids = new BlobId[_count];
            var next = 0;
            foreach (var (page, words) in _pages)
            {
                for (var word = 0; word < PageWords; word++)
                {
                    for (var bits = words[word]; bits != 0; bits &= bits - 1)
                    {
                        ids[next++] = new BlobId((page << PageBits) | (uint)((word * 64) + BitOperations.TrailingZeroCount(bits)));
                    }
                }
            }

            return ids;
        }
    }

    /// <summary>
    /// Serializes the set as compressed pages followed by their CRC-32C. Each page is a 16-byte big-endian page number and a 512-byte little-endian
    /// bitmap.
    /// </summary>
    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using (var compressed = new ZLibStream(bytes, CompressionLevel.Fastest, leaveOpen: true))
        {
            lock (_lock)
            {
                var page = new byte[PageBytes];
                foreach (var (number, words) in _pages)
                {
                    BinaryPrimitives.WriteUInt128BigEndian(page, number);
                    for (var word = 0; word < PageWords; word++)
                    {
                        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(16 + (word * sizeof(ulong))), words[word]);
                    }

                    compressed.Write(page);
                }
            }
        }

        Span<byte> checksum = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Append(0, bytes.GetBuffer().AsSpan(0, (int)bytes.Length)));
        bytes.Write(checksum);
        return bytes.ToArray();
    }

    /// <summary>Deserializes the output of <see cref="ToBytes"/>.</summary>
    /// <exception cref="InvalidDataException">The data is corrupt or truncated.</exception>
    public static BlobIdSet Parse(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < sizeof(uint) || BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[^sizeof(uint)..]) != Crc32C.Append(0, bytes.Span[..^sizeof(uint)]))
        {
            throw new InvalidDataException("The blob id set has an invalid checksum.");
        }

        var set = new BlobIdSet();
        using var compressed = new ZLibStream(new MemoryStream(bytes[..^sizeof(uint)].ToArray()), CompressionMode.Decompress);
        var page = new byte[PageBytes];
        for (int read; (read = compressed.ReadAtLeast(page, PageBytes, throwOnEndOfStream: false)) > 0;)
        {
            if (read < PageBytes)
            {
                throw new InvalidDataException("The blob id set is truncated.");
            }

            var words = new ulong[PageWords];
            for (var word = 0; word < PageWords; word++)
            {
                words[word] = BinaryPrimitives.ReadUInt64LittleEndian(page.AsSpan(16 + (word * sizeof(ulong))));
                set._count += BitOperations.PopCount(words[word]);
            }

            set._pages[BinaryPrimitives.ReadUInt128BigEndian(page)] = words;
        }

        return set;
    }

    private static (UInt128 Page, int Word, ulong Bit) PlaceOf(BlobId id)
    {
        var within = (int)(ulong)(id.Value & ((1 << PageBits) - 1));
        return (id.Value >> PageBits, within / 64, 1UL << (within % 64));
    }
}
