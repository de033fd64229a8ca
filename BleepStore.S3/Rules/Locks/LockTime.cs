using System.Globalization;

namespace BleepStore.S3.Rules.Locks;

/// <summary>Parses and formats retain-until dates.</summary>
internal static class LockTime
{
    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ssK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    /// <summary>Parses an ISO 8601 timestamp that includes seconds, or returns null if it is invalid.</summary>
    public static DateTimeOffset? Parse(string text)
        => DateTimeOffset.TryParseExact(
            text.Trim(), Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var time)
                ? time
                : null;

    /// <summary>Formats a UTC timestamp for headers and XML.</summary>
    public static string Format(DateTimeOffset time) => time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
