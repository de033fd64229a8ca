using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>ListParts: https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListParts.html</summary>
internal sealed class ListParts(
    IMetadataStore metadata,
    Authorizer authorizer,
    EncryptionRules encryptions,
    ListingLimiter limiter
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("ListParts", "GET", S3Resource.Object)
        {
            Summary = "Lists the parts of an in-progress multipart upload.",
            IsMultipart = true,
            Query = ["uploadId"],
            OptionalQuery = ["max-parts", "part-number-marker", "encoding-type"],
            OptionalHeaders =
            [
                "x-amz-expected-bucket-owner",
                EncryptionHeaders.CustomerAlgorithm,
                EncryptionHeaders.CustomerKeyValue,
                EncryptionHeaders.CustomerKeyMd5,
            ],
            ResponseBody = S3Body.Xml("ListPartsResult"),
            Errors = [S3Errors.InvalidArgument, S3Errors.NoSuchBucket, S3Errors.NoSuchUpload],
            Requirements = request =>
                [AccessRequirement.OnKey("s3:ListMultipartUploadParts", AclPermission.Write, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var dialect = request.Incoming.Dialect;
        var limit = ObjectListing.ReadLimit(request.Query, "max-parts", dialect.MaxMultipartPage);
        var marker = ObjectListing.ReadNumber(request.Query, "part-number-marker") ?? 0;
        if (marker < 0)
        {
            return S3Errors.Argument(
                "part-number-marker",
                marker.ToString(CultureInfo.InvariantCulture),
                "Argument part-number-marker must be an integer between 0 and 2147483647"
            );
        }

        if (await PartParameters.FindUploadAsync(metadata, authorizer, request, cancellationToken) is not { } upload)
        {
            return PartParameters.NoSuchUpload(request);
        }

        var (showsChecksums, dataKey) = await encryptions.MayShowChecksumsAsync(request, upload, cancellationToken);
        var listing = ObjectListing.Read(request.Query, "max-parts", dialect.MaxMultipartPage);
        using var lease = await limiter.AcquireAsync(request.Tenant, cancellationToken);
        var parts = await metadata.ListPartsAsync(upload.UploadId, marker, limit + 1, cancellationToken);
        var isTruncated = limit > 0 && parts.Length > limit;
        var page = parts.Length > limit ? parts[..limit] : parts;
        var owners = await ListedOwners.ReadAsync(
            metadata,
            request,
            [upload.InitiatorId, upload.Acl.OwnerId],
            cancellationToken
        );
        return S3Response
            .FromXml(writer =>
            {
                writer.StartS3("ListPartsResult");
                writer.Element("Bucket", request.Bucket.Name);
                writer.Element("Key", listing.Encode(request.Key));
                writer.Element("UploadId", upload.UploadId);
                owners.WriteInitiator(writer, upload.InitiatorId);
                owners.WriteOwner(writer, upload.Acl.OwnerId);
                writer.Element("StorageClass", upload.StorageClass);
                if (upload.ChecksumAlgorithm != 0)
                {
                    writer.Element("ChecksumAlgorithm", ((ChecksumAlgorithm)upload.ChecksumAlgorithm).Info().Name);
                    writer.Element("ChecksumType", ((ChecksumType)upload.ChecksumType).Name());
                }

                writer.Element("PartNumberMarker", marker);
                writer.Element(
                    "NextPartNumberMarker",
                    page.IsEmpty || (dialect.IsMinio && !isTruncated) ? 0 : page[^1].PartNumber
                );
                writer.Element("MaxParts", limit);
                writer.Element("IsTruncated", isTruncated);
                foreach (var part in page)
                {
                    writer.Start("Part");
                    writer.Element("PartNumber", part.PartNumber);
                    writer.Element("LastModified", part.LastModified);
                    writer.ETag(part.ETag);
                    writer.Element("Size", part.Size);
                    if (
                        showsChecksums
                        && upload.ChecksumAlgorithm != 0
                        && part.Unseal(dataKey).Checksum is { } checksum
                    )
                    {
                        writer.Element(
                            "Checksum" + ((ChecksumAlgorithm)checksum.Algorithm).Info().Name,
                            Convert.ToBase64String(checksum.Value.Span)
                        );
                    }

                    writer.End();
                }

                writer.End();
            })
            .WithAbort(request.Bucket, request.Key, upload.InitiatedAt);
    }
}
