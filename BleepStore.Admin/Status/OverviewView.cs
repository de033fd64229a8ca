using System.Text.Json.Serialization;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Observability;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Transfer.Replication;

namespace BleepStore.Admin.Status;

/// <summary>The response of <c>/admin/overview</c>, which <c>bleepstore status</c> and the console show. A part that could not be read is null.</summary>
/// <param name="Health"><c>healthy</c> only if there are no <paramref name="Problems"/>; otherwise <c>degraded</c> or <c>unavailable</c>.</param>
/// <param name="Problems">The <see cref="Findings"/> that are not warnings, as text.</param>
/// <param name="Warnings">The other findings, as text.</param>
/// <param name="Cluster">Also null outside a cluster.</param>
/// <param name="Replication">Also null if no bucket has replication rules.</param>
internal sealed record OverviewView(
    string Health,
    string[] Problems,
    string[] Warnings,
    ServerSummary Server,
    UsageSummary? Usage,
    CapacitySummary? Capacity,
    RedundancySummary? Redundancy,
    BacklogSummary Backlog,
    DisksView? Disks,
    ClusterStatus? Cluster,
    ReplicationSummary? Replication
)
{
    public const string Healthy = "healthy";
    public const string Unavailable = "unavailable";

    /// <summary>Everything that needs attention on any server, each cause before its effects.</summary>
    public required StatusFinding[] Findings { get; init; }

    /// <summary>The servers of the store, starting with the one that responded.</summary>
    public required KnownServer[] Servers { get; init; }

    /// <summary>Null if the status is <see cref="Incomplete"/>.</summary>
    public RestartSafety? Restart { get; init; }

    /// <summary>The background jobs of the server that responded. Null if the status is <see cref="Incomplete"/>.</summary>
    public JobView[]? Jobs { get; init; }

    /// <summary>The storage tiers. Null if the status is <see cref="Incomplete"/>.</summary>
    public TierView[]? Tiers { get; init; }

    /// <summary>Describes a server that knows only why it cannot read the status.</summary>
    public static OverviewView Incomplete(ServerSummary server, string name, StatusFinding cause, Exception error)
    {
        var effect = StatusKinds.StatusIncomplete.Create($"Failed to read the status: {error.Message}");
        return new OverviewView(
            "degraded",
            [cause.ToString(), effect.ToString()],
            Warnings: [],
            server,
            Usage: null,
            Capacity: null,
            Redundancy: null,
            new BacklogSummary(PendingEvents: null, DeadLetters: null),
            Disks: null,
            Cluster: null,
            Replication: null
        )
        {
            Findings = [cause.On(name), effect with { CausedBy = cause.Code }],
            Servers = [new KnownServer(name, server.Version, KnownServer.Unknown)],
        };
    }
}

/// <summary>The server that responded.</summary>
/// <param name="Storage">The name of the storage backend.</param>
/// <param name="Metadata">The name of the metadata engine.</param>
/// <param name="LastBackup">The time of the latest complete backup that this server knows of.</param>
internal sealed record ServerSummary(
    string Version,
    long UptimeSeconds,
    string Region,
    string Storage,
    string Metadata,
    bool ReadOnly,
    DateTimeOffset? LastBackup,
    DateTimeOffset? LastScrub
)
{
    /// <summary>The endpoint for S3 clients.</summary>
    [JsonPropertyName("s3_url")]
    public string? S3Url { get; init; }

    /// <summary>Says why no scrub is scheduled although the configuration has an interval. Otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ScrubNote { get; init; }
}

/// <summary>The contents of the store.</summary>
/// <param name="Bytes">The logical size of all versions.</param>
internal sealed record UsageSummary(long Buckets, long Objects, long Bytes);

/// <summary>The space of the store. A value is null if it is unlimited or unknown.</summary>
/// <param name="TotalBytes">The size of the file systems of the online, active disks. Directories that share a device count once.</param>
/// <param name="AvailableBytes">The part of <paramref name="TotalBytes"/> that is neither used nor reserved by <c>storage.min_free</c>.</param>
/// <param name="WritableBytes">An estimate of how much more object data fits, after parity.</param>
internal sealed record CapacitySummary(
    long? TotalBytes,
    long? AvailableBytes,
    long? WritableBytes,
    long? MetadataFreeBytes
);

/// <summary>The events that await delivery. <see cref="DisksView.Repair"/> has the repair backlog.</summary>
internal sealed record BacklogSummary(long? PendingEvents, long? DeadLetters);

/// <summary>The totals of bucket replication.</summary>
/// <param name="States">The number of destinations in each state. An otherwise active destination without enabled rules is <c>disabled</c>.</param>
/// <param name="Pending">The number of changes that have not arrived, including the <paramref name="Failed"/> ones.</param>
/// <param name="IsCounted">False if the numbers of changes may be too low.</param>
/// <param name="RecoveryPoint">The earliest recovery point, or null if a destination has none.</param>
internal sealed record ReplicationSummary(
    Dictionary<string, int> States,
    long Pending,
    long Failed,
    bool IsCounted,
    DateTimeOffset? RecoveryPoint
)
{
    /// <inheritdoc cref="DestinationStatus.Differing"/>
    public long Differing { get; init; }

    /// <summary>A message for each destination that is <see cref="DestinationStatus.Unverified"/>.</summary>
    public string[] Unverified
    {
        get => field ?? [];
        init;
    }

    public static ReplicationSummary Of(List<DestinationStatus> statuses) =>
        new(
            statuses
                .CountBy(
                    status => status is { State: "active", IsDisabled: true } ? "disabled" : status.State,
                    StringComparer.Ordinal
                )
                .ToDictionary(StringComparer.Ordinal),
            statuses.Sum(status => status.Pending),
            statuses.Sum(status => status.Failed),
            statuses.TrueForAll(status => status.IsCounted),
            statuses.Exists(status => status.RecoveryPoint is null)
                ? null
                : statuses.Min(status => status.RecoveryPoint)
        )
        {
            Differing = statuses.Sum(status => status.Differing),
            Unverified =
            [
                .. statuses
                    .Where(status => status.Unverified is not null)
                    .Select(status => $"{status.Bucket} -> {status.Destination}: {status.Unverified}"),
            ],
        };
}
