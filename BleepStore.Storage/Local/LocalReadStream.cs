using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>Reads a blob through <see cref="BlockingCalls"/>, so that downloads that wait for their disk do not stop other requests.</summary>
/// <param name="blob">The stream takes ownership of it.</param>
internal sealed class LocalReadStream(BlobReadStream blob, BlockingCalls calls) : ReadOnlyStream
{
    public override bool CanRead => blob.CanRead;

    public override int Read(Span<byte> buffer) => blob.Read(buffer);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested
            ? ValueTask.FromCanceled<int>(cancellationToken)
            : calls.RunAsync(static read => read.Blob.Read(read.Buffer.Span), (Blob: blob, Buffer: buffer));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            blob.Dispose();
        }

        base.Dispose(disposing);
    }
}
