using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>Computes an MD5 (RFC 1321) incrementally. Not thread-safe.</summary>
internal sealed class Md5Digest
{
    public const int LengthBytes = 16;

    private readonly uint[] _state = Md5Rounds.InitialState.ToArray();
    private Block _tail;
    private long _length;

    private int Filled => (int)(_length % Md5Rounds.BlockBytes);

    public static byte[] Compute(ReadOnlySpan<byte> data)
    {
        var digest = new Md5Digest();
        digest.Append(data);
        return digest.Finish();
    }

    /// <summary>Appends one chunk to each digest, in parallel vector lanes. No digest may hold a partial block.</summary>
    /// <param name="chunks">Pinned arrays that all hold the same number of whole blocks.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static unsafe void AppendEach<TLanes>(ReadOnlySpan<Md5Digest> digests, ReadOnlySpan<byte[]> chunks)
        where TLanes : unmanaged, IMd5Lanes<TLanes>
    {
        var blocks = stackalloc byte*[TLanes.Count];
        Span<uint> state = stackalloc uint[Md5Rounds.StateWords * TLanes.Count];
        for (var lane = 0; lane < TLanes.Count; lane++)
        {
            // Unused lanes duplicate the last digest, and their results are discarded.
            var source = Math.Min(lane, digests.Length - 1);
            blocks[lane] = (byte*)Unsafe.AsPointer(ref chunks[source][0]);
            for (var word = 0; word < Md5Rounds.StateWords; word++)
            {
                state[(word * TLanes.Count) + lane] = digests[source]._state[word];
            }
        }

        Md5Rounds.Run<TLanes>(state, blocks, chunks[0].Length / Md5Rounds.BlockBytes);
        for (var lane = 0; lane < digests.Length; lane++)
        {
            for (var word = 0; word < Md5Rounds.StateWords; word++)
            {
                digests[lane]._state[word] = state[(word * TLanes.Count) + lane];
            }

            digests[lane]._length += chunks[lane].Length;
        }
    }

    public void Append(ReadOnlySpan<byte> data)
    {
        data = data[FillBlock(data)..];
        Hash(data);
        SaveTail(data);
    }

    /// <summary>Returns the hash. Call once.</summary>
    public byte[] Finish()
    {
        Span<byte> end = stackalloc byte[2 * Md5Rounds.BlockBytes];
        end.Clear();
        ((Span<byte>)_tail)[..Filled].CopyTo(end);
        end[Filled] = 0x80;
        end = end[..(Filled < Md5Rounds.BlockBytes - sizeof(long) ? Md5Rounds.BlockBytes : 2 * Md5Rounds.BlockBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(end[^sizeof(long)..], 8 * _length);
        Hash(end);
        var digest = new byte[LengthBytes];
        for (var i = 0; i < Md5Rounds.StateWords; i++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(digest.AsSpan(i * sizeof(uint)), _state[i]);
        }

        return digest;
    }

    // Fills the partial block from a previous append and returns the number of bytes consumed.
    private int FillBlock(ReadOnlySpan<byte> data)
    {
        if (Filled == 0)
        {
            return 0;
        }

        Span<byte> tail = _tail;
        var filled = Filled;
        var count = Math.Min(data.Length, Md5Rounds.BlockBytes - filled);
        data[..count].CopyTo(tail[filled..]);
        _length += count;
        if (Filled == 0)
        {
            Hash(tail);
        }

        return count;
    }

    private unsafe void Hash(ReadOnlySpan<byte> data)
    {
        fixed (byte* start = data)
        {
            var next = start;
            Md5Rounds.Run<OneLane>(_state, &next, data.Length / Md5Rounds.BlockBytes);
        }
    }

    // Saves the trailing partial block. This never overwrites an earlier partial block: if that block is still incomplete, FillBlock has
    // already consumed all the data, and nothing is left to save.
    private void SaveTail(ReadOnlySpan<byte> data)
    {
        data[(data.Length - (data.Length % Md5Rounds.BlockBytes))..].CopyTo(_tail);
        _length += data.Length;
    }

    /// <summary>Buffers a partial block.</summary>
    [InlineArray(Md5Rounds.BlockBytes)]
    private struct Block
    {
        private byte _first;
    }
}
