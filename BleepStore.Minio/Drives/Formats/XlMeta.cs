using System.IO.Hashing;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>An <c>xl.meta</c> file, which lists the versions of one object key on one drive.</summary>
/// <param name="Inline">The place of each shard that is stored in the file itself, by version ID.</param>
internal sealed record XlMeta(List<XlVersion> Versions, Dictionary<string, (long Offset, long Length)> Inline)
{
    public const string FileName = "xl.meta";

    private const int MaxVersions = 100_000;

    /// <summary>Reads the file without its inline data.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt, or has an unsupported format.</exception>
    public static XlMeta Read(Stream stream)
    {
        var file = new MessagePackReader(stream);
        var header = file.ReadRaw(8);
        if (!header.AsSpan().StartsWith("XL2 "u8))
        {
            throw new InvalidDataException("xl.meta has an unknown header.");
        }

        if (header is not [.., 1, 0, 3, 0])
        {
            throw new InvalidDataException($"xl.meta has the unsupported format {header[4]}.{header[6]}.");
        }

        var index = file.Read<byte[]>();
        return file.Read<long>() == (uint)XxHash64.HashToUInt64(index)
            ? new XlMeta(ReadVersions(new MessagePackReader(index)), LocateInlineShards(file))
            : throw new InvalidDataException("The checksum of xl.meta is wrong.");
    }

    private static List<XlVersion> ReadVersions(MessagePackReader index)
    {
        var headerRevision = index.Read<long>();
        var bodyRevision = index.Read<long>();

        // MinIO wrote 2/1 in 2022, and later releases do not rewrite those files. The fields that are read here are the same.
        if (headerRevision is not (2 or 3) || bodyRevision is not (1 or 2 or 3))
        {
            throw new InvalidDataException($"xl.meta has the unsupported revision {headerRevision}/{bodyRevision}.");
        }

        var count = index.Read<long>();
        if (count is < 0 or > MaxVersions)
        {
            throw new InvalidDataException($"xl.meta lists {count} versions. The limit is {MaxVersions}.");
        }

        var versions = new List<XlVersion>();
        for (; count > 0; count--)
        {
            // A version's header only repeats fields of its body.
            index.SkipBinary();
            var version = XlVersion.Parse(new MessagePackReader(index.Read<byte[]>()).Read<MessagePackMap>());
            if (!version.IsDeleted)
            {
                versions.Add(version);
            }
        }

        return versions;
    }

    private static Dictionary<string, (long, long)> LocateInlineShards(MessagePackReader file)
    {
        var shards = new Dictionary<string, (long, long)>(StringComparer.Ordinal);
        try
        {
            var count = !file.IsAtEnd && file.Read<long>() == 1 ? file.ReadMapHeader() : 0;
            for (var left = Math.Min(count, MaxVersions); left > 0; left--)
            {
                var id = file.Read<string>();
                shards[id] = file.SkipBinary();
            }
        }
        catch (InvalidDataException)
        {
            // The versions are intact. The shards after this point count as missing when they are read.
        }

        return shards;
    }
}
