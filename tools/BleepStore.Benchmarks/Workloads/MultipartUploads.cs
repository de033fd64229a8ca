using System.Globalization;
using System.Text.RegularExpressions;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Workloads;

/// <summary>An in-progress multipart upload.</summary>
internal sealed record OpenUpload(string Key, string UploadId);

/// <summary>Creates multipart uploads and their parts during setup.</summary>
internal static partial class MultipartUploads
{
    /// <summary>Creates uploads under the <c>multipart/</c> prefix.</summary>
    public static OpenUpload[] Open(RequestFactory requests, Preparation preparation, int count) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(number => string.Create(CultureInfo.InvariantCulture, $"multipart/{number:d4}"))
                .Select(key => new OpenUpload(
                    key,
                    preparation.Send(requests.CreateUpload(key), connection =>
                        UploadId().Match(connection.LastBody).Groups["id"].Value
                    )
                )),
        ];

    /// <summary>Uploads a part and returns its quoted ETag.</summary>
    public static string SendPart(
        RequestFactory requests,
        Preparation preparation,
        OpenUpload upload,
        int partNumber,
        Payload payload
    ) =>
        preparation.Send(requests.UploadPart(upload.Key, upload.UploadId, partNumber, payload), connection =>
            ETag().Match(connection.LastHead).Groups["tag"].Value
        );

    [GeneratedRegex(
        "<UploadId>(?<id>[^<]+)</UploadId>",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex UploadId();

    [GeneratedRegex(
        "^etag: *(?<tag>[^\r]+)",
        RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.Multiline,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ETag();
}
