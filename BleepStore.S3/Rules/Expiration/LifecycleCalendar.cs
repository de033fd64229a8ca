namespace BleepStore.S3.Rules.Expiration;

/// <summary>Converts the day counts in lifecycle rules to due dates.</summary>
/// <param name="Day">The length of a day: normally 24 hours, but it can be shortened to test lifecycle rules.</param>
internal sealed record LifecycleCalendar(TimeSpan Day)
{
    /// <summary>The 24-hour calendar, used for dates reported to clients.</summary>
    public static readonly LifecycleCalendar Real = new(TimeSpan.FromDays(1));

    /// <summary>Adds days to a timestamp and rounds up to midnight UTC, as S3 does.</summary>
    public DateTimeOffset DueAt(DateTimeOffset from, int days)
    {
        if (days >= (DateTimeOffset.MaxValue.UtcTicks - from.UtcTicks) / Day.Ticks)
        {
            return DateTimeOffset.MaxValue;
        }

        var ticks = from.UtcTicks + (days * Day.Ticks);
        var remainder = ticks % Day.Ticks;
        return new DateTimeOffset(remainder == 0 ? ticks : ticks - remainder + Day.Ticks, TimeSpan.Zero);
    }
}
