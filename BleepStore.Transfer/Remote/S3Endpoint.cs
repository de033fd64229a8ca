using System.Buffers;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Amazon.Runtime;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Remote;

/// <summary>
/// Signs and sends requests to an S3 server. Import and replication cannot use the AWS SDK, because it normalizes object keys such as <c>a/../b</c>
/// and rejects some header values that S3 accepts.
/// </summary>
/// <param name="name">The server's name in messages, such as "The source".</param>
/// <param name="urlOf">Returns the server's URL for a region.</param>
internal sealed class S3Endpoint(
    string name,
    Func<string, Uri> urlOf,
    string region,
    AWSCredentials credentials,
    HttpMessageHandler handler,
    TimeProvider time
) : IDisposable
{
    private const long MaxDocumentBytes = 64L << 20;
    private const int ExpectContinueBytes = 1 << 20;
    private const string UnsignedPayload = "UNSIGNED-PAYLOAD";
    private static readonly string EmptyPayload = Convert.ToHexStringLower(SHA256.HashData([]));
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    // Smaller clock differences are ignored, because the Date header has a resolution of one second and takes time to arrive.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, string> _regions = new(StringComparer.Ordinal);
    private readonly ClientSigner _signer = new(time);

    /// <summary>The server's base URL. Later imports use it to recognize the same server.</summary>
    public string Address { get; } = urlOf(region).GetLeftPart(UriPartial.Path).TrimEnd('/');

    /// <summary>How far the server's clock is ahead of the local clock, or zero if it is not ahead.</summary>
    public TimeSpan ClockLead { get; private set; }

    /// <summary>Whether the server has identified itself as MinIO.</summary>
    public bool IsMinio { get; private set; }

    /// <summary>Whether the server has identified itself as BleepStore.</summary>
    public bool IsBleepStore { get; private set; }

    /// <summary>Whether the handler reads the drives of a MinIO server instead of sending requests.</summary>
    public bool IsDrives { get; init; }

    /// <summary>Retries, limits and reports the transfers with this server.</summary>
    public TransferLine Line { get; init; } = new(TransferLimits.Command, time);

    public string UserAgent { get; init; } = "bleepstore-import";

    /// <summary>Learns when the server throttles. Null if nothing reports that.</summary>
    public ThrottleHistory? History { get; init; }

#pragma warning disable CA2000 // Disposing the outer handler would dispose the caller's.
    private HttpMessageInvoker Client =>
        field ??= new(IsDrives ? handler : new ThrottleHandler(handler), disposeHandler: false);
#pragma warning restore CA2000

    /// <summary>Sends a request once and returns a successful response without reading its body.</summary>
    /// <exception cref="S3CallException">The server returned an error.</exception>
    public async Task<HttpResponseMessage> SendAsync(S3Call call, CancellationToken cancellationToken)
    {
        for (var isRedirected = false; ; isRedirected = true)
        {
            var signedRegion = _regions.GetValueOrDefault(call.Bucket ?? "", region);
            using var request = Sign(
                call,
                signedRegion,
                await credentials.GetCredentialsAsync().WaitAsync(cancellationToken)
            );
            using var timeout = Line.StartStallTimer(cancellationToken);

            // Sending a streamed body can take arbitrarily long, so such a request gets no timeout here. The caller detects a stalled
            // transfer. Drives can take minutes to list a large folder.
            if (call.Content is not null || IsDrives)
            {
                timeout.Pause();
            }

            using var scope = RequestScope.Begin(timeout);
            var response = await Client.SendAsync(request, timeout.Token);
            if (scope.Rejection is { IsGeneral: true })
            {
                History?.OnFailed(isThrottled: true);
            }

            if (response.IsSuccessStatusCode)
            {
                return response;
            }

            using (response)
            {
                var error = ParseError(await ReadTextAsync(response, cancellationToken));
                var expected = response.Headers.NonValidated.TryGetValues("x-amz-bucket-region", out var values)
                    ? values.ToString()
                    : error?.Text("Region");
                if (
                    isRedirected
                    || call.Content is not null
                    || (int)response.StatusCode is not (301 or 307 or 400)
                    || expected is not { Length: > 0 }
                    || expected == signedRegion
                    || !expected.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
                )
                {
                    throw new S3CallException(
                        name,
                        response.StatusCode,
                        error?.Text("Code") ?? $"HTTP {(int)response.StatusCode}",
                        error?.Text("Message") ?? ""
                    )
                    {
                        Rejection = scope.Rejection,
                        Software = response.Headers.NonValidated.TryGetValues("Server", out var software)
                            ? software.ToString()
                            : "",
                    };
                }

                _regions[call.Bucket ?? ""] = expected;
            }
        }
    }

    /// <summary>Sends a request once and returns the response body.</summary>
    /// <exception cref="S3CallException">The server returned an error.</exception>
    public async Task<string> ReadAsync(S3Call call, CancellationToken cancellationToken)
    {
        using var response = await SendAsync(call, cancellationToken);
        if (call is { Key: null, Content: null })
        {
            ClockLead =
                response.Headers.Date - time.GetUtcNow() is { } lead && lead > ClockTolerance
                    ? lead + TimeSpan.FromSeconds(1)
                    : TimeSpan.Zero;
            IsMinio |= MinioResponses.NamesMinio(response);
            IsBleepStore |=
                response.Headers.NonValidated.TryGetValues("Server", out var server)
                && server.Contains("BleepStore", StringComparer.Ordinal);
        }

        return await ReadTextAsync(response, cancellationToken);
    }

    public void Dispose() => Client.Dispose();

    /// <summary>Reads a response body that is a document.</summary>
    public async Task<string> ReadTextAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        using var stall = Line.StartStallTimer(cancellationToken);
        await using var body = await response.Content.ReadAsStreamAsync(stall.Token);
        var text = new ArrayBufferWriter<byte>();
        while (await body.ReadAsync(text.GetMemory(), stall.Token) is > 0 and var count)
        {
            text.Advance(count);
            stall.Restart();
            if (text.WrittenCount > MaxDocumentBytes)
            {
                throw new XmlException("The document is too large.");
            }
        }

        return Encoding.UTF8.GetString(text.WrittenSpan).TrimStart('\uFEFF');
    }

    private static XElement? ParseError(string text)
    {
        try
        {
            return text.Length == 0 ? null : S3Documents.Parse(text);
        }
        catch (XmlException)
        {
            return null;
        }
    }

    private HttpRequestMessage Sign(S3Call call, string signedRegion, ImmutableCredentials keys)
    {
        var url = urlOf(signedRegion);
        var path =
            url.AbsolutePath.TrimEnd('/')
            + (
                call.Path
                ?? $"/{PercentEncoding.Encode(call.Bucket ?? "", keepSlash: false)}"
                    + $"{(call.Key is null ? "" : "/" + PercentEncoding.Encode(call.Key, keepSlash: true))}"
            );
        var query = string.Join(
            '&',
            call.Query.Where(parameter => parameter.Value is not null)
                .OrderBy(parameter => parameter.Name, StringComparer.Ordinal)
                .Select(parameter => $"{parameter.Name}={PercentEncoding.Encode(parameter.Value!, keepSlash: false)}")
        );
        var payload =
            call.Content is not null ? call.ContentSha256 ?? UnsignedPayload
            : call.Document is null ? EmptyPayload
            : Convert.ToHexStringLower(SHA256.HashData(call.Document));
        var request = new HttpRequestMessage(
            call.Method,
            new Uri($"{url.GetLeftPart(UriPartial.Authority)}{path}{(query.Length == 0 ? "" : "?")}{query}", Verbatim)
        )
        {
            Content = call.Content ?? (call.Document is null ? null : new ByteArrayContent(call.Document)),
        };
        if (!call.IsAnonymous)
        {
            var headers = keys.UseToken ? [.. call.Headers, ("x-amz-security-token", keys.Token)] : call.Headers;
            _signer.Sign(request, payload, signedRegion, (keys.AccessKey, keys.SecretKey), headers);
        }

        request.Headers.TryAddWithoutValidation("User-Agent", UserAgent);
        if (call.AcceptsGzip)
        {
            request.Headers.TryAddWithoutValidation("Accept-Encoding", "gzip");
        }

        // Send "Expect: 100-continue" with a large body. Without this header, the server could reject the request while the body is still
        // being sent, and the client would see only a broken connection.
        if (call.Content?.Headers.ContentLength > ExpectContinueBytes)
        {
            request.Headers.ExpectContinue = true;
        }

        return request;
    }
}
