using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Decides how a replica's owner, ACL, lock and encryption follow from those of its source and from the destination bucket.</summary>
internal sealed class ReplicaRules(
    IMetadataStore metadata,
    AclAdapter acls,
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
        return (version, losses.LastOrDefault());
    }

    /// <summary>Makes the bucket accept the version IDs of another server, if a version has one. Call it after the version is authorized.</summary>
    public async ValueTask AdmitIdAsync(BucketRecord bucket, ObjectRecord version, CancellationToken cancellationToken)
    {
        if (!ObjectVersions.IsWellFormed(bucket, version.VersionId))
        {
            await AllowForeignIdsAsync(bucket, cancellationToken);
        }
    }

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
