using System.Globalization;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Reports what uses the space in a bucket of any account.</summary>
internal sealed class BucketSpaceRoutes(IMetadataStore metadata) : IAdminRoutes
{
    private const int DefaultLimit = 50;
    private const int MaxLimit = 10_000;

    public static readonly AdminRoute<SpaceView> GetBucketSpace = new(
        "GET /admin/buckets/{bucket}/space",
        "Get the space that a bucket's largest folders use."
    )
    {
        Query = [Prefix, Number("limit", "Number of folders, from 1 to 10,000. Defaults to 50.")],
    };

    public IEnumerable<BoundRoute> Routes => [new(GetBucketSpace, GetAsync)];

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var prefix = request.Query("prefix") ?? "";
        var limit = DefaultLimit;
        if (
            request.Query("limit") is { } text
            && !(int.TryParse(text, CultureInfo.InvariantCulture, out limit) && limit is >= 1 and <= MaxLimit)
        )
        {
            return AdminResponse.BadRequest($"limit must be a number from 1 to {MaxLimit}.");
        }

        if (await metadata.FindBucketAsync(request.Argument, cancellationToken) is not { } bucket)
        {
            return AdminResponse.NotFound($"The bucket {request.Argument} does not exist.");
        }

        var survey = new SpaceSurvey(metadata, bucket.BucketId, prefix, limit);
        await survey.RunAsync(cancellationToken);
        return AdminResponse.Ok(
            new SpaceView(
                [.. survey.Folders.Select(folder => Row(folder.Prefix, folder.Used))],
                Row(prefix, survey.OtherFolders),
                Row(prefix, survey.Files),
                Row(prefix, survey.Total)
            )
        );
    }

    private static SpaceRow Row(string prefix, SpaceUsed used) =>
        new(prefix, used.CurrentBytes, used.NoncurrentBytes, used.UploadBytes, used.TotalBytes);

    /// <summary>The space under a prefix.</summary>
    /// <param name="Folders">The largest folders, in descending order.</param>
    /// <param name="Files">The keys that are in none of the folders.</param>
    internal sealed record SpaceView(SpaceRow[] Folders, SpaceRow OtherFolders, SpaceRow Files, SpaceRow Total);

    internal sealed record SpaceRow(
        string Prefix,
        long CurrentBytes,
        long NoncurrentBytes,
        long UploadBytes,
        long TotalBytes
    );
}
