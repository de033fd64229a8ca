using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Authorization.Explanations;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>
/// Judges a replicated change like the <see cref="ClientActions"/> that it amounts to. A Deny of any of them stops it, and
/// <c>s3:ReplicateObject</c> stands in for their Allows. Each method that authorizes a change completes the request's deferred check, and its
/// permissions are checked again before the commit.
/// </summary>
internal sealed class ReplicaAuthorizer(
    IMetadataStore metadata,
    AccessRules rules,
    AccessExplainer explainer,
    UploadAuthorizer uploads,
    S3Denials denials,
    EncryptionRules encryptions,
    TimeProvider time
)
{
    private static readonly string[] AttributeActions =
    [
        "s3:GetObjectVersionTagging",
        "s3:GetObjectVersionAcl",
        "s3:GetObjectRetention",
        "s3:GetObjectLegalHold",
    ];

    /// <summary>Throws if a policy denies the write of a new replica, or one of its attributes.</summary>
    public async ValueTask RequireAddableAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var checks = await ListWritesAsync(request, version, cancellationToken);
        var attributes = version.IsDeleteMarker ? [] : ClientActions.OfAttributes(request.Bucket, version);
        foreach (var action in attributes)
        {
            checks.Add(await WithSettingsAsync(OnKey(request, action.Name, version.Key), version, cancellationToken));
        }

        await CompleteAsync(request, checks, cancellationToken);
    }

    /// <summary>Throws unless the caller may replicate a version with an upload's settings. Its start and completion check the rest.</summary>
    public async ValueTask RequirePartAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) =>
        await CompleteAsync(
            request,
            [await DescribeReplicationAsync(request, version, cancellationToken)],
            cancellationToken
        );

    /// <summary>Throws unless the caller may write it as a new version. Returns whether it may also remove the delete markers above it.</summary>
    public async ValueTask<bool> AuthorizePromotionAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var delete = OnKey(request, ReplicaProtocol.ReplicateDelete, version.Key, needsAllow: true);
        var checks = await ListWritesAsync(request, version, cancellationToken);
        if (version.IsDeleteMarker)
        {
            checks.Add(delete);
        }

        await CompleteAsync(request, checks, cancellationToken);
        return await rules.IsAllowedAsync(delete, cancellationToken)
            && await MayRemoveMarkersAsync(request, version, cancellationToken);
    }

    /// <summary>
    /// Throws unless the caller may change a stored version. <c>s3:ReplicateObject</c> covers replicas, and the tags and locks of imported
    /// versions, which a live migration keeps up to date. Any other change needs the permission that a client would need.
    /// </summary>
    public async ValueTask RequireChangeableAsync(
        S3Request request,
        ObjectRecord stored,
        ObjectRecord changed,
        CancellationToken cancellationToken
    )
    {
        List<AuthorizationRequest> checks = [await DescribeReplicationAsync(request, changed, cancellationToken)];
        if (!changed.Tags.SequenceEqual(stored.Tags))
        {
            var tags = OnKey(request, ReplicaProtocol.ReplicateTags, stored.Key);
            checks.Add(await WithSettingsAsync(tags, changed, cancellationToken));
        }

        foreach (var action in ClientActions.OfChange(stored, changed))
        {
            var isCovered =
                stored.Replication is { IsReplica: true } || (stored.ImportMark is not null && !action.SetsAcl);
            var permission = action.SetsAcl ? AclPermission.WriteAcp : (AclPermission?)null;
            var check = OnVersion(request, action.Name, stored, action.NeedsAllow && !isCovered, permission);
            checks.Add(
                action.SetsAcl
                    ? await WithSettingsAsync(check, action.Values, cancellationToken)
                    : WithValues(check, action.Values)
            );
        }

        await CompleteAsync(request, checks, cancellationToken);
    }

    /// <summary>Returns whether a stored version has a governance retention that the caller may replace with the sent one.</summary>
    public async ValueTask<bool> MayBypassAsync(
        S3Request request,
        ObjectRecord stored,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        var bypass = OnVersion(request, GovernanceBypass.Action, stored, needsAllow: true);
        return stored.Lock.Mode == RetentionMode.Governance
            && await rules.IsAllowedAsync(WithValues(bypass, ClientActions.OnlyRetentionOf(sent)), cancellationToken);
    }

    /// <summary>Throws if a policy denies replacing a governance retention with the sent one. A missing Allow only keeps the stored one.</summary>
    public ValueTask RejectDeniedBypassAsync(
        S3Request request,
        ObjectRecord stored,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        var bypass = OnVersion(request, GovernanceBypass.Action, stored, needsAllow: false);
        return RequireAsync(WithValues(bypass, ClientActions.OnlyRetentionOf(sent)), cancellationToken);
    }

    /// <summary>
    /// Returns whether a listing may show a version's metadata, tags, ACL and lock. <c>s3:ReplicateObject</c> on its key covers a replica, and
    /// any other version also needs <c>s3:GetObjectVersion</c>. A policy that denies reading one of the attributes hides them all.
    /// </summary>
    public async ValueTask<bool> MayDescribeAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var replicate = OnKey(request, ReplicaProtocol.ReplicateObject, version.Key, needsAllow: true);
        var isReplica = version.Replication is { IsReplica: true };
        AuthorizationRequest[] checks =
        [
            replicate.WithRequirement(replicate.Requirement with { Settings = SettingsCheck.None }),
            OnVersion(request, "s3:GetObjectVersion", version, needsAllow: !isReplica, AclPermission.Read),
            .. AttributeActions.Select(action => OnVersion(request, action, version, needsAllow: false)),
        ];
        foreach (var check in checks)
        {
            if (!await rules.IsAllowedAsync(check, cancellationToken))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Throws unless the caller could read a version directly, which can depend on its tags and its owner.</summary>
    public async ValueTask RequireReadableAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        await encryptions.AuthorizeReadAsync(request, request.Bucket, version, cancellationToken);
        await RequireAsync(
            OnVersion(request, "s3:GetObjectVersion", version, needsAllow: true, AclPermission.Read),
            cancellationToken
        );
    }

    /// <inheritdoc cref="ReplicaReply.TestsPayloadHash"/>
    public ValueTask<bool> TestsPayloadHashAsync(S3Request request, CancellationToken cancellationToken) =>
        denials.TestsKeyAsync(
            OnKey(request, ReplicaProtocol.ReplicateObject, key: ""),
            "s3:x-amz-content-sha256",
            cancellationToken
        );

    private static AuthorizationRequest OnKey(S3Request request, string action, string key, bool needsAllow = false)
    {
        var requirement = new AccessRequirement(action, S3Resource.Bucket, Permission: null, request.Bucket.Name, key)
        {
            IsImplied = !needsAllow,
        };
        return new AuthorizationRequest(
            request.Verified,
            request.Definition,
            requirement,
            request.Bucket,
            Object: null
        );
    }

    private static AuthorizationRequest OnVersion(
        S3Request request,
        string action,
        ObjectRecord version,
        bool needsAllow,
        AclPermission? permission = null
    )
    {
        var requirement = new AccessRequirement(action, S3Resource.Object, permission, request.Bucket.Name, version.Key)
        {
            VersionId = version.VersionId,
            IsImplied = !needsAllow,
        };
        return new AuthorizationRequest(request.Verified, request.Definition, requirement, request.Bucket, version);
    }

    private async ValueTask<List<AuthorizationRequest>> ListWritesAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        if (version.IsDeleteMarker)
        {
            return [OnKey(request, "s3:DeleteObject", version.Key)];
        }

        return
        [
            await DescribeReplicationAsync(request, version, cancellationToken),
            await WithSettingsAsync(OnKey(request, "s3:PutObject", version.Key), version, cancellationToken),
        ];
    }

    private ValueTask<AuthorizationRequest> DescribeReplicationAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        // MinIO sends object requests, whose headers have already decided the Allow.
        var needsAllow = request.Definition.Resource != S3Resource.Object;
        var check = OnKey(request, ReplicaProtocol.ReplicateObject, version.Key, needsAllow);
        return WithSettingsAsync(check, version, cancellationToken);
    }

    // The remaining days of a retention count from now, and not from the time of the version.
    private ValueTask<AuthorizationRequest> WithSettingsAsync(
        AuthorizationRequest check,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) => uploads.WithSettingsAsync(check, version with { LastModified = time.GetUtcNow() }, cancellationToken);

    private AuthorizationRequest WithValues(AuthorizationRequest check, ObjectRecord values) =>
        UploadAuthorizer.WithTagsAndLock(check, values with { LastModified = time.GetUtcNow() });

    private async ValueTask CompleteAsync(
        S3Request request,
        List<AuthorizationRequest> checks,
        CancellationToken cancellationToken
    )
    {
        foreach (var check in checks)
        {
            await RequireAsync(check, cancellationToken);
        }

        request.CompleteDeferred(checks);
    }

    // The sender shows the message. The cause names a policy of this site, so it stays in this site's log.
    private async ValueTask RequireAsync(AuthorizationRequest check, CancellationToken cancellationToken)
    {
        if (await rules.IsAllowedAsync(check, cancellationToken))
        {
            return;
        }

        var action = check.Requirement.Action;
        var message = await denials.CoversAsync(check, cancellationToken)
            ? $"A policy denies {action}."
            : $"The request needs {action} for this version and its settings.";
        throw new S3Exception((await explainer.DenyAsync(check, cancellationToken)).WithMessage(message));
    }

    // If one marker must stay, all do, and the promotion moves the version above them.
    private async ValueTask<bool> MayRemoveMarkersAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var query = new VersionListQuery(version.Key, "", null, null, Commands.PromoteReplica.MaxRemovedMarkers);
        var page = await metadata.ListVersionsAsync(request.Bucket.BucketId, query, cancellationToken);
        var markers = page
            .Versions.Select(row => row.Version)
            .TakeWhile(other => other.Key == version.Key && other.IsDeleteMarker);
        var delete = OnKey(request, "s3:DeleteObjectVersion", version.Key);
        foreach (var marker in markers)
        {
            var named = delete.WithRequirement(delete.Requirement with { VersionId = marker.VersionId });
            if (!await rules.IsAllowedAsync(named, cancellationToken))
            {
                return false;
            }
        }

        // This covers a marker that arrives after the listing.
        return await rules.IsAllowedAsync(delete, cancellationToken);
    }
}
