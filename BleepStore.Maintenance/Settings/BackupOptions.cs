using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace BleepStore.Maintenance.Settings;

/// <summary>The <c>backup</c> section, or an entry of its list of targets.</summary>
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

    /// <summary>The key of the section or entry, for messages.</summary>
    public string Section { get; init; } = "backup";

    /// <summary>Null for unencrypted targets.</summary>
    public string? Password { get; init; }

    public string? EndpointUrl { get; init; }

    public string? Region { get; init; }

    /// <summary>Null to use the credentials of the environment.</summary>
    public string? AccessKeyId { get; init; }

    public string? SecretAccessKey { get; init; }

    /// <summary>The entries of <c>backup.targets</c>.</summary>
    public ImmutableArray<BackupOptions> Targets { get; init; } = [];

    /// <summary>The settings of each configured target, starting with <c>backup.target</c>.</summary>
    public IEnumerable<BackupOptions> All => Target is null ? Targets : Targets.Prepend(this);

    /// <summary>The target of a command that names none: <c>backup.target</c>, or else the only entry.</summary>
    public string? DefaultTarget => Target ?? (Targets is [var only] ? only.Target : null);

    /// <summary>True if this target or one of the <see cref="Targets"/> is scheduled.</summary>
    public bool HasSchedule => All.Any(target => target.IsScheduled);

    [MemberNotNullWhen(true, nameof(Target))]
    public bool IsScheduled => Target is not null && Interval > TimeSpan.Zero;
}
