using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using BleepStore.Common;
using BleepStore.Storage;

namespace BleepStore.Transfer.Remote;

/// <summary>The body of one response.</summary>
/// <param name="Start">The position of its first byte in the download.</param>
/// <param name="Version">A value that changes with the object, such as its ETag.</param>
internal sealed record DownloadBody(Stream Content, long Start, string? Version);

/// <summary>
/// Reads a response body at the line's rate. After a failure, it requests the rest of the same version. If the server states no version, it
/// requests everything again, and continues only if the bytes that it has already returned are the same.
/// </summary>
/// <param name="reopen">Sends one request for the data from a position onward. The response may start earlier.</param>
internal sealed class ResumableDownload(
    TransferLine line,
    DownloadBody first,
    Func<long, CancellationToken, Task<DownloadBody>> reopen
) : ReadOnlyStream
{
    private readonly TransferRetry _retry = line.Policy.Begin();
    private readonly string? _version = first.Version;
    private readonly IncrementalHash? _returned = first.Version is null ? CreateHash() : null;
    private Stream? _content = first.Content;
    private long _position;

    /// <summary>Reads the response to a GetObject request for an object, a range or a part.</summary>
    public static async Task<Stream> OpenAsync(
        S3Endpoint endpoint,
        S3Call call,
        HttpResponseMessage response,
        CancellationToken cancellationToken
    )
    {
        var range = response.Content.Headers.ContentRange;
        var from = range?.From ?? 0;

        // Without Content-Range, the place of a part in its object is unknown, so the whole part is requested again.
        var query = Array.FindAll(call.Query, parameter => parameter is not ("partNumber", not null));
        var canSeek = range is not null || query.Length == call.Query.Length;
        var opened = await ReadAsync(response, cancellationToken);
        return new ResumableDownload(endpoint.Line, opened, ReopenAsync);

        async Task<DownloadBody> ReopenAsync(long position, CancellationToken token)
        {
            var rest = string.Create(CultureInfo.InvariantCulture, $"bytes={from + position}-{range?.To}");
            var next = canSeek && position > 0 ? call with { Query = query, Headers = [("range", rest)] } : call;
            try
            {
                return await ReadAsync(await endpoint.SendAsync(next, token), token);
            }
            catch (S3CallException e) when (e.Status == HttpStatusCode.RequestedRangeNotSatisfiable)
            {
                // A chunked response can break after its last byte. The caller checks the size.
                return opened with { Content = Null, Start = position };
            }
        }

        async Task<DownloadBody> ReadAsync(HttpResponseMessage message, CancellationToken token)
        {
            var headers = new RemoteHeaders(message);
            var version = headers["ETag"] ?? headers["Last-Modified"];
            var start = (message.Content.Headers.ContentRange?.From ?? 0) - from;
            return new DownloadBody(await message.Content.ReadAsStreamAsync(token), start, version);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The object changed between two requests.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty)
        {
            return 0;
        }

        var chunk = buffer[..Math.Min(buffer.Length, line.ChunkBytes)];
        _retry.Reset();
        while (true)
        {
            try
            {
                var count = await line.WatchAsync(AttemptAsync(chunk, cancellationToken));
                _returned?.AppendData(chunk.Span[..count]);
                _position += count;
                return count;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                Disconnect();
                if (!await _retry.WaitAsync(RemoteFailures.Classify(e), e, cancellationToken))
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Closes the connection. The next read requests the rest. Do not call it during a read.</summary>
    public void Disconnect() => Interlocked.Exchange(ref _content, null)?.Dispose();

    protected override void Dispose(bool disposing)
    {
        Disconnect();
        _returned?.Dispose();
        base.Dispose(disposing);
    }

    private static IncrementalHash CreateHash() => IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    private static InvalidDataException Changed() =>
        new("The object changed during its download. Run the command again.");

    private async Task<int> AttemptAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        if (_content is null)
        {
            using var stall = line.StartStallTimer(cancellationToken);
            using var scope = RequestScope.Begin(stall, _retry);
            var from = _returned is null ? _position : 0;
            var next = await reopen(from, stall.Token);
            _content = next.Content;
            line.Policy.OnResponse();
            if (next.Version != _version)
            {
                throw Changed();
            }

            await SkipAsync(from - next.Start, buffer, hash: null, cancellationToken);
            if (_returned is not null)
            {
                using var repeated = CreateHash();
                await SkipAsync(_position, buffer, repeated, cancellationToken);
                if (!repeated.GetCurrentHash().AsSpan().SequenceEqual(_returned.GetCurrentHash()))
                {
                    throw Changed();
                }
            }
        }

        return await ReceiveAsync(buffer, cancellationToken);
    }

    private async Task SkipAsync(
        long bytes,
        Memory<byte> buffer,
        IncrementalHash? hash,
        CancellationToken cancellationToken
    )
    {
        while (
            bytes > 0
            && await ReceiveAsync(buffer[..(int)Math.Min(buffer.Length, bytes)], cancellationToken) is > 0 and var count
        )
        {
            hash?.AppendData(buffer.Span[..count]);
            line.OnMoved?.Invoke(-count);
            bytes -= count;
        }

        if (bytes != 0)
        {
            throw new InvalidDataException("The server did not send the requested range.");
        }
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        using var stall = line.StartStallTimer(cancellationToken);
        var count = await _content!.ReadAsync(buffer, stall.Token);
        line.Policy.OnResponse();
        await line.MeterAsync(count, cancellationToken);
        return count;
    }
}
