using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Quotas;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/storage/status</c> and <c>/admin/storage/stats</c> routes.</summary>
internal sealed class StorageSummaryRoutes(
    BleepStoreOptions options,
    IMetadataStore metadata,
    ReaderRegistry readers,
    BucketQuotas quotas,
    HealthMonitor health
) : IAdminRoutes
{
    private static readonly string[] ObjectDataChecks =
    [
        "storage_ownership",
        "object_data",
        "disks",
        "replicas",
        "lost_blobs",
        "tiers",
    ];

    public static readonly AdminRoute<BackendStatus> GetStorageStatus = new(
        "GET /admin/storage/status",
        "Get the storage backend and its state."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<StoreTotals> GetStorageStats = new(
        "GET /admin/storage/stats",
        "Count the objects, bytes, buckets and multipart uploads."
    )
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(GetStorageStatus, GetStatusAsync), new(GetStorageStats, GetStatsAsync)];

    private async ValueTask<AdminResponse> GetStatusAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var report = await health.CheckAsync(cancellationToken);
        var state =
            report.Status == HealthStatus.Unhealthy ? "unavailable"
            : report.Entries.Any(check =>
                check.Value.Status != HealthStatus.Healthy && ObjectDataChecks.Contains(check.Key)
            )
                ? "degraded"
            : "ready";
        return AdminResponse.Ok(
            new BackendStatus(options.Storage.BackendName, state, options.Storage.Directory, options.Server.IsReadOnly)
        );
    }

    private async ValueTask<AdminResponse> GetStatsAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var counters = await metadata.CountAllAsync(cancellationToken);
        var usage = await metadata.ListUsageAsync(cancellationToken);
        var uploads = usage.Values.Where(bucket => bucket.IsComplete).Sum(bucket => bucket.Uploads);
        if (usage.Values.Any(bucket => !bucket.IsComplete))
        {
            // A bucket that predates the usage counters must be counted first.
            await foreach (var bucket in new StoreScanner(metadata, readers).BucketsAsync(cancellationToken))
            {
                if (usage.TryGetValue(bucket.BucketId, out var known) && !known.IsComplete)
                {
                    uploads += (await quotas.GetUsageAsync(bucket, cancellationToken)).Uploads;
                }
            }
        }

        return AdminResponse.Ok(new StoreTotals(counters.Objects, counters.Bytes, counters.Buckets, uploads));
    }

    internal sealed record BackendStatus(string Backend, string State, string? DataDirectory, bool ReadOnly);

    internal sealed record StoreTotals(
        long TotalObjects,
        long TotalSizeBytes,
        long TotalBuckets,
        long TotalMultipartUploads
    );
}
