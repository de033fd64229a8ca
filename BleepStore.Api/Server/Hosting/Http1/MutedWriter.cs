using System.IO.Pipelines;

namespace BleepStore.Api.Server.Hosting.Http1;

/// <summary>A pipe writer that can be muted to discard Kestrel's own error responses.</summary>
internal sealed class MutedWriter(PipeWriter inner) : PipeWriter
{
    private byte[] _swallowed = [];

    public bool IsMuted { get; set; }

    public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

    public override long UnflushedBytes => inner.UnflushedBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0) => IsMuted ? Swallow(sizeHint) : inner.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => IsMuted ? Swallow(sizeHint) : inner.GetSpan(sizeHint);

    public override void Advance(int bytes)
    {
        if (!IsMuted)
        {
            inner.Advance(bytes);
        }
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        => IsMuted ? default : inner.FlushAsync(cancellationToken);

    public override void CancelPendingFlush() => inner.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private byte[] Swallow(int sizeHint)
    {
        const int smallest = 4096;
        return _swallowed.Length >= Math.Max(sizeHint, 1) ? _swallowed : _swallowed = new byte[Math.Max(sizeHint, smallest)];
    }
}
