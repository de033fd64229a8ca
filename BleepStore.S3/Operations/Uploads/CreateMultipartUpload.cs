using System.Globalization;
using System.Security.Cryptography;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>CreateMultipartUpload: https://docs.aws.amazon.com/AmazonS3/latest/API/API_CreateMultipartUpload.html</summary>
internal sealed class CreateMultipartUpload(
    IMetadataStore metadata,
    QuotaGuard quotas,
    EncryptionRules encryptions,
    AclReader acls,
    StorageClassRules classes,
    TimeProvider time
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("CreateMultipartUpload", "POST", S3Resource.Object)
        {
            Summary = "Starts a multipart upload. Parts can be uploaded in any order and replaced.",
            IsMultipart = true,
            Query = ["uploads"],
            OptionalHeaders =
            [
                .. ObjectHeaders.Stored,
                .. EncryptionHeaders.WriteHeaders,
                "x-amz-checksum-algorithm",
                "x-amz-checksum-type",
                "If-Match",
                "If-None-Match",
            ],
            ResponseBody = S3Body.Xml("InitiateMultipartUploadResult"),
            Event = EventTypes.MultipartCreated,
            Errors =
            [
                S3Errors.InvalidEncryptionAlgorithmError,
                S3Errors.InvalidRequest,
                S3Errors.InvalidStorageClass,
                S3Errors.KMSNotFoundException,
                S3Errors.MetadataTooLarge,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchKey,
                S3Errors.PreconditionFailed,
                S3Errors.QuotaExceeded,
            ],
            NeedsCredentialsTo = "initiate multipart uploads",
            Requirements = request =>
                LockHeaders.GetRequirements(
                    request,
                    AccessRequirement.OnKey("s3:PutObject", AclPermission.Write, request)
                ),
            HeaderActions = HeaderAction.ForNewObject,
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var condition = WriteConditions.Read(request);
        var algorithm = request.Header("x-amz-checksum-algorithm") is { } name
            ? ChecksumAlgorithms.ParseName(name)
            : (ChecksumAlgorithm?)null;
        var typeHeader = request.Header("x-amz-checksum-type");
        if (algorithm is null && typeHeader is not null)
        {
            ChecksumAlgorithms.ParseType(typeHeader);
            return S3Errors.InvalidRequest.WithMessage(
                "The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header."
            );
        }

        var type = algorithm is { } named
            ? ChecksumAlgorithms.ResolveMultipartType(named, typeHeader)
            : (ChecksumType?)null;
        var encryption = await encryptions.ForWriteAsync(request, cancellationToken);
        var quota = (await quotas.GetRemainingAsync(request.Bucket, cancellationToken)).Decide(1, bytes: 0);
        if (
            await RetryIdentities.CheckWriteAsync(metadata, request, condition, quota, time, cancellationToken) is
            { } rejection
        )
        {
            return rejection;
        }

        var now = time.GetUtcNow();
        var upload = new UploadRecord
        {
            UploadId = NewUploadId(now),
            BucketId = request.Bucket.BucketId,
            Key = request.Key,
            InitiatorId = request.CallerId,
            Headers = ObjectHeaders.ReadContent(request),
            UserMetadata = ObjectHeaders.ReadUserMetadata(request),
            Tags = Tags.FromHeader(request.Header("x-amz-tagging")),
            StorageClass = ObjectHeaders.ReadStorageClass(request, classes),
            WebsiteRedirect = WebsiteRedirectLocation.Read(request),
            Lock = LockHeaders.Read(request, now),
            Acl = await acls.ForNewObjectAsync(request, cancellationToken),
            ChecksumAlgorithm = algorithm is { } a ? (int)a : 0,
            ChecksumType = type is { } t ? (int)t : 0,
            Encryption = encryption?.Record,

            // AWS takes conditions only at completion, but MinIO's clients send them only here.
            IfMatch = condition.IfMatch,
            IfNoneMatch = condition.IfNoneMatch,
        };
        var outcome = await metadata.ExecuteAsync(
            new Commands.CreateUpload
            {
                Time = now,
                Bucket = request.Bucket.Name,
                Upload = upload,
                Event = request.Event,
            },
            cancellationToken
        );
        if (OutcomeErrors.Map(outcome, request) is { } error)
        {
            return error;
        }

        return S3Response
            .FromXml(writer =>
            {
                writer.StartS3("InitiateMultipartUploadResult");
                writer.Element("Bucket", request.Bucket.Name);
                writer.Element("Key", request.Key);
                writer.Element("UploadId", upload.UploadId);
                writer.End();
            })
            .With("x-amz-checksum-algorithm", algorithm?.Info().Name)
            .With("x-amz-checksum-type", type?.Name())
            .WithNewEncryption(encryption)
            .WithAbort(request.Bucket, request.Key, now);
    }

    /// <summary>Checks whether an upload ID is well-formed.</summary>
    public static bool IsValidUploadId(string uploadId) =>
        uploadId.Length == 48 && uploadId.All(char.IsAsciiHexDigitLower);

    /// <summary>Generates an ID that sorts by initiation time and has an unguessable suffix.</summary>
    public static string NewUploadId(DateTimeOffset now)
    {
        Span<byte> random = stackalloc byte[16];
        RandomNumberGenerator.Fill(random);
        return string.Create(CultureInfo.InvariantCulture, $"{now.UtcTicks:x16}{Convert.ToHexStringLower(random)}");
    }
}
