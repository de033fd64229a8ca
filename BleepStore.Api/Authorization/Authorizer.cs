using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Requests;
using BleepStore.Api.Rules.Policies;
using BleepStore.Api.Wire.Bodies;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Authorization;

/// <summary>
/// Loads the records that an operation needs and checks each permission with <see cref="AccessRules"/>. The handler receives the same records, so it
/// acts on exactly what was authorized.
/// </summary>
internal sealed class Authorizer(IMetadataStore metadata, AccessRules rules)
{
    /// <summary>Returns the authorized records. On failure, returns an error and, if found, the bucket.</summary>
    public async ValueTask<(AuthorizedRecords Records, S3Error? Refusal)> AuthorizeAsync(
        VerifiedRequest request, S3OperationDefinition definition, CancellationToken cancellationToken)
    {
        var authorization = AuthorizedRecords.None;
        foreach (var demand in definition.Demands(request.Incoming))
        {
            var question = new AccessQuestion(request, definition, demand, Bucket: null, Object: null);
            if (demand.Resource == S3Resource.Service)
            {
                if (NeedsDocument(question, BucketAccess.Plain))
                {
                    (question, authorization) = await WithDocumentAsync(question, authorization, cancellationToken);
                }

                if (!await IsAllowedAsync(question, cancellationToken))
                {
                    return (AuthorizedRecords.None, S3Errors.AccessDenied);
                }

                continue;
            }

            if (await FindBucketAsync(demand, authorization, cancellationToken) is not { } bucket)
            {
                return (AuthorizedRecords.None, MissingBucket(demand.Bucket ?? ""));
            }

            if (!demand.IsCopySource)
            {
                authorization = authorization with { Bucket = bucket };
            }

            if (IsOtherOwnerExpected(request, demand, bucket))
            {
                return (authorization, S3Errors.AccessDenied);
            }

            if (demand.IsOfObjectLock && !bucket.ObjectLockEnabled)
            {
                continue;
            }

            var found = demand.Resource == S3Resource.Object ? await FindObjectAsync(demand, bucket, definition, cancellationToken) : null;
            var marker = found is { Object.IsDeleteMarker: true } hidden ? hidden.Object : null;
            var record = marker is null ? found?.Object : null;
            question = question with { Bucket = bucket, Object = record };
            if (NeedsDocument(question, BucketAccess.Of(bucket)))
            {
                (question, authorization) = await WithDocumentAsync(question, authorization, cancellationToken);
            }

            if (!await IsAllowedAsync(question, cancellationToken))
            {
                return (authorization, S3Errors.AccessDenied);
            }

            var writesOnlyOf = await FindWriteLimitAsync(question, cancellationToken);
            if (writesOnlyOf is not null && await IsOfAnotherAsync(bucket, demand, writesOnlyOf, cancellationToken))
            {
                return (authorization, S3Errors.AccessDenied);
            }

            authorization = demand.IsCopySource
                ? authorization with { SourceBucket = bucket, SourceObject = record, SourceDeleteMarker = marker }
                : authorization.WithTarget(record, found?.InlineBody, marker, writesOnlyOf);
        }

        return (authorization, null);
    }

    /// <summary>Checks an additional permission on an authorized bucket, such as for one key of a batch.</summary>
    public ValueTask<bool> IsAllowedAsync(
        VerifiedRequest request, S3OperationDefinition definition, Demand demand, BucketRecord bucket, CancellationToken cancellationToken)
        => rules.IsAllowedAsync(new AccessQuestion(request, definition, demand, bucket, Object: null), cancellationToken);

    /// <summary>
    /// Returns the account that must own any object the caller overwrites or deletes, or null if unrestricted. A bucket ACL's WRITE grant covers only
    /// new objects and the grantee's own: https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html#permissions
    /// </summary>
    public ValueTask<string?> FindWriteLimitAsync(
        VerifiedRequest request, S3OperationDefinition definition, Demand demand, BucketRecord bucket, CancellationToken cancellationToken)
        => FindWriteLimitAsync(new AccessQuestion(request, definition, demand, bucket, Object: null), cancellationToken);

    /// <summary>Checks an additional permission on the request's object.</summary>
    public ValueTask<bool> IsAllowedOnObjectAsync(S3Request request, Demand demand, CancellationToken cancellationToken)
        => rules.IsAllowedAsync(new AccessQuestion(request.Verified, request.Definition, demand, request.Bucket, request.Object), cancellationToken);

    /// <summary>Checks an additional permission on the bucket being created.</summary>
    public ValueTask<bool> IsAllowedOnNewBucketAsync(S3Request request, string action, ReadOnlyMemory<byte> document, CancellationToken cancellationToken)
        => rules.IsAllowedAsync(
            new AccessQuestion(request.Verified, request.Definition, Demand.OnService(action, request.Incoming.Bucket), Bucket: null, Object: null)
            {
                Document = document,
            },
            cancellationToken);

    /// <summary>Checks an additional permission on the copy source.</summary>
    public ValueTask<bool> IsAllowedOnSourceAsync(S3Request request, Demand demand, CancellationToken cancellationToken)
        => rules.IsAllowedAsync(new AccessQuestion(request.Verified, request.Definition, demand, request.SourceBucket, request.SourceObject), cancellationToken);

