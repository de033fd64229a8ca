using System.Globalization;
using System.Text.RegularExpressions;

namespace BleepStore.Common;

/// <summary>Parses durations as people and Go programs write them, such as <c>1d12h</c>, <c>1m30s</c> or <c>2.5ms</c>.</summary>
internal static partial class DurationText
{
    private static readonly TimeSpan Max = TimeSpan.FromDays(36_500);

    /// <summary>Returns null if the text is invalid or exceeds 100 years. <c>M</c> is invalid, because it may mean months.</summary>
    public static TimeSpan? Parse(string text)
    {
        if (Syntax.Match(text) is not { Success: true } match)
        {
            return null;
        }

        var parts = match.Groups["count"].Captures.Zip(match.Groups["unit"].Captures);
        var ticks = parts.Sum(part =>
            decimal.Parse(part.First.Value, CultureInfo.InvariantCulture) * TicksOf(part.Second.Value)
        );
        return ticks <= Max.Ticks ? TimeSpan.FromTicks((long)ticks) : null;
    }

    [GeneratedRegex(
        @"^((?<count>[0-9]{1,13}(\.[0-9]{1,9})?) ?(?<unit>ns|us|µs|ms|m|[sShHdDwW]) ?){1,8}\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Syntax { get; }

    private static decimal TicksOf(string unit) =>
        unit switch
        {
            "w" or "W" => 7 * TimeSpan.TicksPerDay,
            "d" or "D" => TimeSpan.TicksPerDay,
            "h" or "H" => TimeSpan.TicksPerHour,
            "m" => TimeSpan.TicksPerMinute,
            "s" or "S" => TimeSpan.TicksPerSecond,
            "ms" => TimeSpan.TicksPerMillisecond,
            "ns" => 1m / TimeSpan.NanosecondsPerTick,
            _ => TimeSpan.TicksPerMicrosecond,
        };
}
