using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Checks that an S3 request in progress is still allowed. It evaluates each permission that the request was granted against the current
/// credential, policies and ACLs. Credentials, identities and buckets are cached, so rechecking a PutObject needs no database query.
/// </summary>
internal sealed class Reauthorizer(VerifiedRequest.Verifier verifier, Authorizer authorizer, IMetadataStore metadata)
{
    /// <summary>Rechecks a request before each metadata command, until the guard is disposed.</summary>
    public AccessGuard Guard(S3Request request) => AccessGuard.Enter(RecheckOf(request));

    public Recheck RecheckOf(S3Request request) =>
        async cancellationToken => await RecheckAsync(request, cancellationToken);

    /// <summary>
    /// Rechecks a request, and returns it with the current caller and bucket record. A handler that authorizes several object keys must
    /// use the returned request for the next keys.
    /// </summary>
    /// <exception cref="InvalidOperationException">The handler has not completed a deferred check.</exception>
    /// <exception cref="S3Exception">The credential or a permission was revoked, or the bucket was deleted.</exception>
    public async ValueTask<S3Request> RecheckAsync(S3Request request, CancellationToken cancellationToken)
    {
        var verified = await verifier.RefreshAsync(request.Verified, cancellationToken);
        BucketRecord? target = null;
        for (var granted = request.Granted; granted is not null; granted = granted.Previous)
        {
            var check = granted.Check with { Request = verified };
            if (check.Definition.HasConditionsOnDocument)
            {
                // The handler may have read the document before a policy with conditions on it existed.
                check = check with { Document = request.Document };
            }

            if (check.Bucket is { } before)
            {
                var found = await metadata.FindBucketAsync(before.Name, cancellationToken);
                var bucket =
                    found?.BucketId == before.BucketId ? found
                    : check.Requirement.IsCopySource ? before
                    : throw new S3Exception(Authorizer.MissingBucket(before.Name));
                if (
                    !check.Requirement.IsCopySource
                    && IsNewlyBlocked(check, BucketAccess.ForBucket(before).Block, BucketAccess.ForBucket(bucket).Block)
                )
                {
                    throw new S3Exception(
                        S3Errors.OperationAborted.WithMessage(
                            "The bucket's public access block changed during the request. Try again."
                        )
                    );
                }

                target = check.Requirement.IsCopySource ? target : bucket;
                check = check with
                {
                    Bucket = bucket,
                    Object = await FindObjectAsync(check, bucket, cancellationToken),
                };
            }

            await RequireAsync(check, cancellationToken);
            if (granted.IsDeferred)
            {
                await RecheckCompletionAsync(granted, check, cancellationToken);
            }
        }

        return request.With(verified, target);
    }

    private async ValueTask RecheckCompletionAsync(
        GrantedPermission deferred,
        AuthorizationRequest current,
        CancellationToken cancellationToken
    )
    {
        var completion = deferred.Completion
            ?? throw new InvalidOperationException(
                $"{current.Definition.Name} must check its settings before it changes anything."
            );
        foreach (var check in completion)
        {
            await RequireAsync(check with { Request = current.Request, Bucket = current.Bucket }, cancellationToken);
        }
    }

    private async ValueTask RequireAsync(AuthorizationRequest check, CancellationToken cancellationToken)
    {
        if (await authorizer.FindRevocationAsync(check, cancellationToken) is { } denial)
        {
            throw new S3Exception(
                denial.WithCause($"A permission was revoked while the request was in progress. {denial.Cause}")
            );
        }
    }

    // The handler compared the new policy or ACL with the earlier block. A retry compares it with the current block.
    private static bool IsNewlyBlocked(
        in AuthorizationRequest check,
        PublicAccessBlock before,
        PublicAccessBlock now
    ) =>
        (now.BlockPublicPolicy && !before.BlockPublicPolicy && check.Definition.Name == "PutBucketPolicy")
        || (
            now.BlockPublicAcls
            && !before.BlockPublicAcls
            && (
                check.Definition.Name is "PutBucketAcl" or "PutObjectAcl"
                || check.Request.Header("x-amz-acl") is "public-read" or "public-read-write" or "authenticated-read"
                || check.Request.HeadersStartingWith("x-amz-grant-").Count > 0
            )
        );

    // Reloads the version for which the request was authorized, because its ACL and tags can change. Neither affects an owner without policies.
    private async ValueTask<ObjectRecord?> FindObjectAsync(
        AuthorizationRequest check,
        BucketRecord bucket,
        CancellationToken cancellationToken
    ) =>
        check.Object is not { } record
        || (
            record.Acl.OwnerId == S3Request.IdOf(check.Caller)
            && AccessRules.HasNoPolicy(check.Caller, BucketAccess.ForBucket(bucket))
        )
            ? check.Object
            : await metadata.FindVersionAsync(bucket.BucketId, record.Key, record.Order, cancellationToken) ?? record;
}
