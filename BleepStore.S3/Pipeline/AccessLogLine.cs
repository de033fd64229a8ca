using System.Globalization;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.S3.Pipeline;

/// <summary>
/// A bucket access log line (https://docs.aws.amazon.com/AmazonS3/latest/userguide/LogFormat.html). Client input is escaped to prevent log
/// injection. Signatures, session tokens and SSE-C keys are redacted.
/// </summary>
internal sealed record AccessLogLine(DateTimeOffset Time, string Operation, string? Key)
{
    private static readonly string[] Secrets =
    [
        "X-Amz-Signature",
        "X-Amz-Security-Token",
        "Signature",
        EncryptionHeaders.CustomerKeyValue,
        EncryptionHeaders.SourceCustomerKey,
        "LDAPPassword",
        "WebIdentityToken",
    ];

    public string? VersionId { get; init; }

    public bool IsAclRequired { get; init; }

    public long Size { get; init; }

    private string RemoteAddress { get; init; } = "";

    private string Principal { get; init; } = "AmazonS3";

    private string RequestId { get; init; } = "";

    private string RequestLine { get; init; } = "";

    private int Status { get; init; }

    private string ErrorCode { get; init; } = "";

    private long BytesSent { get; init; }

    private TimeSpan? Duration { get; init; }

    private string Referer { get; init; } = "";

    private string UserAgent { get; init; } = "";

    private VerifiedRequest? Verified { get; init; }

    private ClientTls? Tls { get; init; }

    private string Host { get; init; } = "";

    /// <summary>Describes a client's request.</summary>
    public static AccessLogLine ForRequest(
        Exchange exchange,
        S3Response response,
        DateTimeOffset received,
        TimeSpan duration
    )
    {
        var context = exchange.Context;
        var incoming = exchange.Incoming ?? throw new InvalidOperationException("Only parsed requests are logged.");
        var target = context.Features.Get<IHttpRequestFeature>()?.RawTarget ?? incoming.RawPath;

        return new AccessLogLine(received, AccessLogOperation.Of(incoming, exchange.Definition), incoming.Key)
        {
            VersionId = response.FindHeader("x-amz-version-id"),
            Size = ObjectSize(incoming, response),
            RemoteAddress = context.Connection.RemoteIpAddress?.ToString() ?? "",
            Principal = Requester(exchange.Caller),
            RequestId = exchange.RequestId,
            RequestLine = $"{incoming.Method} {RedactSecrets(target)} {context.Request.Protocol}",
            Status = response.Status,
            ErrorCode = response.Failure?.Code ?? "",
            BytesSent = exchange.BytesSent,
            Duration = duration,
            Referer = RedactSecrets(context.Request.Headers.Referer.ToString()),
            UserAgent = context.Request.Headers.UserAgent.ToString(),
            Verified = exchange.Verified,
            Tls = ClientTls.Find(context),
            Host = incoming.Host,
        };
    }

    /// <summary>Describes one key of this batch delete.</summary>
    public AccessLogLine ForDeletedKey(string key, string? versionId) =>
        this with
        {
            Operation = "BATCH.DELETE.OBJECT",
            Key = key,
            VersionId = versionId,
            Status = StatusCodes.Status204NoContent,
            BytesSent = 0,
        };

    /// <summary>Describes the read of this copy. The source's owner may be another account, so the line does not name the destination.</summary>
    public AccessLogLine ForCopySource(CopySource source, string? versionId) =>
        this with
        {
            Operation = Operation + "_GET",
            Key = source.Key,
            VersionId = versionId ?? source.VersionId,
            RequestLine = "",
            Host = "",
            BytesSent = 0,
        };

