using System.IO.Compression;
using System.Security.Cryptography;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Reads and writes the files that only save work, because they can be rebuilt. Each is a zlib stream, followed by its SHA-256.</summary>
internal static class DerivedFiles
{
    /// <summary>Returns null if the file is damaged.</summary>
    public static async Task<BinaryReader?> OpenAsync(
        BackupRepository repository,
        string file,
        CancellationToken cancellationToken
    )
    {
        var bytes = await repository.ReadAllAsync(file, cancellationToken) ?? [];
        var length = bytes.Length - SHA256.HashSizeInBytes;
        if (length < 0 || !bytes.AsSpan(length).SequenceEqual(SHA256.HashData(bytes.AsSpan(0, length))))
        {
            return null;
        }

        return new BinaryReader(
            new BufferedStream(new ZLibStream(new MemoryStream(bytes, 0, length), CompressionMode.Decompress))
        );
    }

    /// <summary>Returns false if the target is full, which must not stop a prune.</summary>
    public static async Task<bool> TryWriteAsync(
        BackupRepository repository,
        string file,
        Action<BinaryWriter> write,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await repository.Target.WriteAsync(file, Encode(write), cancellationToken);
            return true;
        }
        catch (BackupTargetException e) when (e.IsFull)
        {
            return false;
        }
    }

    private static byte[] Encode(Action<BinaryWriter> write)
    {
        using var output = new MemoryStream();
        using (var writer = new BinaryWriter(new BufferedStream(new ZLibStream(output, CompressionLevel.Fastest))))
        {
            write(writer);
        }

        var bytes = output.ToArray();
        return [.. bytes, .. SHA256.HashData(bytes)];
    }
}
