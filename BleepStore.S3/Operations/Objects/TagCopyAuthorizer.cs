using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;

namespace BleepStore.S3.Operations.Objects;

/// <summary>
/// Authorizes copying an object's tags, so that CopyObject cannot bypass tagging permissions. See
/// https://repost.aws/knowledge-center/s3-troubleshoot-copy-between-buckets
/// </summary>
internal sealed class TagCopyAuthorizer(Authorizer authorizer)
{
    /// <summary>Returns true if the caller can both read the source's tags and tag the destination, or if the source has no tags.</summary>
    public ValueTask<bool> CanCopyAsync(S3Request request, CancellationToken cancellationToken)
        => request.SourceObject is not { Tags.IsEmpty: false } ? ValueTask.FromResult(true) : CanReadAndSetAsync(request, cancellationToken);

    private async ValueTask<bool> CanReadAndSetAsync(S3Request request, CancellationToken cancellationToken)
    {
        var source = CopySource.GetRequirement(request.Incoming);
        var read = source with { Action = source.VersionId is null ? "s3:GetObjectTagging" : "s3:GetObjectVersionTagging", Permission = null };
        var set = AccessRequirement.OnKey("s3:PutObjectTagging", permission: null, request.Incoming) with { AppliesToNewObject = true };
        return await authorizer.IsAllowedOnSourceAsync(request, read, cancellationToken)
            && await authorizer.IsAllowedAsync(request.Verified, request.Definition, set, request.Bucket, cancellationToken);
    }
}
