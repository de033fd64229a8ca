using System.Buffers.Binary;
using BleepStore.Storage.Checksums;

namespace BleepStore.Storage.Gateways;

/// <summary>The format of a blob at a provider: a sequence of independently verifiable chunks.</summary>
internal abstract class StoredForm
{
    /// <summary>The number of data bytes per chunk. The last chunk may be shorter.</summary>
    public abstract int DataSize { get; }

    /// <summary>The number of checksum bytes after each chunk's data.</summary>
    public abstract int ChecksumSize { get; }

    /// <summary>The stored size of a full chunk.</summary>
    public int PieceSize => DataSize + ChecksumSize;

    /// <summary>Converts a data length to the stored length.</summary>
    public long StoredLength(long length) => length + ((length + DataSize - 1) / DataSize * ChecksumSize);

    /// <summary>Verifies a chunk's content and position against its checksum.</summary>
    public abstract bool IsWhole(long piece, ReadOnlySpan<byte> stored);
}

/// <summary>Frames with checksums, see <see cref="FrameLayout"/>.</summary>
/// <param name="sealedAs">The blob id that seeds the checksums. A server-side copy keeps the id of its source.</param>
internal sealed class FramedForm(BlobId sealedAs) : StoredForm
{
    public BlobId SealedAs => sealedAs;

    public override int DataSize => FrameLayout.DataSize;

    public override int ChecksumSize => FrameLayout.ChecksumSize;

    public override bool IsWhole(long piece, ReadOnlySpan<byte> stored) => FrameLayout.IsWhole(sealedAs, piece, stored);
}

/// <summary>Unmodified data that other programs can read. The metadata holds a little-endian CRC-32C for each MiB.</summary>
internal sealed class PlainForm(ReadOnlyMemory<byte> checksums) : StoredForm
{
    /// <summary>The number of bytes covered by each checksum.</summary>
    public const int Piece = 1 << 20;

    public ReadOnlyMemory<byte> Checksums => checksums;

    public override int DataSize => Piece;

    public override int ChecksumSize => 0;

    public override bool IsWhole(long piece, ReadOnlySpan<byte> stored)
        => (piece + 1) * sizeof(uint) <= checksums.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(checksums.Span[(int)(piece * sizeof(uint))..]) == Crc32C.Append(0, stored);
}