    /// <summary>Returns the line in a bucket's log, including its newline.</summary>
    public string Format(BucketRecord bucket)
    {
        string[] fields =
        [
            bucket.OwnerId,
            bucket.Name,
            Time.UtcDateTime.ToString("'['dd/MMM/yyyy:HH:mm:ss '+0000]'", CultureInfo.InvariantCulture),
            Escape(RemoteAddress),
            Principal,
            Escape(RequestId),
            Operation,
            Escape(Uri.EscapeDataString(Key ?? "").Replace("%2F", "/", StringComparison.Ordinal)),
            Quote(RequestLine),
            Number(Status),
            Escape(ErrorCode),
            Number(BytesSent),
            Number(Size),
            Duration?.TotalMilliseconds.ToString("F0", CultureInfo.InvariantCulture) ?? "-",
            "-",
            Quote(Referer),
            Quote(UserAgent),
            Escape(VersionId ?? ""),
            RequestId.Length == 0 ? "-" : RequestIds.HostId(RequestId),
            SignatureVersion(Verified),
            Tls?.CipherSuite ?? "-",
            AuthenticationType(Verified),
            Escape(Host),
            DescribeTls(),
            "-",
            DescribeAclUse(),
        ];
        return string.Join(' ', fields) + "\n";

        string DescribeTls() => Tls is null ? "-" : "TLSv" + Tls.Version;

        string DescribeAclUse() => IsAclRequired ? "Yes" : "-";
    }

    private static string Requester(Caller? caller) =>
        caller is not Caller.Account account ? "-"
        : account.User is null && account.Session is null ? account.AccountId
        : account.Arn;

    private static string SignatureVersion(VerifiedRequest? request) =>
        request is null || SignatureConditionKeys.Version(request) is not { } version ? "-"
        : version == SignatureV4.Algorithm ? "SigV4"
        : "SigV2";

    private static string AuthenticationType(VerifiedRequest? request) =>
        request is null
            ? "-"
            : SignatureConditionKeys.AuthType(request) switch
            {
                "REST-HEADER" => "AuthHeader",
                "REST-QUERY-STRING" => "QueryString",
                "POST" => "QueryString",
                _ => "-",
            };

    private static long ObjectSize(IncomingRequest request, S3Response response)
    {
        if (request.Key is null || response.Error is not null)
        {
            return 0;
        }

        if (response.FindHeader("Content-Range") is { } range)
        {
            return ParseSize(range[(range.IndexOf('/', StringComparison.Ordinal) + 1)..]) ?? 0;
        }

        return request.Method switch
        {
            "GET" or "HEAD" => response.ContentLength ?? 0,
            "PUT" => ParseSize(request.Header("x-amz-decoded-content-length")) ?? request.ContentLength ?? 0,
            _ => 0,
        };
    }

    private static long? ParseSize(string? text) => S3Number.TryParse(text ?? "", out long size) ? size : null;

    private static string Number(long value) => value == 0 ? "-" : value.ToString(CultureInfo.InvariantCulture);

    private static string RedactSecrets(string target)
    {
        var question = target.IndexOf('?', StringComparison.Ordinal);
        return question < 0
            ? target
            : target[..(question + 1)]
                + string.Join(
                    '&',
                    target[(question + 1)..]
                        .Split('&')
                        .Select(pair =>
                        {
                            var equals = pair.IndexOf('=', StringComparison.Ordinal);
                            // Decode the name so that percent-encoding cannot bypass redaction.
                            return
                                equals >= 0
                                && Secrets.Contains(
                                    Uri.UnescapeDataString(pair[..equals]),
                                    StringComparer.OrdinalIgnoreCase
                                )
                                ? pair[..equals] + "=REDACTED"
                                : pair;
                        })
                );
    }

    private static string Quote(string text) => text.Length == 0 ? "\"-\"" : $"\"{Escape(text, keepSpaces: true)}\"";

    private static string Escape(string text, bool keepSpaces = false)
    {
        if (text.All(c => (c > ' ' || (keepSpaces && c == ' ')) && c is not ('"' or '\u007F')))
        {
            return text.Length == 0 ? "-" : text;
        }

        var escaped = new StringBuilder();
        foreach (var c in text)
        {
            _ =
                c is '"' or '\u007F' || c < ' ' || (c == ' ' && !keepSpaces)
                    ? escaped.Append('%').Append(((int)c).ToString("X2", CultureInfo.InvariantCulture))
                    : escaped.Append(c);
        }

        return escaped.ToString();
    }
}
