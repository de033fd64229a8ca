using System.Buffers;

namespace BleepStore.Storage.Gateways;

/// <summary>
/// A seekable stream over the frames (blocks of up to 64 KiB) sent in one request to a storage provider. The frames stay in memory until
/// the provider acknowledges them, so the request can be retried.
/// </summary>
internal sealed class Part : ReadOnlyStream
{
    private readonly List<byte[]> _frames = [];
    private long _length;
    private long _position;

    /// <summary>Invoked on every read.</summary>
    public Action? Progress { get; set; }

    /// <summary>Invoked after each asynchronous read.</summary>
    public Action? Sent { get; set; }

    /// <summary>Paces the asynchronous reads, with which an SDK sends the part. It hashes with synchronous ones.</summary>
    public BandwidthLimiter? Rate { get; set; }

    public IEnumerable<ReadOnlyMemory<byte>> Frames =>
        _frames.Select(
            (frame, index) =>
                (ReadOnlyMemory<byte>)
                    frame.AsMemory(
                        0,
                        (int)Math.Min(FrameLayout.FrameSize, _length - ((long)index * FrameLayout.FrameSize))
                    )
        );

    public override bool CanSeek => true;

    public override long Length => _length;

    public override long Position
    {
        get => _position;
        set => _position = value;
    }

    /// <summary>Creates a part from raw bytes that fit in one frame, without adding a checksum.</summary>
    public static Part Of(ReadOnlySpan<byte> bytes)
    {
        var part = new Part();
        var frame = Rent();
        bytes.CopyTo(frame);
        part.Add(frame, bytes.Length);
        return part;
    }

    /// <summary>Rents a frame buffer.</summary>
    public static byte[] Rent() => ArrayPool<byte>.Shared.Rent(FrameLayout.FrameSize);

    /// <summary>Appends a frame and takes ownership of its buffer. Only the last frame may be partial.</summary>
    public void Add(byte[] frame, int length)
    {
        _frames.Add(frame);
        _length += length;
    }

    /// <summary>Returns the buffers to the pool. Call this only after a successful upload; after a failure, the SDK may still be reading them.</summary>
    public void Recycle()
    {
        foreach (var frame in _frames)
        {
            ArrayPool<byte>.Shared.Return(frame);
        }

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
            _frames[(int)(_position / FrameLayout.FrameSize)].AsSpan(within, length).CopyTo(buffer[count..]);
            _position += length;
            count += length;
        }

        return count;
    }
}
