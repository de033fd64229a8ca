using System.Diagnostics.CodeAnalysis;

namespace BleepStore.Maintenance.Settings;

/// <summary>Settings for scheduled backups.</summary>
internal sealed record BackupOptions
{
    /// <summary>A folder or <c>s3://bucket/prefix</c>. Null disables the schedule.</summary>
    public required string? Target { get; init; }

    /// <summary>The time between snapshots. Zero disables the schedule.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The number of complete snapshots to keep, or 0 to keep all.</summary>
    public required int Keep { get; init; }

    /// <summary>The maximum rate for reading object data, in bytes per second, or 0 for no limit.</summary>
    public required long Rate { get; init; }

    /// <summary>Whether to access S3 targets with the IAM role of the pod, task or instance.</summary>
    public bool UseManagedIdentity { get; init; }

    [MemberNotNullWhen(true, nameof(Target))]
    public bool IsScheduled => Target is not null && Interval > TimeSpan.Zero;
}
