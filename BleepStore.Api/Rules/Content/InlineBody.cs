using System.Buffers.Binary;
using BleepStore.Storage;
using BleepStore.Storage.Checksums;

namespace BleepStore.Api.Rules.Content;

/// <summary>
/// The storage format of an inline segment: the data (encrypted or plaintext), followed by a 4-byte little-endian CRC-32C of the blob ID and data.
/// The checksum detects corrupt or misplaced rows in any metadata engine.
/// </summary>
internal static class InlineBody
{
    /// <summary>The checksum size in bytes.</summary>
    public const int SealBytes = 4;

    private const int BlobIdBytes = 16;

    /// <summary>Writes the checksum to the last <see cref="SealBytes"/> bytes of <paramref name="bytes"/>.</summary>
    public static void Seal(BlobId id, Span<byte> bytes)
        => BinaryPrimitives.WriteUInt32LittleEndian(bytes[^SealBytes..], Checksum(id, bytes[..^SealBytes]));

    /// <summary>Verifies a stored row and returns its data.</summary>
    /// <param name="sealedBytes">The stored data, including the checksum.</param>
    /// <param name="length">The expected length, excluding the checksum.</param>
    /// <exception cref="BlobCorruptException">The length or checksum does not match.</exception>
    public static ReadOnlyMemory<byte> Open(BlobId id, ReadOnlyMemory<byte> sealedBytes, long length)
    {
        if (sealedBytes.Length != length + SealBytes)
        {
            throw new BlobCorruptException(id, $"inline data has {sealedBytes.Length} bytes instead of {length + SealBytes}");
        }

        var plain = sealedBytes[..^SealBytes];
        return BinaryPrimitives.ReadUInt32LittleEndian(sealedBytes.Span[^SealBytes..]) == Checksum(id, plain.Span)
            ? plain
            : throw new BlobCorruptException(id, "checksum mismatch in inline data");
    }

    private static uint Checksum(BlobId id, ReadOnlySpan<byte> plain)
    {
        Span<byte> place = stackalloc byte[BlobIdBytes];
        BinaryPrimitives.WriteUInt128BigEndian(place, id.Value);
        return Crc32C.Append(Crc32C.Append(0, place), plain);
    }
}
