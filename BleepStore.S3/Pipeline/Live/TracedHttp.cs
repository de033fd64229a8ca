using System.Buffers;
using System.Collections.Frozen;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Pipeline.Live;

/// <summary>The query and headers of a traced request. Only values that are known to be harmless are kept, and bodies never are.</summary>
internal sealed record TracedHttp(
    string Protocol,
    string Query,
    Dictionary<string, string> RequestHeaders,
    Dictionary<string, string> ResponseHeaders
)
{
    private const int MaxFields = 48;
    private const int MaxNameLength = 64;
    private const int MaxValueLength = 256;
    private const int BytesPerField = 96;

    private static readonly SearchValues<char> NameCharacters = SearchValues.Create(
        "-_0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
    );

    private static readonly FrozenSet<string> ShownParameters = FrozenSet.Create(
        StringComparer.Ordinal,
        "delimiter",
        "encoding-type",
        "events",
        "fetch-owner",
        "id",
        "key-marker",
        "list-type",
        "marker",
        "max-buckets",
        "max-keys",
        "max-parts",
        "max-uploads",
        "part-number-marker",
        "partNumber",
        "prefix",
        "start-after",
        "suffix",
        "upload-id-marker",
        "uploadId",
        "version-id-marker",
        "versionId",
        "x-id"
    );

    // Referer and Location are absent because they can hold a presigned URL.
    private static readonly FrozenSet<string> ShownHeaders = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Accept",
        "Accept-Encoding",
        "Accept-Ranges",
        "Access-Control-Allow-Headers",
        "Access-Control-Allow-Methods",
        "Access-Control-Allow-Origin",
        "Access-Control-Request-Headers",
        "Access-Control-Request-Method",
        "Allow",
        "Cache-Control",
        "Connection",
        "Content-Encoding",
        "Content-Length",
        "Content-Range",
        "Content-Type",
        "Date",
        "ETag",
        "Expect",
        "Host",
        "If-Match",
        "If-Modified-Since",
        "If-None-Match",
        "If-Unmodified-Since",
        "Last-Modified",
        "Origin",
        "Range",
        "Retry-After",
        "Server",
        "Transfer-Encoding",
        "User-Agent",
        "Vary",
        "X-Content-Type-Options",
        "X-Forwarded-For",
        "X-Forwarded-Host",
        "X-Forwarded-Proto",
        "amz-sdk-invocation-id",
        "amz-sdk-request",
        "x-amz-acl",
        "x-amz-bucket-region",
        "x-amz-checksum-mode",
        "x-amz-checksum-type",
        "x-amz-copy-source",
        "x-amz-copy-source-range",
        "x-amz-date",
        "x-amz-decoded-content-length",
        "x-amz-delete-marker",
        "x-amz-expected-bucket-owner",
        "x-amz-id-2",
        "x-amz-metadata-directive",
        "x-amz-object-lock-legal-hold",
        "x-amz-object-lock-mode",
        "x-amz-object-lock-retain-until-date",
        "x-amz-request-id",
        "x-amz-request-payer",
        "x-amz-sdk-checksum-algorithm",
        "x-amz-server-side-encryption",
        "x-amz-server-side-encryption-customer-algorithm",
        "x-amz-storage-class",
        "x-amz-trailer",
        "x-amz-version-id",
        "x-amzn-RequestId"
    );

    /// <summary>Copies what it needs, because the server reuses the context for the next request.</summary>
    public static TracedHttp Of(HttpContext context, S3Query? query) =>
        new(
            context.Request.Protocol,
            string.Join(
                '&',
                (query ?? S3Query.Empty)
                    .Parameters.Where(parameter => IsName(parameter.Name))
                    .Take(MaxFields)
                    .Select(Describe)
            ),
            Describe(context.Request.Headers),
            Describe(context.Response.Headers)
        );

    /// <summary>Shortens the value of a harmless header. It leaves out any query, which a copy source can have.</summary>
    public static string ShowHeader(string value) => Show(value.Split('?')[0]);

    public int MeasureBytes() =>
        (sizeof(char) * Query.Length)
        + RequestHeaders
            .Concat(ResponseHeaders)
            .Sum(header => BytesPerField + (sizeof(char) * (header.Key.Length + header.Value.Length)));

    // A client that encodes its query twice sends a whole signature as part of a name.
    private static bool IsName(string name) =>
        name.Length <= MaxNameLength && !name.AsSpan().ContainsAnyExcept(NameCharacters);

    private static string Describe(QueryParameter parameter) =>
        parameter.Value.Length == 0 ? parameter.Name
        : ShownParameters.Contains(parameter.Name) ? $"{parameter.Name}={Show(Uri.EscapeDataString(parameter.Value))}"
        : $"{parameter.Name}={LogText.Redacted}";

    private static Dictionary<string, string> Describe(IHeaderDictionary headers)
    {
        var shown = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in headers.Where(header => IsName(header.Key)).Take(MaxFields))
        {
            shown[name] = IsShown(name, value.ToString()) ? ShowHeader(value.ToString()) : LogText.Redacted;
        }

        return shown;
    }

    // A body's hash would confirm a guess of the body, which can hold a password. A mode such as UNSIGNED-PAYLOAD is harmless.
    private static bool IsShown(string header, string value) =>
        header.Equals("x-amz-content-sha256", StringComparison.OrdinalIgnoreCase)
            ? value.Contains("-PAYLOAD", StringComparison.Ordinal)
            : ShownHeaders.Contains(header);

    private static string Show(string value) => TracedRequest.Show(value, MaxValueLength)!;
}
