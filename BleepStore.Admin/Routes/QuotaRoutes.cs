using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Quotas;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Reports the usage of buckets and manages their quotas.</summary>
internal sealed class QuotaRoutes(IMetadataStore metadata, BucketQuotas quotas) : IAdminRoutes
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1000;

    public static readonly AdminRoute<QuotaPage> ListQuotas = new(
        "GET /admin/quotas",
        "List the usage and quota of all buckets."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Limit, After],
    };

    public static readonly AdminRoute<QuotaView> GetQuota = new(
        "GET /admin/buckets/{bucket}/quota",
        "Get a bucket's usage and quota."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<QuotaLimits, QuotaView> PutQuota = new(
        "PUT /admin/buckets/{bucket}/quota",
        "Replace a bucket's quota. A null or omitted field means no limit."
    );

    public static readonly AdminRoute<NoContent> DeleteQuota = new(
        "DELETE /admin/buckets/{bucket}/quota",
        "Remove a bucket's quota."
    );

    public IEnumerable<BoundRoute> Routes =>
        [new(ListQuotas, ListAsync), new(GetQuota, GetAsync), new(PutQuota, PutAsync), new(DeleteQuota, DeleteAsync)];

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var views = new List<QuotaView>();
        string? last = null;
        await foreach (
            var bucket in metadata.EnumerateBucketsAsync(
                ownerId: null,
                prefix: "",
                request.Query("after"),
                limit + 1,
                cancellationToken
            )
        )
        {
            if (views.Count == limit)
            {
                return AdminResponse.Ok(new QuotaPage([.. views], last));
            }

            views.Add(
                View(
                    new QuotaStatus(
                        bucket,
                        BucketQuota.Of(bucket),
                        await quotas.GetUsageAsync(bucket, cancellationToken)
                    )
                )
            );
            last = bucket.Name;
        }

        return AdminResponse.Ok(new QuotaPage([.. views], null));
    }

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken) =>
        Respond(request, await quotas.FindAsync(request.Argument, cancellationToken));

    private async ValueTask<AdminResponse> PutAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var limits = await request.ReadJsonAsync<QuotaLimits>(cancellationToken);
        return limits.MaxBytes < 0 || limits.MaxObjects < 0
            ? AdminResponse.BadRequest("max_bytes and max_objects must not be negative. Use null for no limit.")
            : Respond(
                request,
                await quotas.SetAsync(
                    request.Argument,
                    new BucketQuota(limits.MaxBytes, limits.MaxObjects),
                    cancellationToken
                )
            );
    }

    private async ValueTask<AdminResponse> DeleteAsync(AdminRequest request, CancellationToken cancellationToken) =>
        await quotas.SetAsync(request.Argument, quota: default, cancellationToken) is null
            ? Respond(request, status: null)
            : AdminResponse.NoContent;

    private static AdminResponse Respond(AdminRequest request, QuotaStatus? status) =>
        status is null
            ? AdminResponse.NotFound($"The bucket {request.Argument} does not exist.")
            : AdminResponse.Ok(View(status));

    private static QuotaView View(QuotaStatus status)
    {
        var (bucket, quota, usage) = status;
        return new QuotaView(
            bucket.Name,
            bucket.OwnerId,
            quota.MaxBytes,
            quota.MaxObjects,
            new UsageView(
                usage.Bytes,
                usage.Objects,
                usage.NoncurrentVersions,
                usage.Uploads,
                usage.UploadBytes,
                usage.IsComplete
            )
        );
    }

    /// <summary>The body of a request that replaces a quota. Null means no limit.</summary>
    internal sealed record QuotaLimits(long? MaxBytes = null, long? MaxObjects = null);

    internal sealed record QuotaView(string Bucket, string Account, long? MaxBytes, long? MaxObjects, UsageView Usage);

    internal sealed record UsageView(
        long Bytes,
        long Objects,
        long NoncurrentVersions,
        long Uploads,
        long UploadBytes,
        bool Complete
    );

    internal sealed record QuotaPage(QuotaView[] Buckets, string? NextAfter);
}