    /// <summary>Returns NoSuchBucket, or InvalidBucketName if the name is invalid.</summary>
    public static S3Error MissingBucket(string bucket)
        => (BucketName.CouldExist(bucket) ? S3Errors.NoSuchBucket : S3Errors.InvalidBucketName).With("BucketName", bucket);

    /// <summary>Checks the permission and any additional permissions that the request headers require.</summary>
    private async ValueTask<bool> IsAllowedAsync(AccessQuestion question, CancellationToken cancellationToken)
    {
        // The handler authorizes each key separately.
        if (question.Demand.IsPerKey)
        {
            return true;
        }

        if (!await rules.IsAllowedAsync(question, cancellationToken))
        {
            return false;
        }

        if (question.Demand.IsCopySource || question.Definition.HeaderActions.IsEmpty
            || AccessRules.HasNoPolicy(question.Caller, question.Bucket is { } bucket ? BucketAccess.Of(bucket) : BucketAccess.Plain))
        {
            return true;
        }

        foreach (var (header, action, neutral) in question.Definition.HeaderActions)
        {
            if (question.Request.Header(header) is { } value && !value.Equals(neutral, StringComparison.OrdinalIgnoreCase)
                && !await rules.IsAllowedAsync(question.About(question.Demand with { Action = action, IsOfNewObject = true }), cancellationToken))
            {
                return false;
            }
        }

        return true;
    }

    private async ValueTask<string?> FindWriteLimitAsync(AccessQuestion question, CancellationToken cancellationToken)
    {
        var id = S3Request.IdOf(question.Caller);
        return question.Demand is { Action: "s3:PutObject" or "s3:DeleteObject", Permission: AclPermission.Write, Key: not null } && question.Bucket?.OwnerId != id
            && !await rules.IsAllowedAsync(question with { IsAboutOthersObjects = true }, cancellationToken)
                ? id
                : null;
    }

    private async ValueTask<bool> IsOfAnotherAsync(BucketRecord bucket, Demand demand, string accountId, CancellationToken cancellationToken)
        => await metadata.FindObjectAsync(bucket.BucketId, demand.Key ?? "", cancellationToken) is { } replaced && replaced.Acl.OwnerId != accountId;

    private static bool IsOtherOwnerExpected(VerifiedRequest request, Demand demand, BucketRecord bucket)
        => request.Header(demand.IsCopySource ? "x-amz-source-expected-bucket-owner" : "x-amz-expected-bucket-owner") is { } expected
            && expected != bucket.OwnerId
            && expected != AccountNumber.Of(bucket.OwnerId);

    /// <summary>Returns true if a policy condition could depend on the request body.</summary>
    private static bool NeedsDocument(in AccessQuestion question, BucketAccess access)
        => question.Definition.HasConditionsOnDocument && !AccessRules.HasNoPolicy(question.Caller, access);

    /// <summary>Attaches the request body, reading it at most once.</summary>
    private static async ValueTask<(AccessQuestion Question, AuthorizedRecords Records)> WithDocumentAsync(
        AccessQuestion question, AuthorizedRecords authorization, CancellationToken cancellationToken)
    {
        if (authorization.Document is null)
        {
            using var body = RequestBody.Open(question.Request.Incoming, question.Request.Payload, BodyRequirements.Document(S3Limits.MaxXmlBytes));
            authorization = authorization with { Document = await body.ReadAllAsync(cancellationToken) };
        }

        return (question with { Document = authorization.Document.Value }, authorization);
    }

    // Load the inline body with the record so that a small GET needs only one query.
    private async ValueTask<ObjectWithBody?> FindObjectAsync(
        Demand demand, BucketRecord bucket, S3OperationDefinition definition, CancellationToken cancellationToken)
    {
        var key = demand.Key ?? "";
        var withBody = definition.ResponseBody.Kind == S3BodyKind.Bytes;
        if (demand.VersionId is { } versionId)
        {
            return withBody ? await metadata.FindVersionWithBodyAsync(bucket.BucketId, key, versionId, cancellationToken)
                : Found(await metadata.FindVersionAsync(bucket.BucketId, key, versionId, cancellationToken));
        }

        var found = withBody
            ? await metadata.FindObjectWithBodyAsync(bucket.BucketId, key, cancellationToken)
            : Found(await metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken));

        // Only versioned buckets can have delete markers.
        return found is not null || bucket.Versioning == VersioningState.Unversioned
            ? found
            : Found(await metadata.FindLatestVersionAsync(bucket.BucketId, key, cancellationToken));
    }

    private static ObjectWithBody? Found(ObjectRecord? record) => record is null ? null : new ObjectWithBody(record, InlineBody: null);

    private ValueTask<BucketRecord?> FindBucketAsync(Demand demand, AuthorizedRecords known, CancellationToken cancellationToken)
        => known.Bucket is { } bucket && bucket.Name == demand.Bucket
            ? ValueTask.FromResult<BucketRecord?>(bucket)
            : metadata.FindBucketAsync(demand.Bucket ?? "", cancellationToken);
}
