namespace BleepStore.Storage.Local.Packs;

/// <summary>Defines version 1 of the pack file format. A pack holds many small blobs, each in its own entry.</summary>
/// <remarks>
/// All numbers are little-endian, every checksum is CRC-32C. Headers and entries begin at multiples of 512 bytes, so that a write never
/// touches a sector that contains acknowledged data.
/// <code>
/// header    64 bytes at offset 0, duplicated at 512:
///             0  magic         "BleepPck"
///             8  version       u16, 1
///            10  header size   u16, 64
///            12  kind          u32, 0 = appended, 1 = compacted (entries have moved)
///            16  pack id       16 random bytes
///            32  number        u64, as in the file's name
///            40  length        u64, file length if compacted, otherwise 0
///            48  zero          12 bytes
///            60  checksum      of the preceding 60 bytes
/// entries   starting at offset 1,024:
///   header  64 bytes:
///             0  magic         "BleepEnt"
///             8  version       u16, 1
///            10  header size   u16, 64
///            12  zero          4 bytes
///            16  blob id       16 bytes, big-endian
///            32  length        u64, bytes of the blob's data
///            40  origin        u64, the entry's original offset, as stored in its locator
///            48  checksum      of the pack id (16 bytes), the current offset (u64) and the preceding 48 bytes
///            52  zero          4 bytes
///            56  state         8 bytes, not in the checksum: zero for a live blob, "BleepDel" for a dead one
///   blob    data and trailer, as defined by BlobLayout
///   zero    up to the next multiple of 512
/// </code>
/// The pack id is part of every entry header's checksum and is never shown to clients, so uploaded data cannot be mistaken for an entry. An
/// entry is corrupt if its state field holds anything other than zero or "BleepDel". When an entry is deleted, the whole 4 KiB pages after
/// its header may be released by punching a hole in the file, and the rest of its blob is zeroed.
/// </remarks>
internal static class PackLayout
{
    public const int Sector = 512;
    public const long FirstEntry = 2 * Sector;
    public const int HeaderSize = 64;

    /// <summary>The granularity of hole punching.</summary>
    public const int Page = 4096;

    public static long RoundUp(long length, int unit = Sector) => (length + unit - 1) / unit * unit;

    /// <summary>Returns the entry size for a data length, including padding.</summary>
    public static long EntryLength(long length) => RoundUp(HeaderSize + BlobLayout.StoredLength(length));

    public static bool CanBeEntry(long offset) => offset >= FirstEntry && offset % Sector == 0;

    /// <summary>Returns the page-aligned range that can be freed when an entry is deleted.</summary>
    public static (long Start, long Length) Freeable(long offset, long length)
    {
        long start = RoundUp(offset + HeaderSize, Page);
        long end = (offset + EntryLength(length)) / Page * Page;
        return (start, Math.Max(0, end - start));
    }
}
