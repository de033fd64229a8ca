using System.Globalization;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>Parses request timestamps and checks clock skew.</summary>
internal static class RequestTime
{
    /// <summary>The maximum clock skew in either direction.</summary>
    public static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(15);

    private const string Basic = "yyyyMMdd'T'HHmmss'Z'";

    /// <summary>Parses ISO 8601 basic format only, such as <c>20130524T000000Z</c>.</summary>
    public static bool TryParseBasic(ReadOnlySpan<char> text, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(
            text,
            Basic,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal,
            out time
        );

    /// <summary>Parses an HTTP date, an RFC 822 date with a UTC offset, or ISO 8601 basic format. Rejects times before 1970.</summary>
    public static bool TryParseHttp(ReadOnlySpan<char> text, out DateTimeOffset time)
    {
        if (!TryParseBasic(text.Trim(), out time))
        {
            time = HttpDate.Parse(text.ToString()) ?? DateTimeOffset.MinValue;
        }

        return time >= DateTimeOffset.UnixEpoch;
    }

    public static string ToBasic(DateTimeOffset time) => time.ToString(Basic, CultureInfo.InvariantCulture);

    /// <summary>Formats a time for error details, such as <c>2013-05-24T00:00:00Z</c>.</summary>
    public static string ToExtended(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <summary>Throws if the request time differs from the server time by more than <see cref="MaxSkew"/>.</summary>
    /// <exception cref="S3Exception">RequestTimeTooSkewed.</exception>
    public static void CheckSkew(DateTimeOffset time, ReadOnlySpan<char> asSent, DateTimeOffset now)
    {
        if ((time - now).Duration() > MaxSkew)
        {
            throw new S3Exception(
                S3Errors
                    .RequestTimeTooSkewed.WithCause(DescribeSkew(time, now))
                    .With("RequestTime", asSent.ToString())
                    .With("ServerTime", ToExtended(now))
                    .With(
                        "MaxAllowedSkewMilliseconds",
                        MaxSkew.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)
                    )
            );
        }
    }

    /// <summary>Describes, for operators, a request time that is too far from the server's.</summary>
    public static string DescribeSkew(DateTimeOffset time, DateTimeOffset now)
    {
        var minutes = (time - now).Duration().TotalMinutes.ToString("F0", CultureInfo.InvariantCulture);
        var dated = $"The request is dated {ToExtended(time)}, {minutes} minutes";
        return time > now
            ? $"{dated} after the server received it at {ToExtended(now)}. Check the clock and the time zone of both the client and the server."
            : $"{dated} before the server received it at {ToExtended(now)}. Possible causes: the client or the server has a wrong clock or time zone; "
                + "a proxy held a slow upload until it was complete (nginx: proxy_request_buffering off); or the client sent an old request again.";
    }

    /// <summary>Creates the error for an expired presigned URL.</summary>
    public static S3Exception Expired(string? lifetimeSeconds, DateTimeOffset expires, DateTimeOffset now)
    {
        var error = S3Errors
            .AccessDenied.WithMessage("Request has expired")
            .WithCause(
                $"The presigned URL expired at {ToExtended(expires)}. The server's time is {ToExtended(now)}. "
                    + "If the URL is newer than that, check the clocks of its signer and the server, and whether a proxy delayed the request."
            );
        error = lifetimeSeconds is null ? error : error.With("X-Amz-Expires", lifetimeSeconds);
        return new S3Exception(error.With("Expires", ToExtended(expires)).With("ServerTime", ToExtended(now)));
    }
}
