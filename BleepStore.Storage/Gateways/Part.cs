using System.Buffers;
using System.Numerics;

namespace BleepStore.Storage.Gateways;

/// <summary>
/// A seekable stream over the frames (blocks of up to 64 KiB) sent in one request to a storage provider. The frames stay in memory until
/// the provider acknowledges them, so the request can be retried.
/// </summary>
internal sealed class Part : ReadOnlyStream
{
    // The shared pool keeps only a few dozen buffers of each size. With a buffer per frame, the garbage collector would allocate and copy
    // most of a large upload.
    private const int MaxBufferBytes = 1 << 20;

    private readonly List<byte[]> _buffers = [];
    private readonly List<Memory<byte>> _frames = [];
    private long _length;
    private long _position;

    /// <summary>Invoked on every read.</summary>
    public Action? Progress { get; set; }

    /// <summary>Invoked after each asynchronous read.</summary>
    public Action? Sent { get; set; }

    /// <summary>Paces the asynchronous reads, with which an SDK sends the part. It hashes with synchronous ones.</summary>
    public BandwidthLimiter? Rate { get; set; }

    public IEnumerable<ReadOnlyMemory<byte>> Frames
    {
        get
        {
            for (var start = 0L; start < _length; start += FrameLayout.FrameSize)
            {
                yield return FrameAt(start)[..(int)Math.Min(FrameLayout.FrameSize, _length - start)];
            }
        }
    }

    public override bool CanSeek => true;

    public override long Length => _length;

    public override long Position
    {
        get => _position;
        set => _position = value;
    }

    /// <summary>Creates a part from raw bytes, without adding checksums.</summary>
    public static Part Of(ReadOnlySpan<byte> bytes)
    {
        var part = new Part();
        while (!bytes.IsEmpty)
        {
            var length = Math.Min(bytes.Length, FrameLayout.FrameSize);
            bytes[..length].CopyTo(part.GetNextFrame(bytes.Length).Span);
            part.Advance(length);
            bytes = bytes[length..];
        }

        return part;
    }

    /// <summary>Returns the memory for the next frame, which <see cref="Advance"/> then appends.</summary>
    /// <param name="expectedBytes">How much data will follow, or null if unknown. The part reserves no more, because admission counts on that.</param>
    public Memory<byte> GetNextFrame(long? expectedBytes)
    {
        Invariant.Check(_length % FrameLayout.FrameSize == 0, "No frame can follow a partial one.");
        if (_length == (long)_frames.Count * FrameLayout.FrameSize)
        {
            var wanted = Math.Clamp(Math.Min(_length, expectedBytes ?? _length), FrameLayout.FrameSize, MaxBufferBytes);
            var size = 1 << BitOperations.Log2((ulong)wanted);
            var buffer = ArrayPool<byte>.Shared.Rent(size);
            _buffers.Add(buffer);
            for (var start = 0; start < size; start += FrameLayout.FrameSize)
            {
                _frames.Add(buffer.AsMemory(start, FrameLayout.FrameSize));
            }
        }

        return FrameAt(_length);
    }

    /// <summary>Appends the frame from <see cref="GetNextFrame"/>. Only the last frame may be partial.</summary>
    public void Advance(int length) => _length += length;

    /// <summary>Returns the buffers to the pool. Call this only after a successful upload; after a failure, the SDK may still be reading them.</summary>
    public void Recycle()
    {
        foreach (var buffer in _buffers)
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        _buffers.Clear();
        _frames.Clear();
        _length = 0;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var chunk = buffer[..Math.Min(buffer.Length, Rate?.ChunkBytes ?? int.MaxValue)];
        var count = await base.ReadAsync(chunk, cancellationToken);
        await (Rate?.WaitAsync(count, cancellationToken) ?? ValueTask.CompletedTask);
        Sent?.Invoke();
        return count;
    }

    public override int Read(Span<byte> buffer)
    {
        Progress?.Invoke();
        var count = 0;
        while (count < buffer.Length && _position < _length)
        {
            var within = (int)(_position % FrameLayout.FrameSize);
            var length = (int)
                Math.Min(Math.Min(FrameLayout.FrameSize - within, _length - _position), buffer.Length - count);
            FrameAt(_position).Span.Slice(within, length).CopyTo(buffer[count..]);
            _position += length;
            count += length;
        }

        return count;
    }

    private Memory<byte> FrameAt(long position) => _frames[(int)(position / FrameLayout.FrameSize)];
}
