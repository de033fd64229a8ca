using System.Buffers;
using BleepStore.Storage.Local;

namespace BleepStore.Storage.Pool;

/// <summary>Pools the buffers for frames. A frame is the part of a stripe that belongs to one shard, and has its own checksum on disk.</summary>
internal static class Frames
{
    public const int Size = BlobLayout.FrameSize;

    // The shared pool keeps too few arrays of one size, because a single upload uses dozens of frames.
    private static readonly ArrayPool<byte> Whole = ArrayPool<byte>.Create(Size, maxArraysPerBucket: 512);

    public static byte[] Rent(int length) => PoolFor(length).Rent(length);

    /// <summary>Returns a buffer to the pool and clears the reference. Does nothing if the reference is null.</summary>
    public static void Return(ref byte[]? frame)
    {
        if (frame is not null)
        {
            PoolFor(frame.Length).Return(frame);
            frame = null;
        }
    }

    /// <summary>Returns the length of each frame of a stripe, given the blob's length from the start of that stripe.</summary>
    public static int LengthFor(long remainingBytes, ErasureCode code) => (int)Math.Min(Size, code.ShardLength(remainingBytes));

    private static ArrayPool<byte> PoolFor(int length) => length > Size / 2 ? Whole : ArrayPool<byte>.Shared;
}
