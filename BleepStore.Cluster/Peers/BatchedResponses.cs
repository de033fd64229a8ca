using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// Makes a listener send all TLS records of one flush together. TLS flushes its transport after each 16 KiB record, which would cost
/// a system call and wake the receiver every time. Nothing is held back beyond the flush.
/// </summary>
internal static class BatchedResponses
{
    /// <summary>The connection middleware that runs before TLS.</summary>
    public static ConnectionDelegate BelowTls(ConnectionDelegate next) =>
        connection =>
        {
            var encrypted = new EncryptedWriter(connection.Transport.Output);
            connection.Features.Set(encrypted);
            return RunAsync(connection, encrypted, next);
        };

    /// <summary>The connection middleware that runs after TLS.</summary>
    public static ConnectionDelegate AboveTls(ConnectionDelegate next) =>
        connection =>
            RunAsync(
                connection,
                new PlainWriter(connection.Transport.Output, connection.Features.GetRequiredFeature<EncryptedWriter>()),
                next
            );

    private static async Task RunAsync(ConnectionContext connection, PipeWriter output, ConnectionDelegate next)
    {
        var transport = connection.Transport;
        connection.Transport = new Transport(transport.Input, output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
        }
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private abstract class ForwardingWriter(PipeWriter inner) : PipeWriter
    {
        public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

        public override long UnflushedBytes => inner.UnflushedBytes;

        public override void Advance(int bytes) => inner.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Complete(exception);

        public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            inner.FlushAsync(cancellationToken);
    }

    private sealed class EncryptedWriter(PipeWriter inner) : ForwardingWriter(inner)
    {
        public bool IsCollecting { get; set; }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            IsCollecting ? default : base.FlushAsync(cancellationToken);
    }

    private sealed class PlainWriter(PipeWriter inner, EncryptedWriter encrypted) : ForwardingWriter(inner)
    {
        // A flush waits only below TLS.
        public override void CancelPendingFlush() => encrypted.CancelPendingFlush();

        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            FlushResult result;
            encrypted.IsCollecting = true;
            try
            {
                result = await base.FlushAsync(cancellationToken);
            }
            finally
            {
                encrypted.IsCollecting = false;
            }

            var sent = await encrypted.FlushAsync(cancellationToken);
            return new FlushResult(result.IsCanceled || sent.IsCanceled, result.IsCompleted || sent.IsCompleted);
        }
    }
}
