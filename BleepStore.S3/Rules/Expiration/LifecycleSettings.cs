namespace BleepStore.S3.Rules.Expiration;

/// <summary>Server-wide lifecycle settings.</summary>
/// <param name="IsEnabled">If false, lifecycle rules are stored but not applied.</param>
/// <param name="Day">The length of one day in lifecycle rules: normally 24 hours, but it can be shortened for testing.</param>
internal sealed record LifecycleSettings(bool IsEnabled, TimeSpan Day)
{
    public static readonly LifecycleSettings Default = new(IsEnabled: true, TimeSpan.FromDays(1));

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromHours(1);

    /// <summary>The bytes per second that transitions may copy, or 0 for no limit.</summary>
    public long TransitionRate { get; init; } = 256L << 20;

    /// <summary>True if a move reads its whole copy back before it releases the original. Otherwise, it checks only the copy's size.</summary>
    public bool ReadsCopiesBack { get; init; } = true;

    /// <summary>The delay between lifecycle scans: 1/24 of <see cref="Day"/>, but at least 100 ms and at most one hour.</summary>
    public TimeSpan Interval => TimeSpan.FromTicks(Math.Clamp(Day.Ticks / 24, MinInterval.Ticks, MaxInterval.Ticks));
}
