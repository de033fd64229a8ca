using BleepStore.S3.Wire.Checksums;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>Reads the S3 checksum of a version: flags, the digest and, for a multipart object, the number of parts.</summary>
internal static class XlChecksum
{
    private const int Trailer = 0x1;
    private const int Multipart = 0x40;
    private const int PartDigests = 0x80;
    private const int FullObject = 0x200;

    /// <summary>Returns the checksum as a response header, or null if the value has no digest.</summary>
    public static (string Name, string Value)? FindHeader(ReadOnlySpan<byte> stored)
    {
        var flags = Varint.Read(ref stored);
        var (algorithm, length) = (flags & ~(Trailer | Multipart | PartDigests | FullObject)) switch
        {
            0x2 => (ChecksumAlgorithm.Sha256, 32),
            0x4 => (ChecksumAlgorithm.Sha1, 20),
            0x8 => (ChecksumAlgorithm.Crc32, 4),
            0x10 => (ChecksumAlgorithm.Crc32C, 4),
            0x100 => (ChecksumAlgorithm.Crc64Nvme, 8),
            _ => throw new InvalidDataException($"Its checksum has the unsupported type {flags}."),
        };
        if (stored.Length < length)
        {
            return null;
        }

        var digest = Convert.ToBase64String(stored[..length]);
        stored = stored[length..];
        var isComposite = (flags & (Multipart | FullObject)) == Multipart && algorithm != ChecksumAlgorithm.Crc64Nvme;
        return (algorithm.Info().HeaderName, isComposite ? $"{digest}-{Varint.Read(ref stored)}" : digest);
    }
}
