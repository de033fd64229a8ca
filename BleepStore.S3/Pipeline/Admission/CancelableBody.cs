using System.Buffers;
using System.IO.Pipelines;
using BleepStore.Storage;

namespace BleepStore.S3.Pipeline.Admission;

/// <summary>
/// A request body that Kestrel can still drain after a read was canceled. Kestrel's own stream leaves such a read unfinished, so the drain fails
/// with "Reading is already in progress", and the client can lose the response.
/// </summary>
internal sealed class CancelableBody(PipeReader reader) : ReadOnlyStream
{
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await using var registration = cancellationToken.Register(Interrupt);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var result = await reader.ReadAsync(CancellationToken.None);
            var data = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, buffer.Length));
            var count = (int)data.Length;
            data.CopyTo(buffer.Span);
            reader.AdvanceTo(data.End);
            if (count > 0 || result.IsCompleted || buffer.IsEmpty)
            {
                return count;
            }
        }
    }

    private void Interrupt()
    {
        try
        {
            reader.CancelPendingRead();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The connection was aborted, which ends the read too.
        }
    }
}
