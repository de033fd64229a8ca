using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Sending;
using BleepStore.Storage;

namespace BleepStore.S3.Pipeline;

/// <summary>
/// Closes the connection if the server responds to an <c>Expect: 100-continue</c> request without first sending 100 Continue. The client
/// may or may not send the body, so the connection cannot be reused (RFC 9110, section 10.1.1).
/// </summary>
/// <remarks>
/// Without this class, Kestrel would keep the connection open and read the next request as the missing body. Kestrel never sends 100
/// Continue for an empty body, so the connection is closed in that case too. Otherwise, botocore would misread the next response and time
/// out.
/// </remarks>
internal static class ExpectContinue
{
    /// <summary>
    /// Arranges for the connection to be closed if no 100 response is sent. Call this method before reading the request body.
    /// </summary>
    public static void Guard(HttpContext context)
    {
        if (
            !HttpProtocol.IsHttp11(context.Request.Protocol)
            || !string.Equals(context.Request.Headers.Expect, "100-continue", StringComparison.OrdinalIgnoreCase)
        )
        {
            return;
        }

        var body = new WatchedBody(context.Request.Body, context.Request.BodyReader);
        context.Request.Body = body;
        context.Response.OnStarting(
            static state =>
            {
                var (context, body) = ((HttpContext, WatchedBody))state;
                if (!body.WasRead || context.Request.ContentLength == 0)
                {
                    ConnectionHeader.CloseAfterResponse(context);
                }

                return Task.CompletedTask;
            },
            (context, body)
        );
    }

    /// <summary>Returns the request's body as a <see cref="CancelableBody"/> whose reads <see cref="Guard"/> still sees.</summary>
    [SuppressMessage("Reliability", "CA2000", Justification = "The stream is returned, and owns nothing.")]
    public static Stream OpenCancelableBody(HttpContext context) =>
        context.Request.Body is WatchedBody watched
            ? watched.MakeCancelable()
            : new CancelableBody(context.Request.BodyReader);

    /// <summary>Tracks whether the body was read. Kestrel sends the 100 response on the first read.</summary>
    private sealed class WatchedBody(Stream inner, PipeReader reader) : ReadOnlyStream
    {
        private Stream _inner = inner;

        public bool WasRead { get; private set; }

        public WatchedBody MakeCancelable()
        {
            _inner = new CancelableBody(reader);
            return this;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            WasRead = true;
            return _inner.ReadAsync(buffer, cancellationToken);
        }

        public override int Read(Span<byte> buffer)
        {
            WasRead = true;
            return _inner.Read(buffer);
        }
    }
}
