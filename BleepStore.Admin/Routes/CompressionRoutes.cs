using System.Text.Json;
using BleepStore.Maintenance.Compression;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes;

/// <summary>Shows and changes the compression of a bucket.</summary>
internal sealed class CompressionRoutes(
    IMetadataStore metadata,
    CompressionLimits limits,
    CompressionScan scan,
    CompressionEstimator estimator,
    ImmediateCompression immediate,
    TimeProvider time
) : IAdminRoutes
{
    public static readonly AdminRoute<CompressionStatus> GetCompression = new(
        "GET /admin/buckets/{bucket}/compression",
        "Get a bucket's compression setting, savings and remaining work."
    )
    {
        Role = ServerRole.Viewer,
        AcceptsRootSession = true,
    };

    public static readonly AdminRoute<CompressionSetting, CompressionStatus> PutCompression = new(
        "PUT /admin/buckets/{bucket}/compression",
        "Turn a bucket's compression on, or turn it off and expand its objects."
    );

    public static readonly AdminRoute<CompressionEstimate> EstimateCompression = new(
        "GET /admin/buckets/{bucket}/compression/estimate",
        "Estimate from samples what compression would save."
    );

    public static readonly AdminRoute<CompressionStatus> RunCompression = new(
        "POST /admin/buckets/{bucket}/compression/run",
        "Compress or expand all versions now, and stream the progress. In the last line, the field 'finished' is set."
    )
    {
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetCompression, GetAsync),
            new(PutCompression, PutAsync),
            new(EstimateCompression, EstimateAsync),
            new(RunCompression, RunAsync),
        ];

    private static ReadOnlyMemory<byte> ToLine(CompressionStatus status) =>
        JsonSerializer.SerializeToUtf8Bytes(status, AdminJson.Default.CompressionStatus);

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var bucket = await GetBucketAsync(request, cancellationToken);
        var state = CompressionStatus.StateOf(bucket);
        var report = await CompressionReport.FindAsync(metadata, bucket, cancellationToken);

        // A large bucket gets the figures of its last scan.
        if (state != CompressionStatus.Off && await scan.CanCountQuicklyAsync(bucket, cancellationToken))
        {
            var count = await scan.CountAsync(bucket, state == CompressionStatus.On, cancellationToken);
            report = count.Report.WithProblemsOf(report);
        }

        var store = await metadata.GetCompressionUsageAsync(cancellationToken);
        var status = new CompressionStatus(bucket.Name, state, report, store);
        return AdminResponse.Ok(status with { EncryptsByDefault = CompressionStatus.Encrypts(bucket) });
    }

    private async ValueTask<AdminResponse> PutAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var isEnabled = (await request.ReadJsonAsync<CompressionSetting>(cancellationToken)).Enabled;
        var bucket = await GetBucketAsync(request, cancellationToken);
        if (isEnabled && limits.FindObstacle() is { } obstacle)
        {
            return AdminResponse.Conflict(obstacle);
        }

        // A metadata import can leave compressed versions in a bucket without the setting.
        if (
            isEnabled
            || BucketCompression.Of(bucket) is not null
            || (await metadata.GetCompressionUsageAsync(cancellationToken)).Blobs > 0
        )
        {
            var command = new SetBucketConfiguration
            {
                Time = time.GetUtcNow(),
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Name = BucketCompression.Configuration,
                Document = isEnabled ? BucketCompression.On : BucketCompression.Expanding,
            };
            if (!(await metadata.ExecuteAsync(command, cancellationToken)).IsDone)
            {
                return AdminResponse.NotFound($"The bucket {bucket.Name} was deleted.");
            }
        }

        return await GetAsync(request, cancellationToken);
    }

    private async ValueTask<AdminResponse> EstimateAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var bucket = await GetBucketAsync(request, cancellationToken);
        return limits.FindObstacle() is { } obstacle
            ? AdminResponse.Conflict(obstacle)
            : AdminResponse.Ok(await estimator.EstimateAsync(bucket, cancellationToken));
    }

    private async ValueTask<AdminResponse> RunAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var bucket = await GetBucketAsync(request, cancellationToken);
        return AdminResponse.Lines(token => immediate.RunAsync(bucket, token).Select(ToLine));
    }

    private async ValueTask<BucketRecord> GetBucketAsync(AdminRequest request, CancellationToken cancellationToken) =>
        await metadata.FindBucketAsync(request.Argument, cancellationToken)
        ?? throw new AdminException(AdminResponse.NotFound($"The bucket {request.Argument} does not exist."));

    /// <summary>The body of a request that changes the setting.</summary>
    internal sealed record CompressionSetting(bool Enabled);
}
