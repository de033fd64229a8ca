using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using BleepStore.Storage.Checksums;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>Decompresses S2, which extends Snappy's framing format with larger blocks and copies that repeat the last offset.</summary>
internal static class S2
{
    private const int MaxBlockBytes = 4 << 20;
    private const int ChecksumBytes = 4;
    private const byte Compressed = 0;
    private const byte Uncompressed = 1;
    private const byte FirstSkippable = 0x80;

    /// <summary>Decompresses and verifies one block at a time.</summary>
    /// <exception cref="InvalidDataException">The data is corrupt.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Decompress(IEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        using var input = new BlockStream(blocks);
        var header = new byte[4];
        while (input.TryFill(header))
        {
            var length = (int)(BinaryPrimitives.ReadUInt32LittleEndian(header) >> 8);
            using var buffer = MemoryPool<byte>.Shared.Rent(length);
            var chunk = buffer.Memory[..length];
            Require(input.TryFill(chunk.Span));
            if (header[0] >= FirstSkippable)
            {
                continue;
            }

            Require(header[0] is Compressed or Uncompressed && length >= ChecksumBytes);
            if (header[0] == Uncompressed)
            {
                yield return Verify(chunk[ChecksumBytes..], chunk.Span);
                continue;
            }

            ReadOnlySpan<byte> elements = chunk.Span[ChecksumBytes..];
            var size = Varint.Read(ref elements);
            Require(size <= MaxBlockBytes);
            using var output = MemoryPool<byte>.Shared.Rent(size);
            Decode(elements, output.Memory.Span[..size]);
            yield return Verify(output.Memory[..size], chunk.Span);
        }
    }

    private static ReadOnlyMemory<byte> Verify(ReadOnlyMemory<byte> data, ReadOnlySpan<byte> checksum)
    {
        var masked = BitOperations.RotateRight(Crc32C.Append(0, data.Span), 15) + 0xA282EAD8;
        Require(masked == BinaryPrimitives.ReadUInt32LittleEndian(checksum));
        return data;
    }

    private static void Decode(ReadOnlySpan<byte> input, Span<byte> output)
    {
        var written = 0;
        var offset = 0;
        while (!input.IsEmpty)
        {
            var tag = Take(ref input, 1);
            int length;
            if ((tag & 3) == 0)
            {
                var code = tag >> 2;
                length = 1 + (code < 60 ? code : Take(ref input, code - 59));
                Require(length <= input.Length && length <= output.Length - written);
                input[..length].CopyTo(output[written..]);
                input = input[length..];
            }
            else
            {
                length = ReadCopy(tag, ref input, ref offset);
                Require(offset > 0 && offset <= written && length <= output.Length - written);
                Repeat(output.Slice(written - offset, offset + length), offset);
            }

            written += length;
        }

        Require(written == output.Length);
    }

    /// <summary>Returns the length of a copy, and sets its offset unless it repeats the last one.</summary>
    private static int ReadCopy(int tag, ref ReadOnlySpan<byte> input, ref int offset)
    {
        if ((tag & 3) != 1)
        {
            offset = Take(ref input, (tag & 3) == 2 ? 2 : 4);
            return 1 + (tag >> 2);
        }

        var code = (tag >> 2) & 7;
        var stated = ((tag >> 5) << 8) | Take(ref input, 1);
        if (stated != 0)
        {
            offset = stated;
            return 4 + code;
        }

        return code switch
        {
            5 => 8 + Take(ref input, 1),
            6 => 260 + Take(ref input, 2),
            7 => 65_540 + Take(ref input, 3),
            _ => 4 + code,
        };
    }

    /// <summary>Fills a window by repeating its first bytes.</summary>
    private static void Repeat(Span<byte> window, int filled)
    {
        for (; filled < window.Length; filled *= 2)
        {
            window[..Math.Min(filled, window.Length - filled)].CopyTo(window[filled..]);
        }
    }

    private static int Take(ref ReadOnlySpan<byte> input, int bytes)
    {
        Require(bytes <= input.Length);
        var value = 0;
        for (var index = 0; index < bytes; index++)
        {
            value |= input[index] << (8 * index);
        }

        Require(value is >= 0 and <= MaxBlockBytes);
        input = input[bytes..];
        return value;
    }

    private static void Require(bool condition)
    {
        if (!condition)
        {
            throw new InvalidDataException("The compressed data is corrupt.");
        }
    }
}
