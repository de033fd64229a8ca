using System.Buffers.Binary;
using BleepStore.Storage.Checksums;

namespace BleepStore.Storage.Gateways;

/// <summary>Encodes a new blob's data as a sequence of frames, which are blocks of up to 64 KiB.</summary>
internal abstract class BlobEncoder
{
    /// <summary>The number of data bytes in a full frame.</summary>
    public abstract int DataSize { get; }

    /// <summary>Encodes the first <paramref name="length"/> bytes of the buffer in place and returns the encoded length.</summary>
    public abstract int Encode(Span<byte> frame, int length);

    /// <summary>The format needed to read the blob back. Valid after the last frame is encoded.</summary>
    public abstract BlobFormat Format { get; }
}

/// <summary>Appends a checksum to each frame.</summary>
internal sealed class FramedEncoder(BlobId id) : BlobEncoder
{
    private long _frames;

    public override int DataSize => FrameLayout.DataSize;

    public override BlobFormat Format { get; } = new FramedFormat(id);

    public override int Encode(Span<byte> frame, int length)
    {
        FrameLayout.WriteChecksum(id, _frames++, frame[..(length + FrameLayout.ChecksumSize)]);
        return length + FrameLayout.ChecksumSize;
    }
}

/// <summary>Leaves the data unchanged and records its checksums separately.</summary>
internal sealed class PlainEncoder : BlobEncoder
{
    private readonly List<uint> _chunkChecksums = [];
    private long _length;

    public override int DataSize => FrameLayout.FrameSize;

    public override BlobFormat Format
    {
        get
        {
            var checksums = new byte[_chunkChecksums.Count * sizeof(uint)];
            for (var i = 0; i < _chunkChecksums.Count; i++)
            {
                BinaryPrimitives.WriteUInt32LittleEndian(checksums.AsSpan(i * sizeof(uint)), _chunkChecksums[i]);
            }

            return new PlainFormat(checksums);
        }
    }

    // Each checksum covers one 1 MiB chunk. The chunk size is a multiple of the frame size, so a frame never spans two chunks.
    public override int Encode(Span<byte> frame, int length)
    {
        if (_length % PlainFormat.ChunkSize == 0)
        {
            _chunkChecksums.Add(0);
        }

        _chunkChecksums[^1] = Crc32C.Append(_chunkChecksums[^1], frame[..length]);
        _length += length;
        return length;
    }
}
