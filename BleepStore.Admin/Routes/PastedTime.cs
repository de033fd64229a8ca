using System.Globalization;
using System.Text.RegularExpressions;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>A time in one of the forms that other tools print: RFC 3339, the AWS CLI's, mc's, HTTP's, or a duration before now.</summary>
/// <param name="At">The time, or null if it is relative.</param>
/// <param name="Ago">The duration of a relative time.</param>
/// <param name="LacksZone">True if the text names no zone or offset, and so was read as UTC.</param>
internal sealed partial record PastedTime(DateTimeOffset? At, TimeSpan Ago = default, bool LacksZone = false)
{
    /// <summary>Completes the sentence "must be …".</summary>
    public const string Syntax =
        "a time such as 2030-01-31T12:00:00Z, 2030-01-31T13:00+01:00, '2030-01-31 13:00:00 CET' or 'Thu, 31 Jan 2030 12:00:00 GMT', "
        + "or a duration such as 2h or 1d12h. Add Z or an offset to a time that has no zone, or an ambiguous one such as CST";

    private const int MaxLength = 100;
    private const RegexOptions Options =
        RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    /// <summary>Returns null if the text is invalid or its zone is unknown.</summary>
    /// <param name="local">The zone in which the text was printed, if known. It decides between the meanings of an abbreviation.</param>
    public static PastedTime? Parse(string text, TimeZoneInfo? local = null)
    {
        text = text.Trim().TrimStart('[').TrimEnd(']');
        if (text.Length > MaxLength)
        {
            return null;
        }

        if (DurationText.Parse(Relative.Match(text).Groups["duration"].Value) is { } ago)
        {
            return new PastedTime(At: null, ago);
        }

        var zone = Zone.Match(text);
        var rest = DottedDate.Replace(text.Remove(zone.Index, zone.Length), "${year}-${month}-${day}");
        if ((ParseWithoutZone(rest) ?? ParseNamedMonth(rest)) is not { } clock)
        {
            return null;
        }

        var offset =
            !zone.Success ? TimeSpan.Zero
            : zone.Groups["offset"].Success
                ? DateTimeOffset.UnixEpoch - Timestamp.Parse("1970-01-01T00:00:00" + zone.Groups["offset"].Value)
            : FindOffset(zone.Groups["name"].Value, clock.DateTime, local);
        return offset is { } known
            ? new PastedTime(
                new DateTimeOffset(Math.Clamp(clock.Ticks - known.Ticks, 0, DateTime.MaxValue.Ticks), TimeSpan.Zero),
                LacksZone: !zone.Success
            )
            : null;
    }

    public DateTimeOffset Resolve(DateTimeOffset now) => At ?? now - Ago;

    [GeneratedRegex("^-?(?<duration>.*?)(ago)?$", Options, Timeout.Infinite)]
    private static partial Regex Relative { get; }

    // Follows the time of day, or a date without one. Go prints an offset and a name, and the date command prints the year after the zone.
    [GeneratedRegex(
        @"(?<=:[0-9]{2}(\.[0-9]+)?|^[0-9]{4}[-.][0-9]{2}[-.][0-9]{2}) *"
            + @"((?<offset>[-+][0-9]{2}(:?[0-9]{2})?)( [a-z]{3,5})?|(?<name>[a-z]{1,5}))(?=( [0-9]{4})?$)",
        Options,
        Timeout.Infinite
    )]
    private static partial Regex Zone { get; }

    [GeneratedRegex(@"^(?<year>[0-9]{4})\.(?<month>[0-9]{2})\.(?<day>[0-9]{2})", Options, Timeout.Infinite)]
    private static partial Regex DottedDate { get; }

    // The added Z makes the parser reject a second offset.
    private static DateTimeOffset? ParseWithoutZone(string text) =>
        Timestamp.Parse(text + "Z", TimestampSyntax.DateOrTime);

    // A weekday that does not fit the date shows a typing error.
    private static DateTimeOffset? ParseNamedMonth(string text)
    {
        if ((HttpDate.Parse(text + " GMT") ?? HttpDate.Parse(text)) is not { } time)
        {
            return null;
        }

        var weekday = time.ToString("ddd", CultureInfo.InvariantCulture);
        return char.IsAsciiDigit(text[0]) || text.StartsWith(weekday, StringComparison.OrdinalIgnoreCase) ? time : null;
    }

    private static TimeSpan? FindOffset(string name, DateTime clock, TimeZoneInfo? local)
    {
        name = name.ToUpperInvariant();
        if (local is not null && name == (local.IsDaylightSavingTime(clock) ? local.DaylightName : local.StandardName))
        {
            return local.GetUtcOffset(clock);
        }

        // CST, CDT and IST are missing, because each names several zones.
        int? hours = name switch
        {
            "Z" or "UTC" or "GMT" or "WET" => 0,
            "CET" or "WEST" or "BST" => 1,
            "CEST" or "EET" => 2,
            "EEST" or "MSK" => 3,
            "JST" or "KST" => 9,
            "AEST" => 10,
            "AEDT" => 11,
            "EDT" => -4,
            "EST" => -5,
            "MDT" => -6,
            "MST" or "PDT" => -7,
            "PST" => -8,
            _ => null,
        };
        return hours is { } known ? TimeSpan.FromHours(known) : null;
    }
}
