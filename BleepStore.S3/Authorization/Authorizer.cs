using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization.Explanations;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Loads the records that an operation needs and checks each permission with <see cref="AccessRules"/>. The operation's handler receives
/// the same bucket and object records, so it acts on exactly what was authorized.
/// </summary>
internal sealed class Authorizer(
    IMetadataStore metadata,
    AccessRules rules,
    AccessExplainer explainer,
    UploadAuthorizer uploads
)
{
    /// <summary>
    /// Authorizes a request and returns the bucket and object records that were loaded for it. If authorization fails, returns an error
    /// together with the bucket record, if one was found.
    /// </summary>
    public async ValueTask<(AuthorizedRecords Records, S3Error? Refusal)> AuthorizeAsync(
        VerifiedRequest request,
        S3OperationDefinition definition,
        CancellationToken cancellationToken
    )
    {
        var authorization = AuthorizedRecords.None;
        GrantedPermission? granted = null;
        foreach (var requirement in definition.Requirements(request.Incoming))
        {
            var check = new AuthorizationRequest(request, definition, requirement, Bucket: null, Object: null);
            if (requirement.Resource == S3Resource.Service)
            {
                if (NeedsDocument(check, BucketAccess.Default))
                {
                    (check, authorization) = await WithDocumentAsync(check, authorization, cancellationToken);
                }

                if (await FindDenialAsync(check, cancellationToken) is { } serviceDenial)
                {
                    return (AuthorizedRecords.None, serviceDenial);
                }

                granted = new GrantedPermission(check, granted);
                continue;
            }

            if (await FindBucketAsync(requirement, authorization, cancellationToken) is not { } bucket)
            {
                return (AuthorizedRecords.None, MissingBucket(requirement.Bucket ?? ""));
            }

            authorization = requirement.IsCopySource
                ? authorization with
                {
                    SourceBucket = bucket,
                }
                : authorization with
                {
                    Bucket = bucket,
                };
            if (FindUnexpectedOwner(request, requirement, bucket) is { } mismatch)
            {
                return (authorization, mismatch);
            }

            if (requirement.RequiresObjectLock && !bucket.ObjectLockEnabled)
            {
                continue;
            }

            var found =
                requirement.Resource == S3Resource.Object
                    ? await FindObjectAsync(requirement, bucket, definition, cancellationToken)
                    : null;
            var marker = found is { Object.IsDeleteMarker: true } hidden ? hidden.Object : null;
            var record = marker is null ? found?.Object : null;
            check = check with { Bucket = bucket, Object = record };
            check = requirement.UploadId is null ? check : await uploads.WithSettingsAsync(check, cancellationToken);
            if (NeedsDocument(check, BucketAccess.ForBucket(bucket)))
            {
                (check, authorization) = await WithDocumentAsync(check, authorization, cancellationToken);
            }

            if (await FindDenialAsync(check, cancellationToken) is { } denial)
            {
                return (authorization, denial);
            }

            var requiredOwnerId = await FindRequiredOwnerAsync(check, cancellationToken);
            if (
                requiredOwnerId is not null
                && await IsOwnedByOtherAccountAsync(bucket, requirement, requiredOwnerId, cancellationToken)
            )
            {
                return (authorization, OutcomeErrors.NotOwner);
            }

            granted = new GrantedPermission(check, granted);
            authorization = requirement.IsCopySource
                ? authorization with
                {
                    SourceObject = record,
                    SourceDeleteMarker = marker,
                }
                : authorization.WithTarget(record, found?.InlineBody, marker, requiredOwnerId);
        }

        return (authorization with { Granted = granted }, null);
    }

    /// <summary>Evaluates a permission that was granted earlier. Returns null if it still is. See <see cref="Reauthorizer"/>.</summary>
    public async ValueTask<S3Error?> FindRevocationAsync(
        AuthorizationRequest check,
        CancellationToken cancellationToken
    )
    {
        if (await FindDenialAsync(check, cancellationToken) is { } denial)
        {
            return denial;
        }

        if (check.Bucket is not { } bucket || await FindRequiredOwnerAsync(check, cancellationToken) is not { } ownerId)
        {
            return null;
        }

        var isOthersObject = await IsOwnedByOtherAccountAsync(bucket, check.Requirement, ownerId, cancellationToken);
        return isOthersObject ? OutcomeErrors.NotOwner : null;
    }

    /// <summary>Checks an additional permission without which the request, or one key of it, fails. Returns null if it is allowed.</summary>
    public ValueTask<S3Error?> RequireAsync(
        S3Request request,
        AccessRequirement requirement,
        BucketRecord bucket,
        CancellationToken cancellationToken
    ) =>
        RequireAsync(
            new AuthorizationRequest(request.Verified, request.Definition, requirement, bucket, Object: null),
            cancellationToken
        );

    /// <summary>
    /// Checks an additional permission after a request has been authorized. For example, a filtered listing calls this method for each
    /// bucket. If the bucket no longer exists, pass null as <paramref name="bucket"/> to evaluate only the caller's own policies.
    /// </summary>
    public ValueTask<bool> IsAllowedAsync(
        VerifiedRequest request,
        S3OperationDefinition definition,
        AccessRequirement requirement,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    ) =>
        rules.IsAllowedAsync(
            new AuthorizationRequest(request, definition, requirement, bucket, Object: null),
            cancellationToken
        );

    /// <summary>
    /// Returns the account that must own an object for the caller to overwrite or delete it, or null if any owner is allowed. A WRITE grant
    /// in the bucket ACL does not cover other accounts' objects. If that grant is the caller's only write permission, the result is the
    /// caller's own account ID. See https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html#permissions
    /// </summary>
    public ValueTask<string?> FindRequiredOwnerAsync(
        VerifiedRequest request,
        S3OperationDefinition definition,
        AccessRequirement requirement,
        BucketRecord bucket,
        CancellationToken cancellationToken
    ) =>
        FindRequiredOwnerAsync(
            new AuthorizationRequest(request, definition, requirement, bucket, Object: null),
            cancellationToken
        );

    /// <summary>Checks an additional permission on the request's object.</summary>
    public ValueTask<bool> IsAllowedOnObjectAsync(
        S3Request request,
        AccessRequirement requirement,
        CancellationToken cancellationToken
    ) =>
        rules.IsAllowedAsync(
            new AuthorizationRequest(request.Verified, request.Definition, requirement, request.Bucket, request.Object),
            cancellationToken
        );

    /// <summary>Checks an additional permission on a version that the handler has read.</summary>
    public ValueTask<bool> IsAllowedOnVersionAsync(
        S3Request request,
        AccessRequirement requirement,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) =>
        rules.IsAllowedAsync(
            new AuthorizationRequest(request.Verified, request.Definition, requirement, request.Bucket, version),
            cancellationToken
        );

    /// <summary>Checks an additional permission on the bucket being created. Returns null if it is allowed.</summary>
    public ValueTask<S3Error?> RequireOnNewBucketAsync(
        S3Request request,
        string action,
        ReadOnlyMemory<byte> document,
        CancellationToken cancellationToken
    ) =>
        GrantAsync(
            request,
            new AuthorizationRequest(
                request.Verified,
                request.Definition,
                AccessRequirement.OnService(action, request.Incoming.Bucket),
                Bucket: null,
                Object: null
            )
            {
                Document = document,
            },
            cancellationToken
        );

    /// <summary>Checks an additional permission on the copy source. Returns null if it is allowed.</summary>
    public ValueTask<S3Error?> RequireOnSourceAsync(
        S3Request request,
        AccessRequirement requirement,
        CancellationToken cancellationToken
    ) =>
        GrantAsync(
            request,
            new AuthorizationRequest(
                request.Verified,
                request.Definition,
                requirement,
                request.SourceBucket,
                request.SourceObject
            ),
            cancellationToken
        );

    /// <summary>
    /// Checks <c>s3:GetObject</c> for a write whose precondition tests the current object, because its outcome reveals that object. MinIO does not
    /// require the permission. Returns null if it is allowed.
    /// </summary>
    public async ValueTask<S3Error?> RequireReadAsync(AuthorizationRequest write, CancellationToken cancellationToken)
    {
        if (write.IsMinio || write is not { Bucket: { } bucket, Requirement.Key: { } key })
        {
            return null;
        }

        var hasNoPolicy = AccessRules.HasNoPolicy(write.Caller, BucketAccess.ForBucket(bucket));
        if (hasNoPolicy && AccessRules.BelongsToAccount(write.Caller, bucket.OwnerId))
        {
            return null;
        }

        var current = await metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken);
        var requirement = new AccessRequirement(
            "s3:GetObject",
            S3Resource.Object,
            AclPermission.Read,
            bucket.Name,
            key
        );
        var read = new AuthorizationRequest(write.Request, write.Definition, requirement, bucket, current);
        if (current is null && await rules.IsAllowedAsync(read.WithoutObject(), cancellationToken))
        {
            return null;
        }

        var denial = await RequireAsync(read, cancellationToken);
        return denial?.WithCause($"A precondition on the object's content requires s3:GetObject. {denial.Cause}");
    }

    /// <summary>Returns true if the permission overwrites or deletes an object, and the bucket's ACL can grant it.</summary>
    public static bool ReplacesObject(AccessRequirement requirement) =>
        requirement is { Action: "s3:PutObject" or "s3:DeleteObject", Permission: AclPermission.Write, Key: not null };

    /// <summary>Returns NoSuchBucket, or InvalidBucketName if the name is invalid.</summary>
    public static S3Error MissingBucket(string bucket) =>
        BucketName.CouldExist(bucket) ? S3Errors.NoSuchBucket.With("BucketName", bucket) : BucketName.ToError(bucket);

    /// <summary>Checks an additional permission that a write depends on, and includes it in the request's rechecks.</summary>
    private async ValueTask<S3Error?> GrantAsync(
        S3Request request,
        AuthorizationRequest check,
        CancellationToken cancellationToken
    )
    {
        if (await RequireAsync(check, cancellationToken) is { } denial)
        {
            return denial;
        }

        request.AddGranted(check);
        return null;
    }

    private async ValueTask<S3Error?> RequireAsync(AuthorizationRequest check, CancellationToken cancellationToken) =>
        await rules.IsAllowedAsync(check, cancellationToken)
            ? null
            : await explainer.DenyAsync(check, cancellationToken);

    /// <summary>Checks the permission and any additional permissions that the request headers require.</summary>
    private async ValueTask<S3Error?> FindDenialAsync(AuthorizationRequest check, CancellationToken cancellationToken)
    {
        // For an operation such as DeleteObjects, the handler authorizes each object key separately.
        if (check.Requirement.IsPerKey)
        {
            return null;
        }

        if (
            !await rules.IsAllowedAsync(check, cancellationToken)
            && !await rules.AllowsAlternativeAsync(check, cancellationToken)
        )
        {
            return await explainer.DenyAsync(check, cancellationToken);
        }

        var testsContent =
            check.Requirement.Action is "s3:PutObject" or "s3:DeleteObject" or "s3:DeleteObjectVersion"
            && WriteConditions.TestsContent(check.Request, check.Definition);
        if (testsContent && await RequireReadAsync(check, cancellationToken) is { } unreadable)
        {
            return unreadable;
        }

        if (
            check.Requirement.IsCopySource
            || check.Definition.HeaderActions.IsEmpty
            || AccessRules.HasNoPolicy(
                check.Caller,
                check.Bucket is { } bucket ? BucketAccess.ForBucket(bucket) : BucketAccess.Default
            )
        )
        {
            return null;
        }

        foreach (var (header, action, neutral) in check.Definition.HeaderActions)
        {
            if (
                check.Request.Header(header) is not { } value
                || value.Equals(neutral, StringComparison.OrdinalIgnoreCase)
            )
            {
                continue;
            }

            // A header that the server ignores sets no ACL, so it needs no permission to set one.
            if (check.Request.Incoming.Dialect.IgnoresPublicAcls && AclRules.IsOnlyPublic(header, value))
            {
                continue;
            }

            var additional = check.WithRequirement(
                check.Requirement with
                {
                    Action = action,
                    AppliesToNewObject = true,
                    IsImplied = check.IsMinio && MinioHeaderPermissions.IsImplied(header, value),
                }
            );
            if (await RequireAsync(additional, cancellationToken) is { } denial)
            {
                return denial.WithCause($"The {header} header requires {action}. {denial.Cause}");
            }
        }

        return null;
    }

    private async ValueTask<string?> FindRequiredOwnerAsync(
        AuthorizationRequest check,
        CancellationToken cancellationToken
    )
    {
        var id = S3Request.IdOf(check.Caller);
        if (!ReplacesObject(check.Requirement) || check.Bucket?.OwnerId == id)
        {
            return null;
        }

        var mayReplaceOthers = await rules.IsAllowedAsync(check with { IncludesOtherOwners = true }, cancellationToken);
        return mayReplaceOthers ? null : id;
    }

    private async ValueTask<bool> IsOwnedByOtherAccountAsync(
        BucketRecord bucket,
        AccessRequirement requirement,
        string accountId,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindObjectAsync(bucket.BucketId, requirement.Key ?? "", cancellationToken) is { } replaced
        && replaced.Acl.OwnerId != accountId;

    private static S3Error? FindUnexpectedOwner(
        VerifiedRequest request,
        AccessRequirement requirement,
        BucketRecord bucket
    )
    {
        var header = requirement.IsCopySource ? "x-amz-source-expected-bucket-owner" : "x-amz-expected-bucket-owner";
        return
            request.Header(header) is { } expected
            && expected != bucket.OwnerId
            && expected != AccountNumber.Of(bucket.OwnerId)
            ? S3Errors.AccessDenied.WithCause(
                $"The {header} header is {LogText.Quote(expected)}, but the owner is {AccountNumber.Of(bucket.OwnerId)}."
            )
            : null;
    }

    /// <summary>Returns true if a policy condition could depend on the request body.</summary>
    private static bool NeedsDocument(in AuthorizationRequest check, BucketAccess access) =>
        check.Definition.HasConditionsOnDocument && !AccessRules.HasNoPolicy(check.Caller, access);

    /// <summary>Attaches the request body, reading it at most once.</summary>
    private static async ValueTask<(AuthorizationRequest Question, AuthorizedRecords Records)> WithDocumentAsync(
        AuthorizationRequest check,
        AuthorizedRecords authorization,
        CancellationToken cancellationToken
    )
    {
        if (authorization.Document is null)
        {
            using var body = RequestBody.Open(
                check.Request.Incoming,
                check.Request.Payload,
                BodyRequirements.Document(S3Limits.MaxXmlBytes)
            );
            authorization = authorization with { Document = await body.ReadAllAsync(cancellationToken) };
        }

        return (check with { Document = authorization.Document.Value }, authorization);
    }

    // Load the inline body (object data stored in the metadata database) with the record so that a small GET needs only one query.
    private async ValueTask<ObjectWithBody?> FindObjectAsync(
        AccessRequirement requirement,
        BucketRecord bucket,
        S3OperationDefinition definition,
        CancellationToken cancellationToken
    )
    {
        var key = requirement.Key ?? "";
        var withBody = definition.ResponseBody.Kind == S3BodyKind.Bytes;
        if (requirement.VersionId is { } versionId)
        {
            return withBody
                ? await metadata.FindVersionWithBodyAsync(bucket.BucketId, key, versionId, cancellationToken)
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

    private static ObjectWithBody? Found(ObjectRecord? record) =>
        record is null ? null : new ObjectWithBody(record, InlineBody: null);

    private ValueTask<BucketRecord?> FindBucketAsync(
        AccessRequirement requirement,
        AuthorizedRecords known,
        CancellationToken cancellationToken
    ) =>
        known.Bucket is { } bucket && bucket.Name == requirement.Bucket
            ? ValueTask.FromResult<BucketRecord?>(bucket)
            : metadata.FindBucketAsync(requirement.Bucket ?? "", cancellationToken);
}
