using System.Net;
using BleepStore.Common;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>Streams a download from the source into one request to the target.</summary>
/// <param name="size">The exact number of bytes that the source must send.</param>
/// <param name="stall">Times out the target. It pauses while the source is read, which has its own timeout and retries.</param>
/// <param name="check">Receives a copy of the data, if it is not null.</param>
internal sealed class RelayContent(
    Stream source,
    long size,
    StallTimer stall,
    TransferRetry retry,
    MultipartETagCheck? check
) : HttpContent
{
    private SizedReader? _reader = new(source, size);
    private ReadOnlyMemory<byte> _chunk;

    /// <summary>
    /// Downloads the first chunk. Call it before sending. The target limits a body's average rate, and this chunk keeps the average above
    /// that limit for longer than an import waits for its source.
    /// </summary>
    public Task PrepareAsync() => ReadAsync(_reader!);

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        // This method can outlast a rejected request, so it takes over the pooled buffer.
        using var reader = Interlocked.Exchange(ref _reader, null)
            ?? throw new IOException("The data was already sent.");
        await stream.WriteAsync(_chunk, stall.Token);
        while (!reader.IsAtEnd)
        {
            await ReadAsync(reader);
            retry.OnProgress();
            await stream.WriteAsync(_chunk, stall.Token);
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = size;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        Interlocked.Exchange(ref _reader, null)?.Dispose();
        base.Dispose(disposing);
    }

    private async Task ReadAsync(SizedReader reader)
    {
        stall.Pause();
        _chunk = await SourceException.WrapAsync(() => reader.ReadAsync(stall.Token), stall.Token);
        check?.Append(_chunk.Span);
        stall.Restart();
    }
}
