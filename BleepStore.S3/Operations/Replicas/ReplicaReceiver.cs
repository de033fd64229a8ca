using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Rules.Versions;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>The digests that the source has for a replica or a part. A null digest is not compared.</summary>
internal readonly record struct ExpectedData(string? Md5, ChecksumRecord? Checksum)
{
    /// <summary>Returns whether a body that has been read to its end has these digests.</summary>
    public bool Matches(RequestBody body) =>
        (Md5 is null || Md5.Equals(Convert.ToHexStringLower(body.Md5), StringComparison.OrdinalIgnoreCase))
        && (
            Checksum is null
            || (
                Checksum.Algorithm == (int)body.Checksum.Algorithm
                && Checksum.Value.Span.SequenceEqual(body.Checksum.Value)
            )
        );
}

/// <summary>
/// Stores the replicas that BleepStore or MinIO sends, subject to the bucket's locks, quota and defaults. The caller has authorized
/// <c>s3:ReplicateObject</c>. A rejection is thrown as an <see cref="S3Exception"/>. Repeating a request changes nothing.
/// </summary>
internal sealed class ReplicaReceiver(
    IMetadataStore metadata,
    ReplicaRules rules,
    ReplicaAuthorizer authorizer,
    ContentWriter blobs,
    QuotaGuard quotas,
    UploadLimits limits,
    TimeProvider time,
    IDeletionObserver? deletions = null
)
{
    public static S3Exception Mismatch() =>
        new(
            S3Errors.BadDigest.WithMessage(
                "The received data does not match the size or digest that the source reported."
            )
        );

    /// <summary>Throws unless the bucket can hold replicas.</summary>
    public static void RequireVersioning(BucketRecord bucket)
    {
        if (bucket.Versioning != VersioningState.Enabled)
        {
            throw ImportProtocol.Invalid("Destination bucket must have versioning enabled.");
        }
    }

    /// <summary>Adds a version whose data is the request's body.</summary>
    public async Task<ReplicaReply> AddAsync(
        S3Request request,
        ObjectRecord sent,
        ExpectedData expected,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        var (version, note) = await PrepareAsync(request, sent, cancellationToken);
        using var body = request.OpenBody(
            new BodyRequirements(limits.MaxObjectBytes) { Algorithm = (ChecksumAlgorithm?)version.Checksum?.Algorithm }
        );
        version = version with { Size = body.LengthBytes };
        if (await FindCopyAsync(bucket, version, cancellationToken) is not null)
        {
            // A client that is still sending may not see an early response.
            await body.Content.CopyToAsync(Stream.Null, cancellationToken);
            return new ReplicaReply { WasPresent = true };
        }

        Require((await quotas.GetRemainingAsync(bucket, cancellationToken)).Decide(1, version.Size), bucket);
        var encryption = await rules.CreateKeyAsync(request, version, cancellationToken);
        var isOlder =
            (await metadata.FindLatestVersionAsync(bucket.BucketId, version.Key, cancellationToken))?.Order
            >= version.Order;
        var stored = await blobs.StoreAsync(
            bucket.Name,
            version.Key,
            version.StorageClass,
            body,
            isPart: isOlder,
            encryption?.Key,
            cancellationToken
        );
        if (!expected.Matches(body))
        {
            await blobs.DiscardAsync(stored.Content);
            throw Mismatch();
        }

        var replica = stored.ToCopyOf(version, encryption?.Record) with { Checksum = stored.Checksum };
        return await CommitAsync(request, replica, stored.Content, parts: [], cancellationToken) with { Note = note };
    }

    public async Task<ReplicaReply> AddMarkerAsync(
        S3Request request,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        var bare = new ObjectRecord
        {
            Key = sent.Key,
            VersionId = sent.VersionId,
            Order = sent.Order,
            LastModified = sent.LastModified,
            IsDeleteMarker = true,
            Acl = new AccessControlList("", []),
            Replication = sent.Replication,
        };
        var (marker, _) = await PrepareAsync(request, bare, cancellationToken);
        return await CommitAsync(request, marker, WrittenContent.Empty, parts: [], cancellationToken);
    }

    /// <summary>Applies the source's changes to a stored version's tags, ACL and lock.</summary>
    /// <param name="changes">The attributes to apply, or null for the source's whole state.</param>
    /// <param name="keepsAcl">True if the source is not BleepStore, and so has no ACLs.</param>
    public async Task<ReplicaReply> UpdateAsync(
        S3Request request,
        ObjectRecord sent,
        VersionAttributes? changes,
        bool keepsAcl,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        RequireVersioning(bucket);
        var (version, note) = await rules.AdaptAsync(request, ReplicaUpdate.Narrow(sent, changes), cancellationToken);
        if (await FindCopyAsync(bucket, version, cancellationToken) is not { } stored)
        {
            return new ReplicaReply { IsMissing = true };
        }

        var origin = (keepsAcl ? null : sent.Replication?.Origin) ?? ReplicationState.ForeignOrigin;
        var hasDefault = bucket.DefaultRetention is not null;
        var listed = changes ?? AttributeChanges.OfWholeState(stored.Lock, version.Lock, hasDefault);
        if (
            changes is null
            && listed.HasFlag(VersionAttributes.Hold)
            && ReplicaUpdate.WouldLiftOtherHold(stored, version, origin)
        )
        {
            listed &= ~VersionAttributes.Hold;
            note = ReplicaUpdate.KeepsHold;
        }

        var now = await GetEarliestTimeAsync(cancellationToken);
        var bypasses = await authorizer.MayBypassAsync(request, stored, version, cancellationToken);
        var applied = keepsAcl ? listed & ~VersionAttributes.Acl : listed;
        var (changed, lockNote) = ReplicaUpdate.Apply(stored, version, applied, now, bypasses);
        if (lockNote is not null && stored.Lock.Mode == RetentionMode.Governance)
        {
            await authorizer.RejectDeniedBypassAsync(request, stored, version, cancellationToken);
        }

        if (AttributeChanges.Between(stored, changed) != VersionAttributes.None)
        {
            await authorizer.RequireChangeableAsync(request, stored, changed, cancellationToken);
            var command = new Commands.ChangeImportedVersion
            {
                Time = now,
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Expected = stored,
                Changed = keepsAcl ? ReplicaUpdate.WithImportedHold(stored, changed) : changed,
                Origin = origin,
            };
            Require((await metadata.ExecuteAsync(command, cancellationToken)).Status, bucket);
        }

        return await DescribeAsync(bucket, stored, cancellationToken) with
        {
            Note = lockNote ?? note,
        };
    }

    /// <summary>Reports whether the bucket has a version, and whether it is current.</summary>
    public async Task<ReplicaReply> FindAsync(
        BucketRecord bucket,
        ObjectRecord sent,
        CancellationToken cancellationToken
    ) =>
        await FindCopyAsync(bucket, sent, cancellationToken) is { } stored
            ? await DescribeAsync(bucket, stored, cancellationToken)
            : new ReplicaReply { IsMissing = true };

    /// <inheritdoc cref="ReplicaProtocol.Promote"/>
    public async Task<ReplicaReply> PromoteAsync(
        S3Request request,
        ObjectRecord sent,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        RequireVersioning(bucket);
        if (await FindCopyAsync(bucket, sent, cancellationToken) is not { } stored)
        {
            return new ReplicaReply { IsMissing = true };
        }

        var command = new Commands.PromoteReplica(
            bucket.Name,
            bucket.BucketId,
            stored.Key,
            stored.VersionId,
            sent.Replication?.Origin
        )
        {
            Time = time.GetUtcNow(),
            Event = request.Event,
            Supersedes = [.. message.Supersedes ?? []],
            RemovesMarkersUntil = await authorizer.AuthorizePromotionAsync(request, stored, cancellationToken)
                ? message.LatestAt
                : null,
        };
        var status = (await metadata.ExecuteAsync(command, cancellationToken)).Status;
        if (status is Commands.WriteStatus.PreconditionFailed or Commands.WriteStatus.VersionMissing)
        {
            return new ReplicaReply { IsCurrent = false, IsMissing = status == Commands.WriteStatus.VersionMissing };
        }

        Require(status, bucket);
        return new ReplicaReply { IsCurrent = true };
    }

    /// <summary>
    /// Returns a version with the ID that it has here. The ID "null" is not unique, so a null version gets an ID that is derived from its order
    /// if the key has another null version.
    /// </summary>
    public async ValueTask<ObjectRecord> IdentifyAsync(
        BucketRecord bucket,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        if (!sent.IsNull)
        {
            return sent;
        }

        var renamed = sent with { VersionId = VersionIds.Of(sent.Order, salt: 0), IsNull = false };
        if (
            await metadata.FindVersionAsync(bucket.BucketId, sent.Key, renamed.VersionId, cancellationToken) is not null
        )
        {
            return renamed;
        }

        if (
            await metadata.FindVersionAsync(bucket.BucketId, sent.Key, sent.VersionId, cancellationToken)
            is not { } stored
        )
        {
            return sent;
        }

        var mayBeSeeded = stored.Replication is not { IsReplica: true };
        return VersionComparison.Exact.IsCopy(sent, stored, mayBeSeeded) ? sent : renamed;
    }

    /// <summary>Validates a new version, adapts it to the bucket and authorizes it. The note says what was dropped.</summary>
    public async ValueTask<(ObjectRecord Version, string? Note)> PrepareAsync(
        S3Request request,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        RequireVersioning(request.Bucket);
        var (version, note) = await rules.AdaptAsync(request, sent, cancellationToken);
        await authorizer.RequireAddableAsync(request, version, cancellationToken);
        var order = await ReplicaOrder.ChooseAsync(metadata, request.Bucket, version, cancellationToken);
        return (version with { Order = order }, note);
    }

    /// <summary>Finds the stored copy of a version. Throws if a different version has its ID, because that version must not be replaced.</summary>
    public async ValueTask<ObjectRecord?> FindCopyAsync(
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var stored = await metadata.FindVersionAsync(
            bucket.BucketId,
            version.Key,
            version.VersionId,
            cancellationToken
        );
        return stored is null || VersionComparison.Exact.HasSameData(version, stored)
            ? stored
            : throw ImportProtocol.Invalid(
                $"The destination has a different version with the ID {version.VersionId}. Delete that version to replace it."
            );
    }

    /// <summary>Commits a prepared version whose data is durable.</summary>
    public async Task<ReplicaReply> CommitAsync(
        S3Request request,
        ObjectRecord version,
        WrittenContent content,
        ImmutableArray<PartRecord> parts,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        await rules.AdmitIdAsync(bucket, version, cancellationToken);
        var command = new Commands.AddReplica
        {
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Version = version with
            {
                Replication = version.Replication
                    ?? ReplicationState.Replica with
                    {
                        Origin = ReplicationState.ForeignOrigin,
                    },
            },
            InlineBody = content.InlineBody,
            Parts = parts,
            Event = request.Event,
        };
        var outcome = await (
            version.IsDeleteMarker
                ? deletions.ObserveAsync(
                    SourceOf(request),
                    new Commands.ObjectToDelete(version.Key),
                    isMarker: true,
                    AddVersionAsync
                )
                : AddVersionAsync()
        );
        if (!outcome.IsDone && await FindCopyAsync(bucket, version, cancellationToken) is { } stored)
        {
            return await DescribeAsync(bucket, stored, cancellationToken) with { WasPresent = true };
        }

        Require(outcome.Status, bucket);
        return new ReplicaReply { IsCurrent = !outcome.IsHidden };

        async ValueTask<Commands.WriteOutcome> AddVersionAsync() =>
            await blobs.CommitAsync(metadata, command, content, cancellationToken);
    }

    public static void Require(Commands.WriteStatus status, BucketRecord bucket)
    {
        if (OutcomeErrors.Map(status, bucket.Name) is { } error)
        {
            throw new S3Exception(error);
        }
    }

    public static DeletionSource SourceOf(S3Request request) => new("replication", request.Bucket.Name, request);

    /// <summary>Returns the time for lock decisions. A clock that runs fast must not end a retention period early.</summary>
    public async ValueTask<DateTimeOffset> GetEarliestTimeAsync(CancellationToken cancellationToken) =>
        (await metadata.CheckTimeAsync(time.GetUtcNow(), cancellationToken)).Earliest;

    private async ValueTask<ReplicaReply> DescribeAsync(
        BucketRecord bucket,
        ObjectRecord stored,
        CancellationToken cancellationToken
    ) =>
        new()
        {
            IsCurrent = await IsCurrentAsync(bucket, stored, cancellationToken),
            NullOrder = stored.IsNull ? Commands.AddReplica.OriginalOrderOf(stored) : null,
            IsSeeded = ReplicaRemover.IsOwnNull(stored),
        };

    private async ValueTask<bool> IsCurrentAsync(
        BucketRecord bucket,
        ObjectRecord stored,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindObjectAsync(bucket.BucketId, stored.Key, cancellationToken) is { } current
            ? current.Order == stored.Order
            : stored.IsDeleteMarker;
}
