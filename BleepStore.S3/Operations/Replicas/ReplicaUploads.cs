using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Stages the parts of a multipart replica in an ordinary upload. A rejection is thrown as an <see cref="S3Exception"/>.</summary>
internal sealed class ReplicaUploads(
    IMetadataStore metadata,
    ReplicaReceiver receiver,
    ReplicaRules rules,
    ReplicaAuthorizer authorizer,
    ContentWriter blobs,
    ObjectKeys keys,
    QuotaGuard quotas,
    UploadLimits limits,
    TimeProvider time
)
{
    /// <summary>Returns the version that an upload was started for, without its size, ETag and time.</summary>
    public static ObjectRecord VersionOf(UploadRecord upload) =>
        new()
        {
            Key = upload.Key,
            VersionId = upload.Tags[^1].Value,
            Headers = upload.Headers,
            UserMetadata = upload.UserMetadata,
            Tags = upload.Tags.RemoveAt(upload.Tags.Length - 1),
            Acl = ImportedAcl.Private,
            StorageClass = upload.StorageClass,
            WebsiteRedirect = upload.WebsiteRedirect,
            Lock = upload.Lock,
            Encryption = upload.Encryption,
        };

    /// <summary>Resumes the caller's upload of a version, or starts one. A new upload replaces those that have the same version ID.</summary>
    public async Task<ReplicaReply> StartAsync(
        S3Request request,
        ObjectRecord sent,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        var (version, _) = await receiver.PrepareAsync(request, sent, cancellationToken);
        var mark = UploadMark.Replica(version.VersionId) with { IdSuffix = Identify(request, version, sent.Order) };
        var open = await metadata.ListUploadsAsync(
            bucket.BucketId,
            new UploadListQuery(version.Key, "", null, null, S3Limits.MaxListKeys),
            cancellationToken
        );
        if (
            open.Uploads.FirstOrDefault(each =>
                each.Key == version.Key
                && mark.IsOn(each)
                && each.UploadId.EndsWith(mark.IdSuffix, StringComparison.Ordinal)
            ) is
            { } earlier
        )
        {
            var hasMd5 = earlier.Encryption?.Mode != EncryptionMode.SseKms;
            var parts = (await StagedUpload.ListPartsAsync(metadata, earlier.UploadId, cancellationToken)).Select(
                part => new ReplicaPart(part.PartNumber, part.Size, hasMd5 ? part.ETag : null)
            );
            return new ReplicaReply { UploadId = earlier.UploadId, Parts = [.. parts] };
        }

        var checksum = IsIndivisible(version.Checksum) ? null : version.Checksum;
        var staged = await StagedUpload.PrepareAsync(metadata, time, bucket, version.Key, mark, cancellationToken);
        ReplicaReceiver.Require(
            (await quotas.GetRemainingAsync(bucket, cancellationToken)).Decide(1, version.Size),
            bucket
        );
        var started = staged.Describe(request.CallerId, version) with
        {
            Headers = version.Headers,
            UserMetadata = version.UserMetadata,
            Tags = version.Tags,
            StorageClass = version.StorageClass,
            WebsiteRedirect = version.WebsiteRedirect,
            Lock = version.Lock,
            ChecksumAlgorithm = checksum?.Algorithm ?? 0,
            ChecksumType = checksum?.Type ?? 0,
            Encryption = (await rules.CreateKeyAsync(request, version, cancellationToken))?.Record,
        };
        ReplicaReceiver.Require((await staged.StartAsync(started, cancellationToken)).Status, bucket);
        return new ReplicaReply { UploadId = started.UploadId, Parts = [] };
    }

    /// <summary>Adds the request's body as a part, and returns the part's ETag.</summary>
    public async Task<string> AddPartAsync(
        S3Request request,
        string key,
        string uploadId,
        int number,
        ExpectedData expected,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        var upload = number is >= 1 and <= S3Limits.MaxPartNumber
            ? await GetAsync(bucket, key, uploadId, cancellationToken)
            : throw ImportProtocol.Invalid("The part number is invalid.");
        await authorizer.RequirePartAsync(request, VersionOf(upload), cancellationToken);
        var dataKey = upload.Encryption is null
            ? null
            : await keys.TryUnwrapAsync(upload.Encryption, customerKey: null, cancellationToken);
        using var body = request.OpenBody(StoredBody.RequirementsOfPart(upload, limits.MaxObjectBytes));
        var stored = await blobs.StoreAsync(
            bucket.Name,
            key,
            upload.StorageClass,
            body,
            isPart: true,
            dataKey,
            cancellationToken
        );
        if (!expected.Matches(body))
        {
            await blobs.DiscardAsync(stored.Content);
            throw ReplicaReceiver.Mismatch();
        }

        var part = stored.ToPart(upload, number, upload.Encryption);
        var staged = new StagedUpload(metadata, time, bucket, key, uploadId);
        var outcome = await staged.AddPartAsync(blobs, part, stored.Content, cancellationToken);
        ReplicaReceiver.Require(outcome.Status, bucket);
        return part.ETag;
    }

    /// <summary>Adds a version that consists of all parts of an upload.</summary>
    public async Task<ReplicaReply> CompleteAsync(
        S3Request request,
        ObjectRecord sent,
        string uploadId,
        int partCount,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        var (version, note) = await receiver.PrepareAsync(request, sent, cancellationToken);
        if (await receiver.FindCopyAsync(bucket, version, cancellationToken) is not null)
        {
            await AbortAsync(bucket, version.Key, uploadId, cancellationToken);
            return new ReplicaReply { WasPresent = true };
        }

        var upload = await GetAsync(bucket, version.Key, uploadId, cancellationToken);
        var parts = await StagedUpload.ListPartsAsync(metadata, uploadId, cancellationToken);
        var checksum = IsIndivisible(version.Checksum) ? version.Checksum : PartList.ComputeChecksum(upload, parts);
        if (
            parts.IsEmpty
            || parts.Length != partCount
            || parts.Sum(part => part.Size) != version.Size
            || version.Checksum?.Equals(checksum) == false
        )
        {
            throw ReplicaReceiver.Mismatch();
        }

        var stored = version with
        {
            UploadId = uploadId,
            PartCount = parts.Length,
            Checksum = checksum,
            StorageClass = upload.StorageClass,
            Encryption = upload.Encryption,
            HasForeignETag = version.ETag != PartList.ComputeETag(parts),
        };

        // The upload decides the encryption and the storage class, whatever this request says.
        await authorizer.RequireAddableAsync(request, stored, cancellationToken);
        return await receiver.CommitAsync(request, stored, WrittenContent.Empty, parts, cancellationToken) with
        {
            Note = note,
        };
    }

    /// <summary>Aborts an upload that replication started. Does nothing for any other upload ID.</summary>
    public async Task AbortAsync(BucketRecord bucket, string key, string uploadId, CancellationToken cancellationToken)
    {
        if (await FindAsync(bucket, key, uploadId, cancellationToken) is not null)
        {
            await new StagedUpload(metadata, time, bucket, key, uploadId).AbortAsync(cancellationToken);
        }
    }

    /// <summary>Returns an upload that replication started.</summary>
    public async ValueTask<UploadRecord> GetAsync(
        BucketRecord bucket,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    ) =>
        await FindAsync(bucket, key, uploadId, cancellationToken)
        ?? throw new S3Exception(S3Errors.NoSuchUpload.With("UploadId", uploadId));

    // A hash of a whole object cannot be computed from those of its parts. Each part has been checked against its own digest instead.
    private static bool IsIndivisible(ChecksumRecord? checksum) =>
        checksum is { Type: (int)ChecksumType.FullObject }
        && !((ChecksumAlgorithm)checksum.Algorithm).Info().CanBeFullObject;

    // The version ID is not enough: successive null versions share it, and the encryption of the parts is fixed when the upload starts.
    private static string Identify(S3Request request, ObjectRecord version, long sentOrder) =>
        ReplicationQueue.Hash(
            FormattableString.Invariant(
                $"{request.CallerId} {sentOrder} {version.Size} {version.ETag} {version.Encryption?.Mode} {version.Encryption?.KeyId}"
            )
        )[..16];

    private async ValueTask<UploadRecord?> FindAsync(
        BucketRecord bucket,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindUploadAsync(bucket.BucketId, key, uploadId, cancellationToken)
            is { Tags: [.., { Key: UploadMark.ReplicaTag }] } upload
            ? upload
            : null;
}
