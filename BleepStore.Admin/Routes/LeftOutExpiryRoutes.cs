using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Admin.Routes;

/// <summary>Lifts and restores a bucket's <see cref="LeftOutHold"/>.</summary>
internal sealed class LeftOutExpiryRoutes(IMetadataStore metadata, TimeProvider time) : IAdminRoutes
{
    public static readonly AdminRoute<LeftOutExpiry, LeftOutExpiry> PutLeftOutExpiry = new(
        "PUT /admin/buckets/{bucket}/replication/expire-left-out",
        "Choose whether lifecycle rules may permanently delete the versions that replication left out."
    );

    public IEnumerable<BoundRoute> Routes => [new(PutLeftOutExpiry, PutAsync)];

    private async ValueTask<AdminResponse> PutAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var setting = await request.ReadJsonAsync<LeftOutExpiry>(cancellationToken);
        request.Audit.Details.Add(("enabled", setting.Enabled ? "true" : "false"));
        var missing = AdminResponse.NotFound($"The bucket {request.Argument} does not exist.");
        if (await metadata.FindBucketAsync(request.Argument, cancellationToken) is not { } bucket)
        {
            return missing;
        }

        var command = new SetBucketConfiguration
        {
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Name = LeftOutHold.ExpiryConfiguration,
            Document = setting.Enabled ? "true" : null,
        };
        var outcome = await metadata.ExecuteAsync(command, cancellationToken);
        return outcome.IsDone ? AdminResponse.Ok(setting) : missing;
    }

    /// <summary>Whether a bucket's left-out versions expire like any other.</summary>
    internal sealed record LeftOutExpiry(bool Enabled);
}
