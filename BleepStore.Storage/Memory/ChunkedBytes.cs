namespace BleepStore.Storage.Memory;

/// <summary>A growable buffer made of chunks, so that a large blob needs neither a large array nor an extra copy.</summary>
internal sealed class ChunkedBytes
{
    public const int ChunkSize = 256 * 1024;

    private readonly List<byte[]> _chunks = [];

    public long Length { get; private set; }

    /// <summary>
    /// Returns a nonempty buffer to fill. There is space for one byte beyond the declared length, so that the caller can detect a source
    /// that is too long.
    /// </summary>
    public Memory<byte> GetMemory(long? declaredLength)
    {
        int filled = (int)(Length % ChunkSize);
        if (Length == (long)_chunks.Count * ChunkSize)
        {
            long wanted = declaredLength is long length ? length - Length + 1 : ChunkSize;
            _chunks.Add(GC.AllocateUninitializedArray<byte>((int)Math.Clamp(wanted, 1, ChunkSize)));
        }

        return _chunks[^1].AsMemory(filled);
    }

    public void Advance(int count) => Length += count;

    /// <summary>Releases unused capacity. Do not call <see cref="GetMemory"/> afterward.</summary>
    public void Trim()
    {
        if (_chunks.Count == 0)
        {
            return;
        }

        int used = (int)(Length - ((long)(_chunks.Count - 1) * ChunkSize));
        if (used == 0)
        {
            _chunks.RemoveAt(_chunks.Count - 1);
        }
        else if (_chunks[^1].Length - used > used / 8)
        {
            _chunks[^1] = _chunks[^1][..used];
        }
    }

    /// <summary>Copies data from <paramref name="offset"/>, stopping at the end of the chunk.</summary>
    public int Read(long offset, Span<byte> destination)
    {
        int within = (int)(offset % ChunkSize);
        var chunk = _chunks[(int)(offset / ChunkSize)].AsSpan(within);
        int count = (int)Math.Min(Math.Min(chunk.Length, destination.Length), Length - offset);
        chunk[..count].CopyTo(destination);
        return count;
    }
}

/// <summary>Reads a range of an in-memory blob. Remains valid if the blob is deleted.</summary>
internal sealed class ChunkedReadStream(ChunkedBytes bytes, long offset, long length) : ReadOnlyStream
{
    private readonly long _end = offset + length;
    private long _position = offset;

    public override int Read(Span<byte> buffer)
    {
        int wanted = (int)Math.Min(buffer.Length, _end - _position);
        if (wanted == 0)
        {
            return 0;
        }

        int read = bytes.Read(_position, buffer[..wanted]);
        _position += read;
        return read;
    }
}
