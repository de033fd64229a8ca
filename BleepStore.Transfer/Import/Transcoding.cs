using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Recognizes responses whose bytes are not the stored ones. Cloudflare R2 and Google Cloud Storage decompress an object with
/// <c>Content-Encoding: gzip</c> unless the request accepts gzip, and Cloudflare compresses other objects if it does.
/// </summary>
internal static class Transcoding
{
    /// <summary>Returns true if a response to a request without <c>Accept-Encoding</c> does not show that it has the stored bytes.</summary>
    public static bool MayBeDecompressed(S3Call call, HttpResponseMessage response, RemoteVersion version)
    {
        var headers = new RemoteHeaders(response);
        return !IsEncoded(headers)
            && (
                FindObjectSize(call, response, headers) != version.Size
                || headers["x-goog-stored-content-encoding"] == "gzip"
            );
    }

    /// <summary>Returns true if the server compressed its response to a request that accepts gzip.</summary>
    public static bool IsCompressedInTransit(S3Call call, HttpResponseMessage response, RemoteVersion version)
    {
        var headers = new RemoteHeaders(response);
        if (!IsEncoded(headers))
        {
            return false;
        }

        // A server that compresses a response weakens or replaces its ETag.
        return FindObjectSize(call, response, headers) is { } size
            ? size != version.Size
            : headers["ETag"]?.Trim('"') != version.ETag;
    }

    public static bool IsEncoded(RemoteHeaders headers) => headers["Content-Encoding"] is not (null or "identity");

    private static long? FindObjectSize(S3Call call, HttpResponseMessage response, RemoteHeaders headers)
    {
        var isPartial =
            call.Query.Any(parameter => parameter is ("partNumber", not null))
            || call.Headers.Any(header => header.Name == "range");
        return response.Content.Headers.ContentRange?.Length ?? (isPartial ? null : headers.Number("Content-Length"));
    }
}
