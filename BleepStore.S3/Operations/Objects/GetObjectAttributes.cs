using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Objects;

/// <summary>GetObjectAttributes: https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectAttributes.html</summary>
internal sealed class GetObjectAttributes(PartReader parts, EncryptionRules encryptions) : IS3Operation
{
    private const string AttributesHeader = "x-amz-object-attributes";
    private const string MaxPartsHeader = "x-amz-max-parts";
    private const string MarkerHeader = "x-amz-part-number-marker";

    private static readonly ImmutableArray<string> Attributes =
    [
        "ETag",
        "Checksum",
        "ObjectParts",
        "StorageClass",
        "ObjectSize",
    ];

    public static S3OperationDefinition Definition { get; } =
        new("GetObjectAttributes", "GET", S3Resource.Object)
        {
            Summary = "Returns the requested attributes of an object and its parts.",
            Query = ["attributes"],
            OptionalQuery = ["versionId"],
            OptionalHeaders =
            [
                AttributesHeader,
                MaxPartsHeader,
                MarkerHeader,
                .. EncryptionHeaders.CustomerKeyHeaders,
                "x-amz-expected-bucket-owner",
            ],
            ResponseBody = S3Body.Xml("GetObjectAttributesResponse"),
            Errors =
            [
                S3Errors.InvalidArgument,
                S3Errors.InvalidRequest,
                S3Errors.MethodNotAllowed,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchKey,
                S3Errors.NoSuchVersion,
            ],
            Requirements = request =>
                [
                    AccessRequirement.OnObjectVersion(
                        "s3:GetObject",
                        "s3:GetObjectVersion",
                        AclPermission.Read,
                        request
                    ),
                    AccessRequirement.OnObjectVersion(
                        "s3:GetObjectAttributes",
                        "s3:GetObjectVersionAttributes",
                        AclPermission.Read,
                        request
                    ),
                ],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var requested = ReadAttributes(request);
        // AWS ignores a malformed limit.
        var maxLimit = request.Incoming.Dialect.MaxMultipartPage;
        var limit = S3Number.TryParse(request.Header(MaxPartsHeader), out int requestedLimit)
            ? Math.Min(requestedLimit, maxLimit)
            : maxLimit;
        var marker = ReadNumber(request, MarkerHeader, absent: 0);
        if (request.Object is not { } record)
        {
            return ObjectVersions.Missing(request);
        }

        var key = (await encryptions.ForReadAsync(request, record, cancellationToken))?.Key;
        record = record.Unseal(key);

        var page =
            requested.Contains("ObjectParts") && record.UploadId is not null
                ? await ListPartsAsync(record.UploadId, marker, limit + 1, cancellationToken)
                : [];
        return S3Response
            .FromXml(writer =>
            {
                writer.StartS3("GetObjectAttributesResponse");
                if (requested.Contains("ETag"))
                {
                    // Unlike other responses, this one does not quote the ETag.
                    writer.Element("ETag", record.ETag);
                }

                if (requested.Contains("Checksum") && record.Checksum is { } checksum)
                {
                    writer.Start("Checksum");
                    // Omit the part count suffix that other responses append to composite checksums.
                    writer.Element("Checksum" + Name(checksum), Convert.ToBase64String(checksum.Value.Span));
                    writer.Element("ChecksumType", ((ChecksumType)checksum.Type).Name());
                    writer.End();
                }

                if (requested.Contains("ObjectParts") && record.PartCount > 0)
                {
                    WriteParts(writer, record, marker, limit, [.. page.Select(part => part.Unseal(key))]);
                }

                if (requested.Contains("StorageClass"))
                {
                    writer.Element("StorageClass", record.StorageClass);
                }

                if (requested.Contains("ObjectSize"))
                {
                    writer.Element("ObjectSize", record.Size);
                }

                writer.End();
            })
            .With("Last-Modified", HttpDate.Format(record.LastModified))
            .WithVersion(request.Bucket, record);
    }

    // Parts are numbered by position, as GetObject reads them.
    private async ValueTask<ImmutableArray<PartRecord>> ListPartsAsync(
        string uploadId,
        int marker,
        int limit,
        CancellationToken cancellationToken
    )
    {
        if (
            marker >= S3Limits.MaxPartNumber
            || await parts.LocateAsync(uploadId, marker + 1, cancellationToken) is not { } first
        )
        {
            return [];
        }

        var page = await parts.ListAsync(uploadId, after: first.Number - 1, limit, cancellationToken);
        return [.. page.Select((part, index) => part with { PartNumber = marker + 1 + index })];
    }

    private static void WriteParts(
        S3XmlWriter writer,
        ObjectRecord record,
        int marker,
        int limit,
        ImmutableArray<PartRecord> page
    )
    {
        var isTruncated = page.Length > limit;
        var shown = isTruncated ? page[..limit] : page;
        writer.Start("ObjectParts");
        writer.Element("PartsCount", record.PartCount);
        writer.Element("PartNumberMarker", marker);
        writer.Element(
            "NextPartNumberMarker",
            !shown.IsEmpty ? shown[^1].PartNumber
                : isTruncated ? marker
                : 0
        );
        writer.Element("MaxParts", limit);
        writer.Element("IsTruncated", isTruncated);
        foreach (var part in shown)
        {
            writer.Start("Part");
            writer.Element("PartNumber", part.PartNumber);
            writer.Element("Size", part.Size);
            // Write a part's checksum only if it uses the same algorithm as the object's checksum. The two can differ if
            // CreateMultipartUpload specified no algorithm.
            if (part.Checksum is { } checksum && checksum.Algorithm == record.Checksum?.Algorithm)
            {
                writer.Element("Checksum" + Name(checksum), Convert.ToBase64String(checksum.Value.Span));
            }

            writer.End();
        }

        writer.End();
    }

    private static string Name(ChecksumRecord checksum) => ((ChecksumAlgorithm)checksum.Algorithm).Info().Name;

    private static HashSet<string> ReadAttributes(S3Request request)
    {
        var names = (request.Header(AttributesHeader) ?? "").Split(
            ',',
            StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
        );
        if (names.Length == 0)
        {
            throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage(
                    "The x-amz-object-attributes header specifying the attributes to be retrieved is either missing or empty"
                )
            );
        }

        foreach (var name in names)
        {
            if (!Attributes.Contains(name))
            {
                throw new S3Exception(S3Errors.Argument(AttributesHeader, name, "Invalid attribute name specified."));
            }
        }

        return names.ToHashSet(StringComparer.Ordinal);
    }

    private static int ReadNumber(S3Request request, string header, int absent) =>
        request.Header(header) is not { } text ? absent
        : S3Number.TryParse(text, out int number) ? number
        : throw new S3Exception(
            S3Errors.Argument(
                header,
                text,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Argument {header[6..]} must be an integer between 0 and 2147483647"
                )
            )
        );
}
