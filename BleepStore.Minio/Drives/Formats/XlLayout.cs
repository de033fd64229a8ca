namespace BleepStore.Minio.Drives.Formats;

/// <summary>One part of a version.</summary>
/// <param name="StoredBytes">The size after compression and encryption.</param>
/// <param name="UploadedBytes">The size that the client stated, or -1.</param>
internal readonly record struct XlPart(int Number, long StoredBytes, long UploadedBytes);

/// <summary>How a version's data is divided into parts, and each part into shards.</summary>
/// <param name="Directory">The name of the directory with the part files.</param>
/// <param name="ShardByDrive">The zero-based number of the shard on each drive of the erasure set.</param>
internal sealed record XlLayout(Guid Directory, int DataShards, int BlockBytes, int[] ShardByDrive, XlPart[] Parts)
{
    public const int MaxShards = 16;
    public const long MaxPartBytes = 1L << 46;

    private const int MaxBlockBytes = 10 << 20;
    private const int MaxParts = 10_000;

    public static XlLayout Parse(MessagePackMap body, Guid directory)
    {
        if (body.Get<long>("EcAlgo") != 1 || body.Get<long>("CSumAlgo") != 1)
        {
            throw new InvalidDataException("xl.meta names an unsupported erasure code or hash.");
        }

        // EcIndex also states a drive's shard, but it is wrong after an object was copied onto itself.
        var shards = Array.ConvertAll(body.List<long>("EcDist"), shard => (int)(shard - 1));
        var dataShards = body.Get<long>("EcM");
        var blockBytes = body.Get<long>("EcBSize");
        var isValid =
            shards.Length <= MaxShards
            && shards.Order().SequenceEqual(Enumerable.Range(0, shards.Length))
            && dataShards > 0
            && dataShards <= shards.Length
            && blockBytes is > 0 and <= MaxBlockBytes;
        return isValid
            ? new XlLayout(directory, (int)dataShards, (int)blockBytes, shards, ReadParts(body))
            : throw new InvalidDataException("xl.meta has an invalid erasure code.");
    }

    public bool Matches(XlLayout? other) =>
        other is not null
        && (Directory, DataShards, BlockBytes) == (other.Directory, other.DataShards, other.BlockBytes)
        && ShardByDrive.SequenceEqual(other.ShardByDrive)
        && Parts.SequenceEqual(other.Parts);

    /// <summary>Returns how many bytes of a block each shard holds.</summary>
    public int FrameBytes(long blockBytes) => (int)((blockBytes + DataShards - 1) / DataShards);

    /// <summary>Returns how many bytes of a shard, including hashes, hold the first bytes of a part.</summary>
    public long ShardBytes(long storedBytes)
    {
        var (blocks, rest) = Math.DivRem(storedBytes, BlockBytes);
        var lastFrame = rest > 0 ? HighwayHash.Bytes + FrameBytes(rest) : 0;
        return (blocks * (HighwayHash.Bytes + FrameBytes(BlockBytes))) + lastFrame;
    }

    private static XlPart[] ReadParts(MessagePackMap body)
    {
        var numbers = body.List<long>("PartNums");
        var stored = body.List<long>("PartSizes");
        var uploaded = body.List<long>("PartASizes");
        var isValid =
            numbers.Length <= MaxParts
            && stored.Length == numbers.Length
            && uploaded.Length == numbers.Length
            && stored.All(size => size is >= 0 and <= MaxPartBytes)
            && stored.Sum() == body.Get<long>("Size");
        return isValid
            ? [.. numbers.Select((number, index) => new XlPart((int)number, stored[index], uploaded[index]))]
            : throw new InvalidDataException("xl.meta has an invalid list of parts.");
    }
}
