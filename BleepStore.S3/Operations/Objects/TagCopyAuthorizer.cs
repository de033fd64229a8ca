using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Objects;

/// <summary>
/// Authorizes copying an object's tags, so that CopyObject cannot bypass tagging permissions. See
/// https://repost.aws/knowledge-center/s3-troubleshoot-copy-between-buckets
/// </summary>
internal sealed class TagCopyAuthorizer(Authorizer authorizer)
{
    /// <summary>Returns null if the caller can both read the source's tags and tag the destination, or if the source has no tags.</summary>
    public ValueTask<S3Error?> FindDenialAsync(S3Request request, CancellationToken cancellationToken) =>
        request.SourceObject is not { Tags.IsEmpty: false }
            ? ValueTask.FromResult<S3Error?>(null)
            : RequireReadAndSetAsync(request, cancellationToken);

    private async ValueTask<S3Error?> RequireReadAndSetAsync(S3Request request, CancellationToken cancellationToken)
    {
        // On MinIO, the permission to copy an object includes its tags.
        var isImplied = request.Incoming.Dialect.IsMinio;
        var source = CopySource.GetRequirement(request.Incoming);
        var read = source with
        {
            Action = source.VersionId is null ? "s3:GetObjectTagging" : "s3:GetObjectVersionTagging",
            Permission = null,
            IsImplied = isImplied,
        };
        var set = AccessRequirement.OnKey("s3:PutObjectTagging", permission: null, request.Incoming) with
        {
            AppliesToNewObject = true,
            IsImplied = isImplied,
        };
        var denial = await authorizer.RequireOnSourceAsync(request, read, cancellationToken)
            ?? await authorizer.RequireAsync(request, set, request.Bucket, cancellationToken);
        return denial?.WithCause($"The copy includes the source's tags. {denial.Cause}");
    }
}
