namespace BleepStore.S3.Rules.AccessLogs;

/// <summary>Settings for bucket access log delivery.</summary>
/// <param name="Interval">The maximum time that a log line is buffered.</param>
internal sealed record AccessLogSettings(TimeSpan Interval)
{
    public static readonly AccessLogSettings Default = new(TimeSpan.FromMinutes(5));
}
