using System.IO.Compression;
using System.Security.Cryptography;

namespace BleepStore.Transfer.Backups;

/// <summary>Converts between the rows of a <see cref="MetadataChunk"/> and the content of its file.</summary>
internal static class ChunkCompression
{
    public static ReadOnlyMemory<byte> Pack(ReadOnlySpan<byte> rows)
    {
        using var bytes = new MemoryStream(rows.Length / 2);
        using (var compressed = new ZLibStream(bytes, CompressionLevel.Fastest, leaveOpen: true))
        {
            compressed.Write(rows);
        }

        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    /// <summary>Returns the rows, or null if they do not match the chunk's hash.</summary>
    public static byte[]? Unpack(MetadataChunk chunk, byte[] packed)
    {
        var rows = new byte[chunk.Length];
        try
        {
            using var compressed = new ZLibStream(new MemoryStream(packed), CompressionMode.Decompress);
            compressed.ReadExactly(rows);
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            return null;
        }

        return Convert.ToHexStringLower(SHA256.HashData(rows)) == chunk.Hash ? rows : null;
    }
}
