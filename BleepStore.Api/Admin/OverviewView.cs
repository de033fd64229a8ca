using BleepStore.Api.Disks;
using BleepStore.Cluster;

namespace BleepStore.Api.Admin;

/// <summary>The response of <c>/admin/overview</c>, which <c>bleepstore status</c> and the console show. A part that could not be read is null.</summary>
/// <param name="Health"><c>healthy</c> only if there are no <paramref name="Problems"/>; otherwise <c>degraded</c> or <c>unavailable</c>.</param>
/// <param name="Warnings">Risks that do not affect the current health.</param>
/// <param name="Cluster">Also null outside a cluster.</param>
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
    ClusterStatus? Cluster)
{
    public const string Healthy = "healthy";
}

/// <summary>The server that responded.</summary>
/// <param name="Storage">The name of the storage backend.</param>
/// <param name="Metadata">The name of the metadata engine.</param>
/// <param name="LastBackup">The time of the latest complete backup that this server knows of.</param>
internal sealed record ServerSummary(
    string Version, long UptimeSeconds, string Region, string Storage, string Metadata, bool ReadOnly, DateTimeOffset? LastBackup, DateTimeOffset? LastScrub);

/// <summary>The contents of the store.</summary>
/// <param name="Bytes">The logical size of all versions.</param>
internal sealed record UsageSummary(long Buckets, long Objects, long Bytes);

/// <summary>The space of the store. A value is null if it is unlimited or unknown.</summary>
/// <param name="TotalBytes">The size of the file systems of the online, active disks. Directories that share a device count once.</param>
/// <param name="AvailableBytes">The part of <paramref name="TotalBytes"/> that is neither used nor reserved by <c>storage.min_free</c>.</param>
/// <param name="WritableBytes">An estimate of how much more object data fits, after parity.</param>
internal sealed record CapacitySummary(long? TotalBytes, long? AvailableBytes, long? WritableBytes, long? MetadataFreeBytes);

/// <summary>The events that await delivery. <see cref="DisksView.Repair"/> has the repair backlog.</summary>
internal sealed record BacklogSummary(long? PendingEvents, long? DeadLetters);
