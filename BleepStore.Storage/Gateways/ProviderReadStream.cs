using System.Buffers;

namespace BleepStore.Storage.Gateways;

/// <summary>
/// Streams a range of a blob from a storage provider and verifies each frame (a block with its own checksum). If the connection drops, a
/// new request resumes at the first incomplete frame.
/// </summary>
internal sealed class ProviderReadStream : ReadOnlyStream
{
    private const int ProgressBytes = 32 << 10;

    private readonly IBlobProvider _provider;
    private readonly ProviderCalls _calls;
    private readonly StoredBlob _blob;
    private readonly ObjectName _name;
    private readonly BlobFormat _format;
    private readonly long _end;
    private long _position;
    private byte[]? _frame;
    private long _number = -1;
    private ProviderContent? _content;
    private bool _hasConnected;

    private ProviderReadStream(
        IBlobProvider provider,
        ProviderCalls calls,
        StoredBlob blob,
        ObjectLocator locator,
        long offset,
        long length
    )
    {
        _provider = provider;
        _calls = calls;
        _blob = blob;
        _name = locator.Object;
        _format = locator.Format;
        _position = offset;
        _end = offset + length;
    }

    /// <summary>Opens a nonempty range and verifies its first frame. Returns null if the blob does not exist.</summary>
    public static async ValueTask<Stream?> OpenAsync(
        IBlobProvider provider,
        ProviderCalls calls,
        StoredBlob blob,
        ObjectLocator locator,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var stream = new ProviderReadStream(provider, calls, blob, locator, offset, length);
        try
        {
            await stream.LoadAsync(cancellationToken);
            return stream;
        }
        catch (BlobCorruptException e) when (e.IsAbsent)
        {
            await stream.DisposeAsync();
            return null;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty || _position == _end)
        {
            return 0;
        }

        if (_position / _format.DataSize != _number)
        {
            await LoadAsync(cancellationToken);
        }

        var within = (int)(_position % _format.DataSize);
        var count = (int)Math.Min(Math.Min(_format.DataSize - within, _end - _position), buffer.Length);
        _frame.AsMemory(within, count).CopyTo(buffer);
        _position += count;
        if (_calls.Copy is { } copy)
        {
            copy.UsesLine = true;
            await copy.Rate.Down.WaitAsync(count, cancellationToken);
        }

        return count;
    }

    protected override void Dispose(bool disposing)
    {
        Disconnect();
        if (_frame is not null)
        {
            ArrayPool<byte>.Shared.Return(_frame);
            _frame = null;
        }

        base.Dispose(disposing);
    }

    /// <summary>Reads and verifies the frame at the current position.</summary>
    private async ValueTask LoadAsync(CancellationToken cancellationToken)
    {
        var number = _position / _format.DataSize;
        var length = (int)Math.Min(_format.DataSize, _blob.Length - (number * _format.DataSize)) + _format.ChecksumSize;
        _number = -1;
        _frame ??= ArrayPool<byte>.Shared.Rent(_format.StoredChunkSize);
        var calls = _calls.ForData;
        var retry = calls.BeginRetry();
        while (await TryReadAsync(number, _frame.AsMemory(0, length), cancellationToken) is { } failure)
        {
            if (!await calls.WaitAsync(retry, FaultKind.Transient, failure, cancellationToken))
            {
                var fault = new ProviderFault(FaultKind.Transient, $"the download of {_name} was interrupted");
                throw calls.ToException(fault, retry.Failures, failure);
            }
        }

        if (!_format.IsValid(number, _frame.AsSpan(0, length)))
        {
            throw new BlobCorruptException(_blob.Id, $"checksum mismatch in frame {number} of object {_name}");
        }

        _number = number;
    }

    /// <summary>Returns the error that interrupted the download, or null if the frame is complete.</summary>
    private async ValueTask<Exception?> TryReadAsync(
        long number,
        Memory<byte> frame,
        CancellationToken cancellationToken
    )
    {
        _content ??= await ConnectAsync(number * _format.StoredChunkSize, cancellationToken);
        var calls = _calls.ForData;
        using var stall = calls.StartStallTimer(cancellationToken);
        try
        {
            // On a slow line, a whole frame can take longer than a stall.
            for (var rest = frame; !rest.IsEmpty; stall.Restart())
            {
                var read = _content
                    .Stream.ReadAtLeastAsync(rest, Math.Min(rest.Length, ProgressBytes), cancellationToken: stall.Token)
                    .AsTask();
                await calls.CancelIfSilentAsync(read, stall);
                var count = await read;
                rest = rest[count..];
            }

            return null;
        }
        catch (Exception e)
        {
            Disconnect();
            cancellationToken.ThrowIfCancellationRequested();
            if (_provider.Classify(e).Kind == FaultKind.OutOfRange)
            {
                throw new BlobCorruptException(_blob.Id, $"object {_name} is truncated");
            }

            return e;
        }
    }

    private async Task<ProviderContent> ConnectAsync(long from, CancellationToken cancellationToken)
    {
        var lastFrame = (_end - 1) / _format.DataSize;
        var to = Math.Min((lastFrame + 1) * _format.StoredChunkSize, _format.StoredLength(_blob.Length));
        try
        {
            var calls = _hasConnected ? _calls.ForData : _calls.ForOpening;
            var content = await calls.RunAsync(
                token => _provider.GetAsync(_name, from, to - from, token),
                cancellationToken
            );
            if (content.TotalLength == _format.StoredLength(_blob.Length))
            {
                _hasConnected = true;
                return content;
            }

            content.Dispose();
            throw new BlobCorruptException(
                _blob.Id,
                $"its object {_name} has {content.TotalLength} bytes instead of {_format.StoredLength(_blob.Length)}"
            );
        }
        catch (ProviderFaultException e)
        {
            throw e.Kind == FaultKind.NotFound
                ? new BlobCorruptException(_blob.Id, $"object {_name} is missing", isAbsent: true)
                : new BlobCorruptException(_blob.Id, $"object {_name} is truncated");
        }
    }

    private void Disconnect()
    {
        _content?.Dispose();
        _content = null;
    }
}
