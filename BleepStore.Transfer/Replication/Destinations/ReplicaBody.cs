using System.Buffers;
using System.Net;
using System.Security.Cryptography;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>The object data of one request.</summary>
/// <param name="Open">Opens the data from its start.</param>
internal sealed record ReplicaBody(long Length, Func<ValueTask<Stream>> Open)
{
    public static readonly ReplicaBody Empty = new(0, () => ValueTask.FromResult(Stream.Null));

    public static ReplicaBody Of(SourceData data, SourceRange range, ReplicaJob job, Delivery delivery) =>
        new(range.Length, () => data.OpenAsync(range, job, delivery));

    /// <summary>Returns HTTP content that streams the prefix and then the data.</summary>
    public HttpContent ToContent(ReadOnlyMemory<byte> prefix) => new Content(prefix, this);

    /// <summary>Returns the hexadecimal SHA-256 of what <see cref="ToContent"/> sends.</summary>
    public async Task<string> HashAsync(ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        using var content = ToContent(prefix);
        using var hash = SHA256.Create();
        await using var sink = new CryptoStream(Stream.Null, hash, CryptoStreamMode.Write);
        await content.CopyToAsync(sink, cancellationToken);
        await sink.FlushFinalBlockAsync(cancellationToken);
        return Convert.ToHexStringLower(hash.Hash!);
    }

    private sealed class Content(ReadOnlyMemory<byte> prefix, ReplicaBody body) : HttpContent
    {
        private const int BufferBytes = 256 << 10;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(
            Stream stream,
            TransportContext? context,
            CancellationToken cancellationToken
        )
        {
            await using var data = await body.Open();
            var buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(prefix.Length + body.Length + 1, BufferBytes));
            try
            {
                // The prefix shares a write with the first data, so that a small version needs only one.
                prefix.CopyTo(buffer);
                for (var filled = prefix.Length; ; filled = 0)
                {
                    var count = await data.ReadAsync(buffer.AsMemory(filled), cancellationToken);
                    await stream.WriteAsync(buffer.AsMemory(0, filled + count), cancellationToken);
                    if (count == 0)
                    {
                        return;
                    }
                }
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = prefix.Length + body.Length;
            return true;
        }
    }
}
