using System.Buffers.Binary;
using BleepStore.Storage.Checksums;

namespace BleepStore.Transfer.Backups;

/// <summary>A blob, or one piece of a large blob, in a pack.</summary>
/// <param name="Key">The blob's <see cref="BackupBlob.Key"/>.</param>
/// <param name="Offset">The offset of the piece in the blob.</param>
/// <param name="Checksum">The CRC-32C of the piece.</param>
/// <param name="Position">The offset of the piece in the pack.</param>
/// <param name="Number">The position of the entry in the index.</param>
internal readonly record struct BackupPackEntry(
    UInt128 Key,
    long Offset,
    int Length,
    uint Checksum,
    int Position,
    int Number
)
{
    public bool Matches(ReadOnlySpan<byte> data) => Crc32C.Append(0, data) == Checksum;
}

/// <summary>
/// Builds a pack in memory. A pack is a backup file that holds up to <see cref="DataSize"/> bytes from many blobs. Writing a separate file
/// for each blob would be slow.
/// </summary>
/// <remarks>
/// The file format follows. The key is big-endian, and all other numbers are little-endian.
/// <code>
/// data      the concatenated pieces
/// index     32 bytes per piece: key (16), offset in the blob (u64), length (u32), CRC-32C (u32)
/// trailer   count (u32), CRC-32C of index and count (u32), "BleepBak"
/// </code>
/// </remarks>
internal sealed class BackupPack
{
    public const int DataSize = 16 << 20;
    public const int TrailerSize = 16;
    public const int MaxSize = DataSize + (MaxEntries * EntrySize) + TrailerSize;

    private const int MaxEntries = 8192;
    private const int EntrySize = 32;

    private readonly byte[] _buffer = new byte[MaxSize];
    private readonly List<BackupPackEntry> _entries = [];
    private int _length;

    public IReadOnlyList<BackupPackEntry> Entries => _entries;

    private static ReadOnlySpan<byte> Magic => "BleepBak"u8;

    public bool Fits(int count, int length) => _entries.Count + count <= MaxEntries && _length + length <= DataSize;

    /// <summary>Returns the buffer for the next piece. Fill it, then call <see cref="Add"/>.</summary>
    public Memory<byte> GetMemory(int length) => _buffer.AsMemory(_length, length);

    public void Add(UInt128 key, long offset, int length)
    {
        _entries.Add(
            new BackupPackEntry(key, offset, length, Crc32C.Append(0, GetMemory(length).Span), _length, _entries.Count)
        );
        _length += length;
    }

    /// <summary>Adds pieces of another pack, which must have been verified.</summary>
    public void AddFrom(ReadOnlyMemory<byte> pack, IEnumerable<BackupPackEntry> entries)
    {
        foreach (var entry in entries)
        {
            pack.Slice(entry.Position, entry.Length).CopyTo(GetMemory(entry.Length));
            Add(entry.Key, entry.Offset, entry.Length);
        }
    }

    /// <summary>Returns the complete file. Call <see cref="Clear"/> before adding more pieces.</summary>
    public ReadOnlyMemory<byte> Finish()
    {
        var index = WriteIndex(_entries);
        index.CopyTo(_buffer, _length);
        return _buffer.AsMemory(0, _length + index.Length);
    }

    /// <summary>Returns the checksum that the trailer has for these entries.</summary>
    public static uint ChecksumOf(IReadOnlyList<BackupPackEntry> entries) =>
        BinaryPrimitives.ReadUInt32LittleEndian(WriteIndex(entries).AsSpan(^12..));

    /// <summary>Encodes the index and trailer.</summary>
    public static byte[] WriteIndex(IReadOnlyList<BackupPackEntry> entries)
    {
        var encoded = new byte[(entries.Count * EntrySize) + TrailerSize];
        var index = encoded.AsSpan();
        for (var i = 0; i < entries.Count; i++)
        {
            var entry = entries[i];
            var bytes = index.Slice(i * EntrySize, EntrySize);
            BinaryPrimitives.WriteUInt128BigEndian(bytes, entry.Key);
            BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], entry.Offset);
            BinaryPrimitives.WriteInt32LittleEndian(bytes[24..], entry.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes[28..], entry.Checksum);
        }

        var end = entries.Count * EntrySize;
        BinaryPrimitives.WriteInt32LittleEndian(index[end..], entries.Count);
        BinaryPrimitives.WriteUInt32LittleEndian(index[(end + 4)..], Crc32C.Append(0, index[..(end + 4)]));
        Magic.CopyTo(index[(end + 8)..]);
        return encoded;
    }

    public void Clear()
    {
        _entries.Clear();
        _length = 0;
    }

    /// <summary>Returns the combined size of the index and trailer, or null if the trailer is corrupt.</summary>
    public static int? IndexLength(ReadOnlySpan<byte> trailer) =>
        trailer.Length == TrailerSize
        && trailer[8..].SequenceEqual(Magic)
        && BinaryPrimitives.ReadInt32LittleEndian(trailer) is >= 0 and <= MaxEntries and var count
            ? (count * EntrySize) + TrailerSize
            : null;

    /// <summary>Parses the index and trailer. Returns null if they are corrupt.</summary>
    public static BackupPackEntry[]? ReadIndex(ReadOnlySpan<byte> index)
    {
        if (
            index.Length < TrailerSize
            || IndexLength(index[^TrailerSize..]) != index.Length
            || BinaryPrimitives.ReadUInt32LittleEndian(index[^12..]) != Crc32C.Append(0, index[..^12])
        )
        {
            return null;
        }

        var entries = new BackupPackEntry[(index.Length - TrailerSize) / EntrySize];
        var position = 0;
        for (var i = 0; i < entries.Length; i++)
        {
            var bytes = index.Slice(i * EntrySize, EntrySize);
            entries[i] = new BackupPackEntry(
                BinaryPrimitives.ReadUInt128BigEndian(bytes),
                BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
                BinaryPrimitives.ReadInt32LittleEndian(bytes[24..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[28..]),
                position,
                i
            );
            position += entries[i].Length;
        }

        return entries;
    }
}
