using System.Text.Json.Serialization;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline.Sending;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Pipeline.Live;

/// <summary>A finished request as watchers see it. It contains no secret, but its text is untrusted and not escaped.</summary>
internal sealed record TracedRequest : TraceLine
{
    private const int MaxTextLength = 2048;

    public required string RequestId { get; init; }

    /// <inheritdoc cref="NameOf"/>
    public string? User { get; init; }

    /// <summary>The caller's ARN.</summary>
    public string? Principal { get; init; }

    /// <summary>The key that signed the request, or that a rejected request claimed.</summary>
    public string? AccessKey { get; init; }

    public string? Client { get; init; }

    /// <summary>The Host header as the server received it.</summary>
    public string? Host { get; init; }

    public string? UserAgent { get; init; }

    /// <summary>The origin of a CORS preflight.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Origin { get; init; }

    /// <summary>The method that a CORS preflight asks about.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RequestedMethod { get; init; }

    public required string Method { get; init; }

    public string? Operation { get; init; }

    public string? Bucket { get; init; }

    public string? Key { get; init; }

    public required int Status { get; init; }

    public string? Error { get; init; }

    public string? Reason { get; init; }

    public long BytesIn { get; init; }

    public long BytesOut { get; init; }

    public double DurationMs { get; init; }

    /// <summary>True if the client closed the request before the response ended, which is no error.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Canceled { get; init; }

    /// <summary>True for an error that finished before the watcher reached its server.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Earlier { get; init; }

    /// <summary>Null unless the watcher requested it.</summary>
    public TracedHttp? Http { get; init; }

    public static TracedRequest Of(in RequestSummary summary, string server, DateTimeOffset time)
    {
        var isError = summary.Status >= StatusCodes.Status400BadRequest;
        var preflight = HttpMethods.IsOptions(summary.Method) ? summary.Context?.Request.Headers : null;
        return new TracedRequest
        {
            Time = time,
            Server = server,
            RequestId = summary.RequestId,
            User = NameOf(summary.Caller),
            Principal = (summary.Caller as Caller.Account)?.Arn,
            AccessKey = Show(AccessKeyOf(summary)),
            Client = summary.RemoteAddress,
            Host = ShowHeader(summary.Context?.Request.Headers.Host.ToString()),
            UserAgent = ShowHeader(summary.UserAgent),
            Origin = ShowHeader(preflight?.Origin.ToString()),
            RequestedMethod = ShowHeader(preflight?.AccessControlRequestMethod.ToString()),
            Method = Show(summary.Method)!,
            Operation = summary.Operation,
            Bucket = Show(summary.Bucket),
            Key = Show(summary.Key),
            Status = summary.Status,
            Error = isError ? summary.ErrorCode : null,
            Reason = Show(summary.Cause ?? (isError ? summary.ErrorMessage : null)),
            BytesIn = summary.BytesReceived,
            BytesOut = summary.BytesSent,
            Canceled = summary.Interruption == Interruption.ClientClosed,
            DurationMs = Math.Round(summary.Duration.TotalMilliseconds, 3),
        };
    }

    /// <summary>Returns the name of the user, session or account, <c>anonymous</c>, or null if the request was not authenticated.</summary>
    public static string? NameOf(Caller? caller) =>
        caller switch
        {
            Caller.Account { User: { } user } => user,
            Caller.Account { IssuerArn: not null } session => session.Arn[(session.Arn.LastIndexOf(':') + 1)..],
            Caller.Account account => account.DisplayName,
            Caller.Anonymous => "anonymous",
            _ => null,
        };

    public static string? AccessKeyOf(in RequestSummary summary) => summary.AccessKey ?? summary.ClaimedKey?.Shown;

    /// <summary>Shortens text from a request, and hides any signature in it.</summary>
    public static string? Show(string? text, int maxLength = MaxTextLength) =>
        LogText.HideSignatures(
            text is null || text.Length <= maxLength
                ? text
                : text[..(char.IsHighSurrogate(text[maxLength - 1]) ? maxLength - 1 : maxLength)] + "…"
        );

    /// <summary>Returns the error code and the reason, or null if nothing failed. A batch delete with denied keys has only a reason.</summary>
    public string? DescribeFailure() => Error is null ? Reason : $"{Error}: {Reason}";

    public override int MeasureBytes()
    {
        var length =
            Method.Length
            + (AccessKey?.Length ?? 0)
            + (Principal?.Length ?? 0)
            + (Host?.Length ?? 0)
            + (UserAgent?.Length ?? 0)
            + (Origin?.Length ?? 0)
            + (RequestedMethod?.Length ?? 0)
            + (Bucket?.Length ?? 0)
            + (Key?.Length ?? 0)
            + (Reason?.Length ?? 0);
        return base.MeasureBytes() + (sizeof(char) * length) + (Http?.MeasureBytes() ?? 0);
    }

    private static string? ShowHeader(string? value) =>
        string.IsNullOrEmpty(value) ? null : TracedHttp.ShowHeader(value);
}
