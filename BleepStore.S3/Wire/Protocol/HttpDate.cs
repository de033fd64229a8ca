using System.Globalization;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>Parses and formats HTTP dates, which have one-second resolution.</summary>
internal static class HttpDate
{
    private static readonly string[] Formats =
    [
        "d MMM yyyy HH:mm:ss 'GMT'",
        "d MMM yyyy HH:mm:ss 'UTC'",
        "d MMM yyyy HH:mm:ss zzz",
        "d MMM yy HH:mm:ss 'GMT'",
        "dd-MMM-yy HH:mm:ss 'GMT'",
        "ddd MMM d HH:mm:ss yyyy",
    ];

    /// <summary>Parses the three formats in RFC 9110, section 5.6.7, and the short days, years and zones of RFC 1123. Returns null otherwise.</summary>
    public static DateTimeOffset? Parse(string? text) =>
        text is not null
        && DateTimeOffset.TryParseExact(
            WithoutWeekday(text.AsSpan().Trim()),
            Formats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal | DateTimeStyles.AllowInnerWhite,
            out var time
        )
            ? time
            : null;

    /// <summary>
    /// Strips the weekday, which is redundant and which some clients get wrong. Returns an empty span if the text before the first comma is
    /// not a weekday.
    /// </summary>
    private static ReadOnlySpan<char> WithoutWeekday(ReadOnlySpan<char> text)
    {
        var comma = text.IndexOf(',');
        if (comma < 0)
        {
            return text;
        }

        var format = DateTimeFormatInfo.InvariantInfo;
        for (var day = DayOfWeek.Sunday; day <= DayOfWeek.Saturday; day++)
        {
            if (
                text[..comma].Equals(format.GetAbbreviatedDayName(day), StringComparison.OrdinalIgnoreCase)
                || text[..comma].Equals(format.GetDayName(day), StringComparison.OrdinalIgnoreCase)
            )
            {
                return text[(comma + 1)..].TrimStart();
            }
        }

        return [];
    }

    public static string Format(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("r", CultureInfo.InvariantCulture);

    /// <summary>Removes fractional seconds so that a time can be compared with an HTTP date.</summary>
    public static DateTimeOffset TruncateToSecond(DateTimeOffset time) =>
        new(time.UtcTicks - (time.UtcTicks % TimeSpan.TicksPerSecond), TimeSpan.Zero);
}
