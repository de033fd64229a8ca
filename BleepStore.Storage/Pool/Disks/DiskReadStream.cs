using System.Buffers;
using BleepStore.Storage.Local;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// Reads a range of a shard, using the disk's dedicated I/O threads. The data passes through a private buffer. Otherwise, a hung read could
/// complete after the caller had stopped waiting, and overwrite a buffer that the caller had already reused. Frames that the page cache
/// holds need neither a thread nor that buffer.
/// </summary>
internal sealed class DiskReadStream : ReadOnlyStream
{
    /// <summary>Large enough to amortize the switch between threads.</summary>
    public const int BufferSize = 4 * BlobLayout.FrameSize;

    private readonly DiskSession _session;
    private readonly StoredBlob _shard;
    private readonly DamagedLinks _damagedLinks;
    private readonly long _end;
    private readonly byte[] _buffer;
    private readonly bool _isUncached = UncachedReads.AreRequired;
    private BlobReadStream? _file;
    private Task _work = Task.CompletedTask;
    private BlobCorruptException? _corruption;
    private long _position;
    private int _filled;
    private int _consumed;
    private bool _isMissing;
    private bool _isFilling;
    private bool _isDisposed;

    private DiskReadStream(DiskSession session, StoredBlob shard, long offset, long length, DamagedLinks damagedLinks)
    {
        _damagedLinks = damagedLinks;
        _session = session;
        _shard = shard;
        _position = offset;
        _end = offset + length;
        _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(length, BufferSize));
    }

    /// <summary>
    /// Opens the range and reads its first frames (64 KiB blocks with their own checksums). Returns null if the disk is mounted and does
    /// not hold the shard.
    /// </summary>
    public static async ValueTask<DiskReadStream?> OpenAsync(
        DiskSession session,
        StoredBlob shard,
        long offset,
        long length,
        DamagedLinks damagedLinks,
        CancellationToken cancellationToken
    )
    {
#pragma warning disable CA2000 // The caller disposes the stream, or this method does if it cannot be opened.
        var stream = new DiskReadStream(session, shard, offset, length, damagedLinks);
#pragma warning restore CA2000
        var isOpen = false;
        try
        {
            await session.WaitAsync(stream._work = session.StartAsync(stream.Open), cancellationToken);
            if (stream is { _filled: 0, _corruption: { } corruption })
            {
                throw corruption;
            }

            isOpen = !stream._isMissing;
            return isOpen ? stream : null;
        }
        finally
        {
            if (!isOpen)
            {
                await stream.DisposeAsync();
            }
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        !cancellationToken.IsCancellationRequested && ReadCached(buffer.Span) is > 0 and var count
            ? new(count)
            : ReadBufferedAsync(buffer, cancellationToken);

    /// <summary>Verifies the rest of the range without copying it.</summary>
    public async ValueTask SkipToEndAsync(CancellationToken cancellationToken)
    {
        while (await FillAsync(cancellationToken) > 0)
        {
            _consumed = _filled;
            await ClientTraffic.YieldAsync(cancellationToken);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_isDisposed)
        {
            _isDisposed = true;
            if (_work.IsCompleted && _file is null)
            {
                Release();
            }
            else
            {
                _ = _session.CleanUpAsync(_work, Release);
            }
        }

        base.Dispose(disposing);
    }

    private int ReadCached(Span<byte> buffer)
    {
        if (_isDisposed || _isFilling || _consumed < _filled || _file is null)
        {
            return 0;
        }

        var count = _file.ReadCached(buffer);
        _position += count;
        return count;
    }

    private async ValueTask<int> ReadBufferedAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = Math.Min(buffer.Length, await FillAsync(cancellationToken));
        _buffer.AsSpan(_consumed, count).CopyTo(buffer.Span);
        _consumed += count;
        return count;
    }

    /// <summary>Returns the number of buffered bytes, which is 0 only at the end.</summary>
    private async ValueTask<int> FillAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        cancellationToken.ThrowIfCancellationRequested();
        if (!_isFilling && _consumed == _filled && _file is not null)
        {
            _work = _session.StartAsync(Fill);
            _isFilling = true;
        }

        // If this wait is canceled, the disk read keeps running, and the next call waits for it again.
        if (_isFilling)
        {
            await _session.WaitAsync(_work, cancellationToken);
            _isFilling = false;
        }

        return _consumed == _filled && _corruption is not null ? throw _corruption : _filled - _consumed;
    }

    private void Open() =>
        Guard(() =>
        {
            _file = _session.Storage.Open(_shard, _position, _end - _position, _isUncached);
            if (_file is null)
            {
                _session.Files.RequireMounted();
                _isMissing = true;
                return;
            }

            ReadFrames();
        });

    private void Fill() => Guard(ReadFrames);

    // Read one frame at a time. If a frame is corrupt, the intact frames before it can still be returned to the caller.
    private void ReadFrames()
    {
        _filled = 0;
        _consumed = 0;
        while (
            _position < _end
            && (int)Math.Min(_end - _position, BlobLayout.FrameSize - (_position % BlobLayout.FrameSize)) is var count
            && count <= _buffer.Length - _filled
        )
        {
            _file!.ReadExactly(_buffer.AsSpan(_filled, count));
            _filled += count;
            _position += count;
        }

        if (_position == _end)
        {
            CloseFile();
        }
    }

    private void Guard(Action read)
    {
        try
        {
            read();
        }
        catch (Exception e)
            when (e is UnauthorizedAccessException or (IOException and not StorageUnavailableException)
                && !DiskHealth.IsProcessError(e)
            )
        {
            CloseFile();

            // This takes the disk offline if the error affects all of it.
            _session.Files.RequireMounted();
            if (e is not BlobCorruptException corruption)
            {
                throw;
            }

            if (!corruption.IsMediaError)
            {
                _session.Health.Errors.AddChecksum(_shard.Id);
            }

            _damagedLinks.Add(_session.Storage.Shared, new Shard(_shard.Id, _shard.Locator, _shard.Length));
            _corruption = corruption;
        }
    }

    private void CloseFile()
    {
        _file?.Dispose();
        _file = null;
    }

    private void Release()
    {
        CloseFile();
        ArrayPool<byte>.Shared.Return(_buffer);
    }
}
