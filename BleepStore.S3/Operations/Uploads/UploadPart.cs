using BleepStore.Metadata;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>UploadPart: https://docs.aws.amazon.com/AmazonS3/latest/API/API_UploadPart.html</summary>
internal sealed class UploadPart(
    IMetadataStore metadata,
    ContentWriter blobs,
    QuotaGuard quotas,
    EncryptionRules encryptions,
    UploadLimits limits,
    TimeProvider time
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("UploadPart", "PUT", S3Resource.Object)
        {
            Summary = "Uploads a part, replacing any existing part with the same number.",
            IsMultipart = true,
            Query = ["partNumber", "uploadId"],
            OptionalHeaders =
            [
                .. ObjectHeaders.Integrity,
                .. EncryptionHeaders.CustomerKeyHeaders,
                "x-amz-expected-bucket-owner",
            ],
            RequestBody = S3Body.Bytes,
            Event = EventTypes.PartUploaded,
            Errors =
            [
                S3Errors.BadDigest,
                S3Errors.EntityTooLarge,
                S3Errors.IncompleteBody,
                S3Errors.InvalidArgument,
                S3Errors.InvalidDigest,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchUpload,
                S3Errors.QuotaExceeded,
            ],
            Requirements = request => [AccessRequirement.OnUpload(request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var number = PartParameters.ReadNumber(request);
        if (await PartParameters.FindUploadAsync(metadata, request, cancellationToken) is not { } upload)
        {
            return PartParameters.NoSuchUpload(request);
        }

        var encryption = await encryptions.ForPartAsync(request, upload, cancellationToken);
        using var body = request.OpenBody(
            StoredBody.RequirementsOfPart(upload, limits.MaxObjectBytes) with
            {
                RequiresAlgorithm = upload.ChecksumType == (int)ChecksumType.Composite,
            }
        );
        if (
            await quotas.CheckPartAsync(request, upload.UploadId, number, body.LengthBytes, cancellationToken) is
            { } exceeded
        )
        {
            return exceeded;
        }

        var stored = await blobs.StoreAsync(
            request.Bucket.Name,
            request.Key,
            upload.StorageClass,
            body,
            isPart: true,
            encryption?.Key,
            cancellationToken
        );
        var part = stored.ToPart(upload, number, encryption?.Record);
        part = await encryptions.SealAsync(part, encryption?.Key, cancellationToken);
        var command = PartParameters.Put(request, part, stored.Content.InlineBody, time);
        var outcome = await blobs.CommitAsync(metadata, command, stored.Content, cancellationToken);
        return OutcomeErrors.Map(outcome, request) is { } error
            ? error
            : S3Response
                .Ok()
                .With("ETag", S3Xml.Quote(part.ETag))
                .With(body.Checksum.Algorithm.Info().HeaderName, Convert.ToBase64String(body.Checksum.Value))
                .WithEncryption(encryption);
    }
}
