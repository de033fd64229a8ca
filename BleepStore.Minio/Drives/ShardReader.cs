using System.Buffers;
using BleepStore.Minio.Drives.Formats;
using BleepStore.Storage.Pool.Coding;

namespace BleepStore.Minio.Drives;

/// <summary>Reads the stored bytes of one part, a block at a time. Verifies each frame, and restores missing and corrupt ones from parity.</summary>
internal sealed class ShardReader : IDisposable
{
    private readonly XlLayout _layout;
    private readonly Shard[] _shards;
    private readonly byte[]?[] _frames;
    private readonly int _frameBytes;
    private string? _fault;
    private int[] _decoderInputs = [];
    private ReedSolomon? _decoder;

    private ShardReader(DriveVersion version, XlPart part)
    {
        _layout = version.Metadata.Layout!;
        _frames = new byte[_layout.ShardByDrive.Length][];
        _frameBytes = _layout.FrameBytes(Math.Min(part.StoredBytes, _layout.BlockBytes));
        _shards = [.. version.Holders.Select(Locate).OrderBy(shard => shard.Number)];

        Shard Locate(VersionHolder holder)
        {
            var number = _layout.ShardByDrive[holder.Position];
            return _layout.Parts.Length == 1 && holder.Inline.Length == _layout.ShardBytes(part.StoredBytes)
                ? new Shard(number, holder.Drive, $"{version.Directory}/{XlMeta.FileName}", holder.Inline.Offset)
                : new Shard(number, holder.Drive, $"{version.Directory}/{_layout.Directory}/part.{part.Number}", 0);
        }
    }

    /// <summary>Reads from an offset to the end of the part.</summary>
    /// <exception cref="InvalidDataException">A block has too few intact frames.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(DriveVersion version, XlPart part, long offset)
    {
        using var reader = new ShardReader(version, part);
        var layout = reader._layout;
        while (offset < part.StoredBytes)
        {
            var start = offset - (offset % layout.BlockBytes);
            var end = Math.Min(start + layout.BlockBytes, part.StoredBytes);
            var frameBytes = layout.FrameBytes(end - start);
            reader.LoadBlock(layout.ShardBytes(start), frameBytes);
            while (offset < end)
            {
                var (shard, skipped) = Math.DivRem((int)(offset - start), frameBytes);
                var count = (int)Math.Min(frameBytes - skipped, end - offset);
                yield return reader.FrameOf(shard).AsMemory(skipped, count);
                offset += count;
            }
        }
    }

    public void Dispose()
    {
        Array.ForEach(_shards, shard => shard.File?.Dispose());
        foreach (var frame in _frames.OfType<byte[]>())
        {
            ArrayPool<byte>.Shared.Return(frame);
        }
    }

    // MinIO's code is derived from a Vandermonde matrix: shard n is the value at n of the polynomial through the data shards. Lagrange
    // interpolation therefore gives each intact shard's coefficient.
    private static byte[] CoefficientsOf(int lost, int[] intact) =>
        Array.ConvertAll(intact, shard =>
            intact
                .Where(other => other != shard)
                .Select(other => GaloisField.Multiply(lost ^ other, GaloisField.Inverse(shard ^ other)))
                .Aggregate((byte)1, (product, factor) => GaloisField.Multiply(product, factor))
        );

    private byte[] FrameOf(int shard) => _frames[shard] ??= ArrayPool<byte>.Shared.Rent(_frameBytes);

    private void LoadBlock(long offset, int frameBytes)
    {
        var needed = _layout.DataShards;
        var intact = new List<int>(needed);
        foreach (var shard in _shards)
        {
            if (intact.Count < needed && TryLoadFrame(shard, offset, frameBytes))
            {
                intact.Add(shard.Number);
            }
        }

        if (intact.Count < needed)
        {
            throw new InvalidDataException($"Too few shards are intact ({intact.Count} of {needed} needed). {_fault}");
        }

        if (intact[^1] < needed)
        {
            return;
        }

        int[] lost = [.. Enumerable.Range(0, needed).Except(intact)];
        if (_decoder is null || !intact.SequenceEqual(_decoderInputs))
        {
            _decoderInputs = [.. intact];
            _decoder = new ReedSolomon(needed, lost.Select(shard => CoefficientsOf(shard, _decoderInputs)));
        }

        _decoder.Compute(Array.ConvertAll(_decoderInputs, FrameOf), Array.ConvertAll(lost, FrameOf), frameBytes);
    }

    private bool TryLoadFrame(Shard shard, long offset, int frameBytes)
    {
        Span<byte> hash = stackalloc byte[HighwayHash.Bytes];
        var frame = FrameOf(shard.Number).AsSpan(0, frameBytes);
        try
        {
            shard.File ??= shard.Drive.OpenRead(shard.Path);
            shard.File.Position = shard.Offset + offset;
            shard.File.ReadExactly(hash);
            shard.File.ReadExactly(frame);
            if (!HighwayHash.Matches(frame, hash))
            {
                throw new InvalidDataException("The data does not match its hash.");
            }

            return true;
        }
        catch (Exception e) when (Drive.IsFault(e))
        {
            _fault = shard.Drive.ReportFault(shard.Path, e);
            return false;
        }
    }

    private sealed record Shard(int Number, Drive Drive, string Path, long Offset)
    {
        public FileStream? File { get; set; }
    }
}
