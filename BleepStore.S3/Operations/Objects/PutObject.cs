using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Objects;

/// <summary>PutObject: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html</summary>
internal sealed class PutObject(
    IMetadataStore metadata,
    ContentWriter blobs,
    WriteQueue writes,
    QuotaGuard quotas,
    EncryptionRules encryptions,
    AclReader acls,
    StorageClassRules classes,
    UploadLimits limits,
    TimeProvider time
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("PutObject", "PUT", S3Resource.Object)
        {
            Summary = "Uploads an object atomically.",
            OptionalHeaders =
            [
                .. ObjectHeaders.Stored,
                .. ObjectHeaders.Integrity,
                .. EncryptionHeaders.WriteHeaders,
                "If-Match",
                "If-None-Match",
            ],
            RequestBody = S3Body.Bytes,
            Event = EventTypes.ObjectCreated,
            Notification = "s3:ObjectCreated:Put",
            Errors =
            [
                S3Errors.AccessControlListNotSupported,
                S3Errors.BadDigest,
                S3Errors.EntityTooLarge,
                S3Errors.IncompleteBody,
                S3Errors.InsufficientStorage,
                S3Errors.InvalidDigest,
                S3Errors.InvalidEncryptionAlgorithmError,
                S3Errors.InvalidRedirectLocation,
                S3Errors.InvalidStorageClass,
                S3Errors.InvalidTag,
                S3Errors.KMSNotFoundException,
                S3Errors.MetadataTooLarge,
                S3Errors.MissingContentLength,
                S3Errors.NoSuchBucket,
                S3Errors.PreconditionFailed,
                S3Errors.QuotaExceeded,
                S3Errors.XAmzContentSHA256Mismatch,
            ],
            Requirements = request =>
                LockHeaders.GetRequirements(
                    request,
                    AccessRequirement.OnKey("s3:PutObject", AclPermission.Write, request)
                ),
            HeaderActions = HeaderAction.ForNewObject,
        };

    public ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken) =>
        StoreAsync(request, new BodyRequirements(limits.MaxObjectBytes), cancellationToken);

    /// <summary>Stores the body under the requested key and returns a response describing the new object.</summary>
    public async ValueTask<S3Response> StoreAsync(
        S3Request request,
        BodyRequirements requirements,
        CancellationToken cancellationToken
    )
    {
        var condition = WriteConditions.Read(request);
        var draft = new ObjectRecord
        {
            Key = request.Key,
            Headers = ObjectHeaders.ReadContent(request),
            UserMetadata = ObjectHeaders.ReadUserMetadata(request),
            Tags = Tags.FromHeader(request.Header("x-amz-tagging")),
            StorageClass = ObjectHeaders.ReadStorageClass(request, classes),
            WebsiteRedirect = WebsiteRedirectLocation.Read(request),
            Lock = LockHeaders.Read(request, time.GetUtcNow()),
            Acl = await acls.ForNewObjectAsync(request, cancellationToken),
        };
        var encryption = await encryptions.ForWriteAsync(request, cancellationToken);
        var remaining = await quotas.GetRemainingForObjectAsync(request, cancellationToken);
        using var body = request.OpenBody(
            LimitUnknownLength(requirements, remaining, request) with
            {
                RequiresChecksum = LockHeaders.ArePresent(request),
            }
        );
        if (condition != Commands.WriteCondition.None)
        {
            // The write queue can acknowledge a write before committing it. Wait until the queued writes are committed, because they may
            // change the result of this request's If-Match or If-None-Match condition.
            await writes.WaitForPendingAsync(cancellationToken);
        }

        if (
            await RetryIdentities.CheckWriteAsync(
                metadata,
                request,
                condition,
                remaining.Decide(1, body.DeclaredLength ?? 0),
                time,
                cancellationToken
            ) is
            { } rejection
        )
        {
            return rejection;
        }

        var stored = await blobs.StoreAsync(
            request.Bucket.Name,
            request.Key,
            draft.StorageClass,
            body,
            isPart: false,
            encryption?.Key,
            cancellationToken
        );
        var content = stored.Content;
        var checksum = stored.Checksum;
        var record = draft with
        {
            Size = stored.Size,
            ETag = stored.ETag,
            Checksum = checksum,
            Segments = content.Segments,
            Encryption = encryption?.Record,
        };
        var (outcome, taskId) = await writes.CommitAsync(
            new Commands.PutObject
            {
                Event = request.Event,
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                Object = await encryptions.SealAsync(record, encryption?.Key, cancellationToken),
                InlineBody = content.InlineBody,
                VersionSalt = ObjectVersions.NewSalt(request.Bucket),
                Condition = condition,
                Retry = RetryIdentities.FromRequest(request, condition)?.WithPayload(body.Md5),
            },
            content,
            canDefer: request.Definition == Definition,
            cancellationToken
        );
        if (taskId is not null)
        {
            return S3Response.Accepted().With("ETag", S3Xml.Quote(record.ETag)).With(WriteQueue.Header, taskId);
        }

        return OutcomeErrors.Map(outcome, request) is { } error
            ? WriteConditions.WithCondition(error, condition)
            : S3Response
                .Ok()
                .With("ETag", S3Xml.Quote(record.ETag))
                .WithWritten(outcome)
                .WithChecksum(checksum, partCount: 0)
                .WithNewEncryption(encryption)
                .WithExpiration(request.Bucket, record, outcome.LastModified);
    }

    // A form upload (PostObject) does not declare the file's size, so the bucket's quota cannot be checked in advance. Limit the body to
    // the remaining quota instead.
    private static BodyRequirements LimitUnknownLength(
        BodyRequirements requirements,
        Commands.RemainingQuota remaining,
        S3Request request
    ) =>
        requirements.LengthOptional && remaining.Bytes < requirements.MaxLengthBytes
            ? requirements with
            {
                MaxLengthBytes = remaining.Bytes,
                TooLarge = S3Errors.QuotaExceeded.With("BucketName", request.Bucket.Name),
            }
            : requirements;
}
