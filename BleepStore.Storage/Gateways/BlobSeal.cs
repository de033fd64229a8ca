using System.Buffers.Binary;
using BleepStore.Storage.Checksums;

namespace BleepStore.Storage.Gateways;

/// <summary>Encodes a new blob's data as a sequence of stored frames.</summary>
internal abstract class BlobSeal
{
    /// <summary>The number of data bytes in a full frame.</summary>
    public abstract int DataSize { get; }

    /// <summary>Encodes the first <paramref name="length"/> bytes of the buffer in place and returns the encoded length.</summary>
    public abstract int Seal(byte[] frame, int length);

    /// <summary>The format needed to read the blob back. Valid after the last frame is encoded.</summary>
    public abstract StoredForm Form { get; }
}

/// <summary>Appends a checksum to each frame.</summary>
internal sealed class FramedSeal(BlobId id) : BlobSeal
{
    private long _frames;

    public override int DataSize => FrameLayout.DataSize;

    public override StoredForm Form { get; } = new FramedForm(id);

    public override int Seal(byte[] frame, int length)
    {
        FrameLayout.Seal(id, _frames++, frame.AsSpan(0, length + FrameLayout.ChecksumSize));
        return length + FrameLayout.ChecksumSize;
    }
}

/// <summary>Leaves the data unchanged and records its checksums separately.</summary>
internal sealed class PlainSeal : BlobSeal
{
    private readonly List<uint> _pieces = [];
    private long _length;

    public override int DataSize => FrameLayout.FrameSize;

    public override StoredForm Form
    {
        get
        {
            var checksums = new byte[_pieces.Count * sizeof(uint)];
            for (var i = 0; i < _pieces.Count; i++)
            {
                BinaryPrimitives.WriteUInt32LittleEndian(checksums.AsSpan(i * sizeof(uint)), _pieces[i]);
            }

            return new PlainForm(checksums);
        }
    }

    // The chunk size is a multiple of the frame size, so a frame never spans two chunks.
    public override int Seal(byte[] frame, int length)
    {
        if (_length % PlainForm.Piece == 0)
        {
            _pieces.Add(0);
        }

        _pieces[^1] = Crc32C.Append(_pieces[^1], frame.AsSpan(0, length));
        _length += length;
        return length;
    }
}
