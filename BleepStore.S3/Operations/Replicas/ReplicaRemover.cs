using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Applies the permanent deletions that BleepStore or MinIO replicates. The caller has authorized the key. Repeating one changes nothing.</summary>
internal sealed class ReplicaRemover(
    IMetadataStore metadata,
    ReplicaReceiver receiver,
    Authorizer authorizer,
    IDeletionObserver? deletions = null
)
{
    /// <summary>Returns whether a null version was written here. It is the source's only if a delivery recognized it.</summary>
    public static bool IsOwnNull(ObjectRecord stored) =>
        stored is { IsNull: true, ImportMark: null, Replication: not { IsReplica: true } };

    /// <summary>Permanently deletes a version, if it exists. Returns false if Object Lock protects it.</summary>
    /// <exception cref="S3Exception">AccessDenied: the caller may not delete this version.</exception>
    public async Task<bool> TryRemoveAsync(
        S3Request request,
        string key,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        ReplicaReceiver.RequireVersioning(bucket);
        if (await FindAsync(bucket, key, message, cancellationToken) is not { } stored)
        {
            return true;
        }

        // The request was authorized without a version ID, and a null version may be stored under another ID than it names.
        var delete = new AccessRequirement("s3:DeleteObjectVersion", S3Resource.Bucket, Bucket: bucket.Name, Key: key)
        {
            VersionId = stored.VersionId,
        };
        if (await authorizer.RequireAsync(request, delete, bucket, cancellationToken) is { } denial)
        {
            throw new S3Exception(denial);
        }

        var command = new Commands.ChangeImportedVersion
        {
            Time = await receiver.GetEarliestTimeAsync(cancellationToken),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Expected = stored,
            Changed = null,
            Origin = ReplicaOrigin.Abbreviate(message.Origin),
            StaysDeleted = message.StaysDeleted,
            Event = request.Event,
        };
        var outcome = await deletions.ObserveAsync(
            ReplicaReceiver.SourceOf(request),
            new Commands.ObjectToDelete(key, VersionId: stored.VersionId),
            stored.IsDeleteMarker,
            () => metadata.ExecuteAsync(command, cancellationToken)
        );
        if (outcome.Status == Commands.WriteStatus.ObjectLocked)
        {
            return false;
        }

        ReplicaReceiver.Require(outcome.Status, bucket);
        return true;
    }

    /// <inheritdoc cref="ReplicaReply.ServesOther"/>
    public async Task<bool> ServesOtherAsync(
        BucketRecord bucket,
        string key,
        ReplicaMessage message,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken) is { } current
        && !Commands.PromoteReplica.IsFrom(ReplicaOrigin.Abbreviate(message.Origin), current);

    // A rank above a version's order was inherited from its predecessor, so it does not identify the version.
    private static bool IsReceiptFor(ReplicaMessage message, ObjectRecord stored) =>
        message.IsReceipt
        && message.Order == Commands.AddReplica.OriginalOrderOf(stored)
        && message.Order <= stored.Order;

    // The ID "null" is not unique, so such a version is told from others by its order, and may be stored under another ID.
    private async Task<ObjectRecord?> FindAsync(
        BucketRecord bucket,
        string key,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        var isKnownNull = message is { VersionId: ObjectRecord.NullVersion, Order: not 0 };
        ObjectRecord? stored = null;
        if (isKnownNull)
        {
            var renamed = VersionIds.Of(message.Order, salt: 0);
            stored = await metadata.FindVersionAsync(bucket.BucketId, key, renamed, cancellationToken);
        }

        stored ??= await metadata.FindVersionAsync(bucket.BucketId, key, message.VersionId ?? "", cancellationToken);
        if (stored is null || (IsOwnNull(stored) && !IsReceiptFor(message, stored)))
        {
            return null;
        }

        var hasOtherOrder = stored.ImportMark is null && Commands.AddReplica.OriginalOrderOf(stored) != message.Order;
        return isKnownNull && hasOtherOrder ? null : stored;
    }
}
