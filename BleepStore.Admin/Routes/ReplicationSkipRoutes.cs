using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Leaves a failing version out of replication.</summary>
internal sealed class ReplicationSkipRoutes(IMetadataStore metadata, ReplicationSkip skip) : IAdminRoutes
{
    public static readonly AdminRoute<SkipReport> SkipVersion = new(
        "POST /admin/buckets/{bucket}/replication/skip",
        "Leave the failed changes of one version out of replication."
    )
    {
        Query =
        [
            RequiredText("key", "Key of the object."),
            RequiredText("version_id", "ID of the version."),
            ReplicationRoutes.Destination,
        ],
    };

    public IEnumerable<BoundRoute> Routes => [new(SkipVersion, SkipAsync)];

    private async ValueTask<AdminResponse> SkipAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if ((request.Query("key"), request.Query("version_id")) is not ({ Length: > 0 } key, { Length: > 0 } versionId))
        {
            return AdminResponse.BadRequest(
                "The key and the version ID are required. 'bleepstore replication failures' lists them."
            );
        }

        using var consistency = ReadConsistency.RequireLatest();
        if (await metadata.FindBucketAsync(request.Argument, cancellationToken) is not { } bucket)
        {
            return AdminResponse.NotFound($"The bucket {request.Argument} does not exist.");
        }

        var arn = request.Query("destination");
        var skipped = new List<SkippedVersion>();
        foreach (
            var destination in (ReplicationPlan.Of(bucket)?.Destinations ?? []).Where(each =>
                ReplicaArn.AreSame(each.Arn, arn ?? each.Arn)
            )
        )
        {
            if (await skip.RunAsync(bucket, destination, key, versionId, cancellationToken) is { } failure)
            {
                skipped.Add(new SkippedVersion(destination.Arn, key, versionId, failure));

                // The record already has the destination that the query names.
                request.Audit.Details.Add(("destination", arn is null ? destination.Arn : null));
            }
        }

        return skipped.Count > 0
            ? AdminResponse.Ok(new SkipReport([.. skipped]))
            : AdminResponse.NotFound(
                "The version has no failed change to skip. 'bleepstore replication failures' lists the failed changes."
            );
    }

    /// <summary>A version that is now left out at one destination.</summary>
    /// <param name="Failure">The reason that its last attempt failed.</param>
    internal sealed record SkippedVersion(string Destination, string Key, string VersionId, string Failure);

    internal sealed record SkipReport(SkippedVersion[] Skipped);
}
