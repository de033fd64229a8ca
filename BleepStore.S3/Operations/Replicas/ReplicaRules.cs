using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Decides how a replica's owner, ACL, lock and encryption follow from those of its source and from the destination bucket.</summary>
internal sealed class ReplicaRules(
    IMetadataStore metadata,
    AclAdapter acls,
    Authorizer authorizer,
    UploadAuthorizer uploads,
    ObjectKeys keys,
    EncryptionRules encryptions,
    StorageClassRules classes,
    TimeProvider time
)
{
    // MinIO allows more user metadata than S3, and an import keeps it.
    private const int MaxMetadataBytes = 16 << 10;
    private const int MaxGrants = 100;

    private static readonly DateTimeOffset LatestTime = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly string[] AttributeActions =
    [
        "s3:GetObjectVersionTagging",
        "s3:GetObjectVersionAcl",
        "s3:GetObjectRetention",
        "s3:GetObjectLegalHold",
    ];

    /// <summary>Validates a version and adapts it to the bucket. The note says what was dropped.</summary>
    public async ValueTask<(ObjectRecord Version, string? Note)> AdaptAsync(
        S3Request request,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        var now = time.GetUtcNow();
        Validate(sent);
        if (!bucket.ObjectLockEnabled && sent.Lock.ForbidsRemoval(now, bypassesGovernance: false))
        {
            throw ImportProtocol.Invalid(
                "The version is locked, but the destination bucket does not have Object Lock."
            );
        }

        var destination = acls.ScopeOf(bucket) with { OwnsCopies = true };
        var (acl, changes) = await acls.AdaptAsync(sent.Acl, destination, cancellationToken);
        var losses = changes.ConvertAll(change => change.Message);
        if (!classes.IsAccepted(sent.StorageClass, request.Incoming.Dialect.IsMinio))
        {
            losses.Add("A storage class that the destination cannot serve is stored as STANDARD.");
            sent = sent with { StorageClass = "STANDARD" };
        }

        var version = sent with
        {
            IsNull = sent.VersionId == ObjectRecord.NullVersion,
            Acl = acl,
            Lock = bucket.ObjectLockEnabled ? sent.Lock : ObjectLock.None,
        };
        if (!version.Tags.IsEmpty)
        {
            await RequireTagsAsync(request, version, cancellationToken);
        }

        if (!ObjectVersions.IsWellFormed(bucket, sent.VersionId))
        {
            await AllowForeignIdsAsync(bucket, cancellationToken);
        }

        return (version, losses.LastOrDefault());
    }

    /// <summary>As on AWS, <c>s3:ReplicateObject</c> covers tags unless a policy denies <c>s3:ReplicateTags</c>.</summary>
    public ValueTask RequireTagsAsync(S3Request request, ObjectRecord version, CancellationToken cancellationToken) =>
        RequireWithSettingsAsync(request, "s3:ReplicateTags", version, isImplied: true, cancellationToken);

    /// <summary>Throws if a policy denies the write that a new replica amounts to. Otherwise, <c>s3:*</c> would get around that policy.</summary>
    public async ValueTask RequireAddableAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        if (version.IsDeleteMarker)
        {
            await RequireUndeniedAsync(request, "s3:DeleteObject", version.Key, cancellationToken);
            return;
        }

        await RequireReplicableAsync(request, version, cancellationToken);
        await RequireWithSettingsAsync(request, "s3:PutObject", version, isImplied: true, cancellationToken);
    }

    /// <summary>Throws unless the caller could add it as a new version. Returns whether it may also remove the delete markers above it.</summary>
    public async ValueTask<bool> AuthorizePromotionAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        if (version.IsDeleteMarker)
        {
            // The request deferred the conditions on settings, which a marker does not have.
            await RequireUndeniedAsync(request, ReplicaProtocol.ReplicateObject, version.Key, cancellationToken);
        }

        await RequireAddableAsync(request, version, cancellationToken);
        var mayDelete = await IsAllowedAsync(
            request,
            ReplicaProtocol.ReplicateDelete,
            version.Key,
            isImplied: false,
            cancellationToken
        );
        if (version.IsDeleteMarker && !mayDelete)
        {
            throw new S3Exception(
                S3Errors.AccessDenied.WithMessage($"A delete marker needs {ReplicaProtocol.ReplicateDelete}.")
            );
        }

        return mayDelete && await MayRemoveMarkersAsync(request, version, cancellationToken);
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
        var isAllowed =
            await IsAllowedAsync(
                request,
                ReplicaProtocol.ReplicateObject,
                version.Key,
                isImplied: false,
                cancellationToken
            )
            && await IsAllowedOnVersionAsync(
                request,
                "s3:GetObjectVersion",
                AclPermission.Read,
                version,
                isImplied: version.Replication is { IsReplica: true },
                cancellationToken
            );
        foreach (var action in AttributeActions)
        {
            isAllowed =
                isAllowed
                && await IsAllowedOnVersionAsync(
                    request,
                    action,
                    permission: null,
                    version,
                    isImplied: true,
                    cancellationToken
                );
        }

        return isAllowed;
    }

    /// <summary>Throws unless the caller could read a version directly, which can depend on its tags and its owner.</summary>
    public async ValueTask RequireReadableAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        await encryptions.AuthorizeReadAsync(request, request.Bucket, version, cancellationToken);
        await RequireOnVersionAsync(
            request,
            "s3:GetObjectVersion",
            AclPermission.Read,
            version,
            isImplied: false,
            cancellationToken
        );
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
        await RequireReplicableAsync(request, changed, cancellationToken);
        if (stored.Replication is { IsReplica: true })
        {
            return;
        }

        if (!Commands.ImportedVersionSteps.AreEqual(changed.Acl, stored.Acl))
        {
            await RequireOnVersionAsync(
                request,
                "s3:PutObjectVersionAcl",
                AclPermission.WriteAcp,
                stored,
                isImplied: false,
                cancellationToken
            );
        }

        var isImplied = stored.ImportMark is not null;
        foreach (var (action, values) in ListChanges(stored, changed))
        {
            if (!await IsChangeAllowedAsync(request, action, stored, values, isImplied, cancellationToken))
            {
                throw Needs(action);
            }
        }
    }

    /// <summary>Returns whether a stored version has a governance retention that the caller may replace with the sent one.</summary>
    public async ValueTask<bool> MayBypassAsync(
        S3Request request,
        ObjectRecord stored,
        ObjectRecord sent,
        CancellationToken cancellationToken
    ) =>
        stored.Lock.Mode == RetentionMode.Governance
        && await IsChangeAllowedAsync(
            request,
            GovernanceBypass.Action,
            stored,
            OnlyRetentionOf(sent),
            isImplied: false,
            cancellationToken
        );

    /// <summary>Creates a replica's data key. A replica is encrypted like its source, or else by the bucket's default.</summary>
    /// <exception cref="S3Exception">AccessDenied: a policy denies the caller the SSE-KMS key.</exception>
    public async ValueTask<ObjectEncryption?> CreateKeyAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var created = await CreateKeyAsync(request.Bucket, version.Encryption, cancellationToken);
        await encryptions.AuthorizeWriteAsync(request, version.Key, created?.Record, cancellationToken);
        return created;
    }

    private async ValueTask<ObjectEncryption?> CreateKeyAsync(
        BucketRecord bucket,
        EncryptionRecord? source,
        CancellationToken cancellationToken
    ) =>
        source is null
            ? await encryptions.ForBucketAsync(bucket, cancellationToken)
            : await keys.CreateAsync(
                new EncryptionRequest(source.Mode)
                {
                    KeyId = source.KeyId.Length == 0 ? null : source.KeyId,
                    Context = source.Context,
                    BucketKeyEnabled = source.BucketKeyEnabled,
                },
                bucket.OwnerId,
                cancellationToken
            );

    // Conditions see each change as they would see the client's request that makes only that change.
    private static IEnumerable<(string Action, ObjectRecord Values)> ListChanges(
        ObjectRecord stored,
        ObjectRecord changed
    )
    {
        if (!changed.Tags.SequenceEqual(stored.Tags))
        {
            yield return ("s3:PutObjectVersionTagging", changed with { Lock = ObjectLock.None });
        }

        if (changed.Lock.LegalHold != stored.Lock.LegalHold)
        {
            // Unsetting a hold lifts it, which a client can do only with OFF.
            var status = changed.Lock.LegalHold == LegalHold.On ? LegalHold.On : LegalHold.Off;
            var hold = ObjectLock.None with { LegalHold = status };
            yield return ("s3:PutObjectLegalHold", changed with { Tags = [], Lock = hold });
        }

        if (!LockMerge.HasSameRetention(changed.Lock, stored.Lock))
        {
            yield return ("s3:PutObjectRetention", OnlyRetentionOf(changed));
        }
    }

    private static ObjectRecord OnlyRetentionOf(ObjectRecord version) =>
        version with
        {
            Tags = [],
            Lock = version.Lock with { LegalHold = LegalHold.Unset },
        };

    private static S3Exception Needs(string action) =>
        new(S3Errors.AccessDenied.WithMessage($"The request needs {action} on the destination's version."));

    private static void Validate(ObjectRecord version)
    {
        if (
            version.Key.Length == 0
            || Encoding.UTF8.GetByteCount(version.Key) > S3Limits.MaxKeyBytes
            || !ObjectVersions.IsImportable(version.VersionId)
            || version.Size < 0
            || (version.ETag.Length is 0 or > 128 && !version.IsDeleteMarker)
            || version.Acl.Grants.Length > MaxGrants
            || version.Checksum is not (null or { Algorithm: >= 1, Type: 1 or 2 })
            || version.Checksum?.Algorithm > ChecksumAlgorithms.All.Length
            || version.Encryption?.Mode is not (null or EncryptionMode.SseS3 or EncryptionMode.SseKms)
            || !Enum.IsDefined(version.Lock.Mode)
            || !Enum.IsDefined(version.Lock.LegalHold)
            || version.UserMetadata.Sum(pair => pair.Key.Length + pair.Value.Length) > MaxMetadataBytes
            || version.Tags.Length > S3Limits.MaxTags
            || version.Tags.Any(tag =>
                tag.Key.Length is 0 or > S3Limits.MaxTagKeyLength || tag.Value.Length > S3Limits.MaxTagValueLength
            )
        )
        {
            throw ImportProtocol.Invalid("The replica's key, version ID or attributes are invalid.");
        }

        if (
            version.Order < DateTime.UnixEpoch.Ticks
            || version.Order >= LatestTime.UtcTicks
            || version.LastModified >= LatestTime
        )
        {
            throw ImportProtocol.Invalid("The version's time is before 1970 or after 2199.");
        }

        HeaderText.CheckVersion(version);
    }

    // If one marker must stay, all do, and the promotion moves the version above them.
    private async ValueTask<bool> MayRemoveMarkersAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        const string action = "s3:DeleteObjectVersion";
        var query = new VersionListQuery(version.Key, "", null, null, Commands.PromoteReplica.MaxRemovedMarkers);
        var page = await metadata.ListVersionsAsync(request.Bucket.BucketId, query, cancellationToken);
        var markers = page
            .Versions.Select(row => row.Version)
            .TakeWhile(other => other.Key == version.Key && other.IsDeleteMarker);
        foreach (var marker in markers)
        {
            var delete = new AccessRequirement(action, S3Resource.Bucket, Bucket: request.Bucket.Name, Key: marker.Key)
            {
                VersionId = marker.VersionId,
                IsImplied = true,
            };
            if (!await authorizer.IsAllowedOnVersionAsync(request, delete, marker, cancellationToken))
            {
                return false;
            }
        }

        // This covers a marker that arrives after the listing.
        return await IsAllowedAsync(request, action, version.Key, isImplied: true, cancellationToken);
    }

    // Completes the check of a requirement that defers its settings.
    private ValueTask RequireReplicableAsync(
        S3Request request,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        // MinIO sends object requests, whose headers have already decided the Allow.
        var isImplied = request.Definition.Resource == S3Resource.Object;
        return RequireWithSettingsAsync(
            request,
            ReplicaProtocol.ReplicateObject,
            version,
            isImplied,
            cancellationToken
        );
    }

    private async ValueTask RequireWithSettingsAsync(
        S3Request request,
        string action,
        ObjectRecord version,
        bool isImplied,
        CancellationToken cancellationToken
    )
    {
        var settings = version with { LastModified = time.GetUtcNow() };
        if (!await uploads.IsAllowedAsync(request, action, settings, isImplied, cancellationToken))
        {
            var message = isImplied
                ? $"A policy denies {action}."
                : $"The policies do not allow {action} for a version with these settings.";
            throw new S3Exception(S3Errors.AccessDenied.WithMessage(message));
        }
    }

    private async ValueTask RequireUndeniedAsync(
        S3Request request,
        string action,
        string key,
        CancellationToken cancellationToken
    )
    {
        if (!await IsAllowedAsync(request, action, key, isImplied: true, cancellationToken))
        {
            throw new S3Exception(S3Errors.AccessDenied.WithMessage($"A policy denies {action}."));
        }
    }

    private async ValueTask RequireOnVersionAsync(
        S3Request request,
        string action,
        AclPermission? permission,
        ObjectRecord version,
        bool isImplied,
        CancellationToken cancellationToken
    )
    {
        if (!await IsAllowedOnVersionAsync(request, action, permission, version, isImplied, cancellationToken))
        {
            throw Needs(action);
        }
    }

    private ValueTask<bool> IsAllowedOnVersionAsync(
        S3Request request,
        string action,
        AclPermission? permission,
        ObjectRecord version,
        bool isImplied,
        CancellationToken cancellationToken
    ) =>
        authorizer.IsAllowedOnVersionAsync(
            request,
            new AccessRequirement(action, S3Resource.Object, permission, request.Bucket.Name, version.Key)
            {
                VersionId = version.VersionId,
                IsImplied = isImplied,
            },
            version,
            cancellationToken
        );

    private ValueTask<bool> IsChangeAllowedAsync(
        S3Request request,
        string action,
        ObjectRecord stored,
        ObjectRecord values,
        bool isImplied,
        CancellationToken cancellationToken
    ) =>
        uploads.IsChangeAllowedAsync(
            request,
            new AccessRequirement(action, S3Resource.Object, Permission: null, request.Bucket.Name, stored.Key)
            {
                VersionId = stored.VersionId,
                IsImplied = isImplied,
            },
            stored,
            values with
            {
                LastModified = time.GetUtcNow(),
            },
            cancellationToken
        );

    private ValueTask<bool> IsAllowedAsync(
        S3Request request,
        string action,
        string key,
        bool isImplied,
        CancellationToken cancellationToken
    ) =>
        authorizer.IsAllowedAsync(
            request.Verified,
            request.Definition,
            new AccessRequirement(action, S3Resource.Bucket, Permission: null, request.Bucket.Name, key)
            {
                IsImplied = isImplied,
            },
            request.Bucket,
            cancellationToken
        );

    private async ValueTask AllowForeignIdsAsync(BucketRecord bucket, CancellationToken cancellationToken)
    {
        var command = new Commands.SetBucketConfiguration
        {
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Name = ObjectVersions.ImportConfiguration,
            Document = BucketImportState.OfReplicas,
        };
        await metadata.ExecuteAsync(command, cancellationToken);
    }
}
