using BleepStore.Storage;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>Reads a sequence of blocks as a stream. Each block needs to stay valid only until the next one is requested.</summary>
internal sealed class BlockStream(IEnumerable<ReadOnlyMemory<byte>> blocks) : ReadOnlyStream
{
    private readonly IEnumerator<ReadOnlyMemory<byte>> _blocks = blocks.GetEnumerator();

    // Disposal returns buffers to their pool, so it must wait for a read that a failed request has left running.
    private readonly Lock _reading = new();
    private ReadOnlyMemory<byte> _rest;

    public override int Read(Span<byte> buffer)
    {
        lock (_reading)
        {
            while (_rest.IsEmpty && _blocks.MoveNext())
            {
                _rest = _blocks.Current;
            }

            var count = Math.Min(buffer.Length, _rest.Length);
            _rest.Span[..count].CopyTo(buffer);
            _rest = _rest[count..];
            return count;
        }
    }

    /// <summary>Fills a buffer. Returns false if the stream has already ended.</summary>
    /// <exception cref="InvalidDataException">The stream ends within the buffer.</exception>
    public bool TryFill(Span<byte> buffer)
    {
        var count = ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        return count == 0 || count == buffer.Length
            ? count == buffer.Length
            : throw new InvalidDataException("The stored data is truncated.");
    }

    protected override void Dispose(bool disposing)
    {
        lock (_reading)
        {
            _rest = default;
            _blocks.Dispose();
        }

        base.Dispose(disposing);
    }
}
