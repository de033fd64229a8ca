using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>The connection broke before a response arrived, so the outcome of the request is unknown.</summary>
internal sealed class OutcomeUnknownException(Exception innerException)
    : Exception("The connection broke.", innerException);

/// <summary>A minimal S3 client that uses presigned URLs, distinguishes a response from a broken connection, and never retries.</summary>
/// <param name="connections">The maximum number of connections.</param>
internal sealed partial class CrashClient(int connections = int.MaxValue) : IDisposable
{
    public const string Bucket = "crash";
    private readonly HttpClient _http = new(
        new SocketsHttpHandler
        {
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            MaxConnectionsPerServer = connections,
        }
    )
    {
        Timeout = TestTimeout.Limit,
    };

    /// <summary>Signs its requests. The default has the root credentials.</summary>
    public TestSigner Signer { get; set; } = new(ServerProcess.AccessKey, ServerProcess.SecretKey);

    /// <summary>The bucket of its requests.</summary>
    public string Name { get; init; } = Bucket;

    public Uri Endpoint { get; set; } = new("http://127.0.0.1:1");

    public async Task CreateBucketAsync(CancellationToken cancellationToken) =>
        (await SendAsync("PUT", $"/{Name}", [], cancellationToken)).Status.ShouldBe(HttpStatusCode.OK);

    public Task<CrashResponse> PutAsync(string key, byte[] body, CancellationToken cancellationToken) =>
        SendAsync("PUT", $"/{Name}/{key}", body, cancellationToken);

    public Task<CrashResponse> DeleteAsync(string key, CancellationToken cancellationToken) =>
        SendAsync("DELETE", $"/{Name}/{key}", [], cancellationToken);

    public Task<CrashResponse> CopyAsync(string key, string source, CancellationToken cancellationToken) =>
        SendAsync("PUT", $"/{Name}/{key}", [], cancellationToken, ("x-amz-copy-source", $"/{Name}/{source}"));

