using BleepStore.Common;
using BleepStore.Storage;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>The body of one attempt to upload. The SDK hashes it with synchronous reads, and sends it with asynchronous ones.</summary>
internal sealed class UploadBody(ReadOnlyMemory<byte> content, TransferLine line, TransferRetry retry, StallTimer stall)
    : ReadOnlyStream
{
    public long SentBytes { get; private set; }

    public override bool CanSeek => true;

    public override long Length => content.Length;

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        var count = (int)Math.Min(buffer.Length, Length - Position);
        content.Span.Slice((int)Position, count).CopyTo(buffer);
        Position += count;
        return count;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await base.ReadAsync(buffer[..Math.Min(buffer.Length, line.ChunkBytes)], cancellationToken);
        stall.Pause();
        await line.MeterAsync(count, stall.Token);
        stall.Restart();
        retry.OnProgress();
        SentBytes += count;
        return count;
    }
}
