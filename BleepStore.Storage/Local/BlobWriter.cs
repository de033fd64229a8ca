using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using BleepStore.Storage.Checksums;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// Writes a blob's data and trailer (the checksums and header that follow the data) to an open file, using a pooled buffer to coalesce
/// small reads into large writes.
/// </summary>
internal sealed class BlobWriter : IDisposable
{
    /// <summary>
    /// The size of four 64 KiB frames. That is large enough to amortize the system call and small enough to stay in the CPU cache.
    /// </summary>
    public const int BufferSize = 4 * BlobLayout.FrameSize;

    // Each time this many bytes have been written, the OS is asked to start flushing them to disk. The disk then works while the next data
    // is hashed, and the final sync is shorter. With a shorter stride, a hard disk would mostly seek between concurrent uploads.
    private const long WritebackStride = 8 << 20;

    private readonly IStorageFile _file;
    private readonly BlobId _id;
    private readonly long? _declaredLength;
    private readonly RecentWrites.Entry? _cached;
    private readonly int _capacity;
    private byte[] _buffer;
    private uint[] _frames;
    private int _frameCount;
    private int _filled;
    private long _offset;
    private long _writebackStarted;

    /// <summary>Prepares to write a blob from the start of the file.</summary>
    /// <param name="cached">The file's share of the page cache, or null to leave its pages alone.</param>
    public BlobWriter(IStorageFile file, BlobId id, long? declaredLength, RecentWrites.Entry? cached = null)
    {
        _cached = cached;
        _file = file;
        _id = id;
        _declaredLength = declaredLength;

        // If the blob and its trailer fit in the buffer, they are written in one call. The buffer has one extra byte to detect a source that is
        // longer than declared.
        long whole = declaredLength is long length ? BlobLayout.StoredLength(length) + 1 : long.MaxValue;
        _buffer = UploadBuffers.Pool.Rent((int)Math.Min(whole, BufferSize));
        _capacity = Math.Min(_buffer.Length, BufferSize);
        _frames = ArrayPool<uint>.Shared.Rent((int)Math.Clamp(BlobLayout.Frames(declaredLength ?? 0), 16, 64 * 1024));
    }

    /// <summary>The free part of the buffer, into which the next data is read.</summary>
    public Memory<byte> Space => _buffer.AsMemory(_filled, _capacity - _filled);

    /// <summary>The number of bytes received so far.</summary>
    public long Length => _offset + _filled;

    /// <summary>Writes all of <paramref name="content"/> and the trailer. Returns the data length.</summary>
    public async ValueTask<long> WriteAsync(Stream content, BlockingCalls calls, CancellationToken cancellationToken)
    {
        while (await content.ReadAsync(Space, cancellationToken) is > 0 and var read)
        {
            if (Advance(read))
            {
                await calls.RunAsync(WriteBuffer);
            }
        }

        cancellationToken.ThrowIfCancellationRequested();
        return await calls.RunAsync(static writer => writer.Finish(), this);
    }

    /// <summary>Accepts data that was read into <see cref="Space"/>. Returns true if <see cref="WriteBuffer"/> must be called next.</summary>
    public bool Advance(int count)
    {
        _filled += count;
        return Length > _declaredLength ? throw WrongLength(Length, "at least ") : _filled == _capacity;
    }

    /// <summary>Writes the buffer to the file. Call this only when the buffer is full.</summary>
    public void WriteBuffer()
    {
        DigestFrames();
        Flush();
    }

    public void Dispose()
    {
        UploadBuffers.Pool.Return(_buffer);
        ArrayPool<uint>.Shared.Return(_frames);
        _buffer = [];
        _frames = [];
    }

    /// <summary>Writes the remaining data and the trailer. Returns the data length.</summary>
    public long Finish()
    {
        long length = Length;
        if (_declaredLength is long declaredLength && declaredLength != length)
        {
            throw WrongLength(length, "");
        }

        DigestFrames();
        Invariant.Check(_frameCount == BlobLayout.Frames(length), "Every frame of a blob must have one checksum.");
        for (long page = 0; page < BlobLayout.Pages(length); page++)
        {
            AppendPage(page, BlobLayout.EntriesInPage(length, page));
        }

        BlobLayout.WriteHeader(Reserve(BlobLayout.HeaderSize), _id, length);
        Flush();
        return length;
    }

    private void AppendPage(long page, int entries)
    {
        var bytes = Reserve((entries + 1) * BlobLayout.EntrySize);
        for (int i = 0; i < entries; i++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(
                bytes[(i * BlobLayout.EntrySize)..],
                _frames[(page * BlobLayout.EntriesPerPage) + i]
            );
        }

        uint checksum = BlobLayout.PageChecksum(_id, page, bytes[..^BlobLayout.EntrySize]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[^BlobLayout.EntrySize..], checksum);
    }

    /// <summary>Reserves buffer space for the next part of the trailer, flushing first if needed.</summary>
    private Span<byte> Reserve(int length)
    {
        if (_buffer.Length - _filled < length)
        {
            Flush();
        }

        var reserved = _buffer.AsSpan(_filled, length);
        _filled += length;
        return reserved;
    }

    private void DigestFrames()
    {
        Invariant.Check(_offset % BlobLayout.FrameSize == 0, "A checksum must begin at a frame boundary.");
        for (int start = 0; start < _filled; start += BlobLayout.FrameSize)
        {
            int length = Math.Min(BlobLayout.FrameSize, _filled - start);
            if (_frameCount == _frames.Length)
            {
                var larger = ArrayPool<uint>.Shared.Rent(2 * _frames.Length);
                _frames.CopyTo(larger.AsSpan());
                ArrayPool<uint>.Shared.Return(_frames);
                _frames = larger;
            }

            _frames[_frameCount++] = Crc32C.Append(0, _buffer.AsSpan(start, length));
        }
    }

    private void Flush()
    {
        _file.Write(_buffer.AsSpan(0, _filled), _offset);
        _offset += _filled;
        _filled = 0;
        if (_offset - _writebackStarted >= WritebackStride)
        {
            // This drops only the pages that have reached the disk.
            if (_cached is { IsEvicted: true })
            {
                _file.Forget();
            }

            _file.StartWriteback(_writebackStarted, _offset - _writebackStarted);
            _writebackStarted = _offset;
        }
    }

    private EndOfStreamException WrongLength(long length, string qualifier) =>
        new(
            string.Create(
                CultureInfo.InvariantCulture,
                $"The source of blob {_id} has {qualifier}{length} bytes; expected {_declaredLength}."
            )
        );
}