    /// <summary>DeleteObjects, quiet.</summary>
    public Task<CrashResponse> DeleteManyAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        var body =
            $"<Delete><Quiet>true</Quiet>{string.Concat(keys.Select(key => $"<Object><Key>{key}</Key></Object>"))}</Delete>";
        return SendAsync("POST", $"/{Name}?delete", Encoding.UTF8.GetBytes(body), cancellationToken);
    }

    /// <summary>Starts a multipart upload and returns its ID.</summary>
    public async Task<string> CreateUploadAsync(string key, CancellationToken cancellationToken)
    {
        var created = (await SendAsync("POST", $"/{Name}/{key}?uploads", [], cancellationToken)).Expect(
            HttpStatusCode.OK
        );
        return UploadId().Match(Encoding.UTF8.GetString(created.Body)).Groups["id"].Value;
    }

    /// <summary>Uploads one part and returns its ETag.</summary>
    public async Task<string> PutPartAsync(
        string key,
        string uploadId,
        int number,
        byte[] body,
        CancellationToken cancellationToken
    ) =>
        (
            await SendAsync(
                "PUT",
                $"/{Name}/{key}?partNumber={number.ToString(CultureInfo.InvariantCulture)}&uploadId={uploadId}",
                body,
                cancellationToken
            )
        )
            .Expect(HttpStatusCode.OK)
            .ETag;

    public Task<CrashResponse> CompleteUploadAsync(
        string key,
        string uploadId,
        IEnumerable<(int Number, string ETag)> parts,
        CancellationToken cancellationToken
    )
    {
        var list = string.Concat(
            parts.Select(part =>
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"<Part><PartNumber>{part.Number}</PartNumber><ETag>{part.ETag}</ETag></Part>"
                )
            )
        );
        var body = Encoding.UTF8.GetBytes($"<CompleteMultipartUpload>{list}</CompleteMultipartUpload>");
        return SendAsync("POST", $"/{Name}/{key}?uploadId={uploadId}", body, cancellationToken);
    }

    public Task<CrashResponse> AbortUploadAsync(string key, string uploadId, CancellationToken cancellationToken) =>
        SendAsync("DELETE", $"/{Name}/{key}?uploadId={uploadId}", [], cancellationToken);

    /// <summary>The object's bytes; null when it is absent.</summary>
    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken)
    {
        var answer = await SendAsync("GET", $"/{Name}/{key}", [], cancellationToken);
        return answer.Status == HttpStatusCode.NotFound ? null : answer.Expect(HttpStatusCode.OK).Body;
    }

    /// <summary>Runs a multipart upload. Only the response to CompleteMultipartUpload determines the outcome.</summary>
    public async Task<CrashResponse> PutInPartsAsync(
        string key,
        IReadOnlyList<byte[]> parts,
        CancellationToken cancellationToken
    )
    {
        var uploadId = await CreateUploadAsync(key, cancellationToken);
        var list = new List<(int, string)>();
        for (var i = 0; i < parts.Count; i++)
        {
            list.Add((i + 1, await PutPartAsync(key, uploadId, i + 1, parts[i], cancellationToken)));
        }

        return await CompleteUploadAsync(key, uploadId, list, cancellationToken);
    }

    /// <summary>All keys of the bucket, page by page.</summary>
    public async Task<List<string>> ListAsync(CancellationToken cancellationToken)
    {
        var keys = new List<string>();
        while (true)
        {
            var marker = keys.Count == 0 ? "" : "&marker=" + Uri.EscapeDataString(keys[^1]);
            var page = (await SendAsync("GET", $"/{Name}?max-keys=50{marker}", [], cancellationToken)).Expect(
                HttpStatusCode.OK
            );
            var text = Encoding.UTF8.GetString(page.Body);
            keys.AddRange(Keys().Matches(text).Select(match => match.Groups["key"].Value));
            if (!text.Contains("<IsTruncated>true</IsTruncated>", StringComparison.Ordinal))
            {
                return keys;
            }
        }
    }

    /// <summary>Lists all versions and delete markers of the bucket, ordered by key and then newest first.</summary>
    public async Task<List<(string Key, string Id, bool IsMarker, bool IsLatest)>> ListVersionsAsync(
        string prefix,
        int pageSize,
        CancellationToken cancellationToken
    )
    {
        var rows = new List<(string Key, string Id, bool IsMarker, bool IsLatest)>();
        for (var more = ""; ; )
        {
            var target = string.Create(
                CultureInfo.InvariantCulture,
                $"/{Name}?versions&max-keys={pageSize}&prefix={Uri.EscapeDataString(prefix)}{more}"
            );
            var page = Encoding.UTF8.GetString(
                (await SendAsync("GET", target, [], cancellationToken)).Expect(HttpStatusCode.OK).Body
            );
            rows.AddRange(
                Versions()
                    .Matches(page)
                    .Select(row =>
                        (
                            row.Groups["key"].Value,
                            row.Groups["id"].Value,
                            row.Groups["kind"].Value == "DeleteMarker",
                            row.Groups["latest"].Value == "true"
                        )
                    )
            );
            if (!page.Contains("<IsTruncated>true</IsTruncated>", StringComparison.Ordinal))
            {
                return rows;
            }

            more = $"&key-marker={Uri.EscapeDataString(rows[^1].Key)}&version-id-marker={rows[^1].Id}";
        }
    }

    public void Dispose() => _http.Dispose();

    [GeneratedRegex(
        "<(?<kind>Version|DeleteMarker)><Key>(?<key>[^<]+)</Key><VersionId>(?<id>[^<]+)</VersionId><IsLatest>(?<latest>[^<]+)<",
        RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex Versions();

    [GeneratedRegex("<UploadId>(?<id>[^<]+)</UploadId>", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex UploadId();

    [GeneratedRegex("<Key>(?<key>[^<]+)</Key>", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex Keys();

    [GeneratedRegex(@"^<\?xml[^>]*>\s*<Error>", RegexOptions.None, 10_000)]
    private static partial Regex LateError();

    /// <summary>Sends a presigned request and reads the complete response.</summary>
    public async Task<CrashResponse> SendAsync(
        string method,
        string target,
        byte[] body,
        CancellationToken cancellationToken,
        params (string Name, string Value)[] headers
    )
    {
        // The server may move to another port in the meantime.
        var endpoint = Endpoint;
        var signed = new TestRequest(method, target, endpoint.Authority);
        foreach (var (name, value) in headers)
        {
            signed.With(name, value);
        }

        Signer.Presign(signed, TimeProvider.System.GetUtcNow(), alsoSign: [.. headers.Select(header => header.Name)]);
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(endpoint, signed.Target));
        if (method is "PUT" or "POST")
        {
            request.Content = new ByteArrayContent(body);
            request.Content.Headers.ContentMD5 = method == "POST" ? MD5.HashData(body) : null;
        }

        foreach (var (name, value) in headers)
        {
            if (name == "content-encoding")
                request.Content!.Headers.ContentEncoding.Add(value);
            else
                request.Headers.Add(name, value);
        }

        try
        {
            using var response = await _http.SendAsync(request, cancellationToken);
            var bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            var versionId = response.Headers.TryGetValues("x-amz-version-id", out var ids) ? ids.First() : null;

            // A slow copy or completion sends 200 before it knows its outcome, and then reports a failure in the body.
            var isLateError =
                method is "PUT" or "POST"
                && response.IsSuccessStatusCode
                && LateError().IsMatch(Encoding.UTF8.GetString(bytes));
            return new CrashResponse(
                isLateError ? HttpStatusCode.InternalServerError : response.StatusCode,
                response.Headers.ETag?.Tag ?? "",
                bytes
            )
            {
                VersionId = versionId,
                Headers = response
                    .Headers.Concat(response.Content.Headers)
                    .ToDictionary(
                        header => header.Key,
                        header => string.Join(", ", header.Value),
                        StringComparer.OrdinalIgnoreCase
                    ),
            };
        }
        catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
        {
            // A connection that breaks immediately surfaces as a SocketException instead of an HttpRequestException.
            throw new OutcomeUnknownException(e);
        }
    }
}

/// <summary>A complete response.</summary>
internal sealed record CrashResponse(HttpStatusCode Status, string ETag, byte[] Body)
{
    /// <summary>All headers.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = new Dictionary<string, string>();

    /// <summary>The version that was read, written or removed, or null if the response has none.</summary>
    public string? VersionId { get; init; }

    /// <summary>Returns this response, or throws if it has a different status.</summary>
    public CrashResponse Expect(HttpStatusCode status) =>
        Status == status
            ? this
            : throw new UnexpectedResponseException(
                Status,
                $"{(int)Status} instead of {(int)status}: {Encoding.UTF8.GetString(Body)}"
            );
}

/// <summary>The server returned an unexpected response.</summary>
internal sealed class UnexpectedResponseException(HttpStatusCode status, string message)
    : InvalidOperationException(message)
{
    public HttpStatusCode Status { get; } = status;
}
