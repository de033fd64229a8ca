using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>Decrypts DARE 2.0, a sequence of packages that each have a header, up to 64 KiB of AES-GCM ciphertext, and a tag.</summary>
internal static class Dare
{
    public const byte Version = 0x20;
    public const int PayloadBytes = 64 << 10;
    public const int PackageBytes = HeaderBytes + PayloadBytes + TagBytes;

    private const int HeaderBytes = 16;
    private const int TagBytes = 16;

    public static long PlaintextBytes(long storedBytes) =>
        storedBytes - ((storedBytes + PackageBytes - 1) / PackageBytes * (HeaderBytes + TagBytes));

    public static byte[] Decrypt(byte[] key, byte[] value) =>
        [.. Decrypt(key, [value], sequence: 0).SelectMany(block => block.ToArray())];

    /// <summary>Decrypts packages up to the one that is marked as final.</summary>
    /// <param name="sequence">The number of the first package.</param>
    /// <exception cref="InvalidDataException">The data is corrupt, or has another key or cipher.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Decrypt(
        byte[] key,
        IEnumerable<ReadOnlyMemory<byte>> blocks,
        uint sequence
    )
    {
        using var input = new BlockStream(blocks);
        using var aes = new AesGcm(key, TagBytes);
        using var buffer = MemoryPool<byte>.Shared.Rent(PackageBytes);
        var header = new byte[HeaderBytes];
        for (var isFinal = false; !isFinal; sequence++)
        {
            Fill(input, header);
            if (header is not [Version, 0, ..])
            {
                throw new InvalidDataException("The data is not encrypted with DARE 2.0 and AES-GCM.");
            }

            isFinal = header[4] >= 0x80;
            var length = 1 + BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(2));
            var body = buffer.Memory[..(length + TagBytes)];
            Fill(input, body.Span);
            DecryptInPlace(aes, header, sequence, body.Span);
            yield return body[..length];
        }
    }

    private static void Fill(BlockStream input, Span<byte> buffer)
    {
        if (!input.TryFill(buffer))
        {
            throw new InvalidDataException("The encrypted data is truncated.");
        }
    }

    private static void DecryptInPlace(AesGcm aes, Span<byte> header, uint sequence, Span<byte> body)
    {
        var counter = header[^4..];
        BinaryPrimitives.WriteUInt32LittleEndian(counter, BinaryPrimitives.ReadUInt32LittleEndian(counter) ^ sequence);
        try
        {
            aes.Decrypt(header[4..], body[..^TagBytes], body[^TagBytes..], body[..^TagBytes], header[..4]);
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw new InvalidDataException("The encrypted data failed authentication.", e);
        }
    }
}
