using System.Buffers.Binary;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups;

/// <summary>A sequence of encoded rows, each prefixed with its length (u32, little-endian).</summary>
internal sealed class RowStream
{
    private readonly SnapshotRowEncoding _encoding = new();
    private byte[] _bytes = new byte[1 << 20];

    /// <summary>The rows added since the last <see cref="Clear"/>.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    public int Length { get; private set; }

    /// <summary>Appends a row and returns its encoding without the length prefix.</summary>
    public ReadOnlySpan<byte> Add(SnapshotRow row)
    {
        var encoded = _encoding.Encode(row);
        var end = Length + sizeof(int) + encoded.Length;
        if (end > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Max(end, 2 * _bytes.Length));
        }

        BinaryPrimitives.WriteInt32LittleEndian(_bytes.AsSpan(Length), encoded.Length);
        encoded.CopyTo(_bytes.AsSpan(Length + sizeof(int)));
        Length = end;
        return encoded;
    }

    public void Clear() => Length = 0;

    public static List<SnapshotRow> Read(ReadOnlySpan<byte> bytes)
    {
        var rows = new List<SnapshotRow>();
        while (!bytes.IsEmpty)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(bytes);
            rows.Add(SnapshotRowEncoding.Decode(bytes.Slice(sizeof(int), length)));
            bytes = bytes[(sizeof(int) + length)..];
        }

        return rows;
    }
}
