using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>UploadPartCopy: https://docs.aws.amazon.com/AmazonS3/latest/API/API_UploadPartCopy.html</summary>
internal sealed class UploadPartCopy(
    IMetadataStore metadata,
    ObjectCopier copier,
    ArchiveGate archive,
    ContentWriter blobs,
    QuotaGuard quotas,
    EncryptionRules encryptions,
    InheritedEncryption inherited,
    DeferredResponses deferred,
    TimeProvider time
) : IS3Operation
{
    private const string RangeHeader = "x-amz-copy-source-range";

    public static S3OperationDefinition Definition { get; } =
        new("UploadPartCopy", "PUT", S3Resource.Object)
        {
            Summary = "Creates a part by copying an object or a byte range.",
            IsMultipart = true,
            Query = ["partNumber", "uploadId"],
            Header = CopySource.Header,
            OptionalHeaders =
            [
                RangeHeader,
                "x-amz-copy-source-if-match",
                "x-amz-copy-source-if-none-match",
                "x-amz-copy-source-if-modified-since",
                "x-amz-copy-source-if-unmodified-since",
                "x-amz-expected-bucket-owner",
                "x-amz-source-expected-bucket-owner",
                .. EncryptionHeaders.CustomerKeyHeaders,
                .. EncryptionHeaders.SourceHeaders,
            ],
            ResponseBody = S3Body.Xml("CopyPartResult"),
            Event = EventTypes.PartUploaded,
            Errors =
            [
                S3Errors.AccessDenied,
                S3Errors.InvalidArgument,
                S3Errors.InvalidRequest,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchKey,
                S3Errors.NoSuchUpload,
                S3Errors.NoSuchVersion,
                S3Errors.PreconditionFailed,
                S3Errors.QuotaExceeded,
                S3Errors.InvalidObjectState,
            ],
            Validate = CopySource.RejectBody,
            NeedsCredentialsTo = "copy objects",
            Requirements = request => [CopySource.GetRequirement(request), AccessRequirement.OnUpload(request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var number = PartParameters.ReadNumber(request);
        if (CopySourceRules.Validate(request, CopySource.Parse(request.Incoming), time) is { } rejection)
        {
            return rejection;
        }

        var source = request.SourceObject
            ?? throw new InvalidOperationException("The copy source is missing after validation.");
        if (await archive.CheckAsync(source, cancellationToken) is { } archived)
        {
            return archived.WithMessage(CopySourceRules.ArchivedMessage);
        }

        var range = ReadRange(request, source.Size);
        if (range.Length > S3Limits.MaxCopyBytes)
        {
            return S3Errors.InvalidRequest.WithMessage(
                "The specified copy source is larger than the maximum allowable size for a copy source: 5368709120"
            );
        }

        if (await PartParameters.FindUploadAsync(metadata, request, cancellationToken) is not { } upload)
        {
            return PartParameters.NoSuchUpload(request);
        }

        if (
            await quotas.CheckPartAsync(request, upload.UploadId, number, range.Length, cancellationToken) is
            { } exceeded
        )
        {
            return exceeded;
        }

        var decryption = await encryptions.ForSourceAsync(request, source, cancellationToken);
        var encryption = await encryptions.ForPartAsync(request, upload, cancellationToken);
        if (encryption is null && decryption is not null)
        {
            encryption = await inherited.StartAsync(request, upload, cancellationToken);
        }

        return deferred.Start(
            request.Incoming.RequestId,
            request.SourceBucket.Name,
            source.Key,
            HeldContent.Of(source),
            async () =>
                (
                    await CopyAsync(
                        request,
                        source,
                        range,
                        upload,
                        number,
                        decryption?.Key,
                        encryption,
                        cancellationToken
                    )
                ).WithEncryption(encryption)
        );
    }

    /// <summary>Parses the source range. A malformed range is an error, whereas GetObject ignores a malformed Range header.</summary>
    /// <exception cref="S3Exception">
    /// InvalidArgument if the range is malformed or extends beyond the end of the source; InvalidRequest if it starts beyond the end.
    /// </exception>
    private static ByteRange ReadRange(S3Request request, long size)
    {
        if (request.Header(RangeHeader) is not { } header)
        {
            return new ByteRange(0, size);
        }

        var dash = header.IndexOf('-', StringComparison.Ordinal);
        if (
            !header.StartsWith("bytes=", StringComparison.Ordinal)
            || dash < 7
            || !S3Number.TryParse(header.AsSpan(6, dash - 6), out long first)
            || !S3Number.TryParse(header.AsSpan(dash + 1), out long last)
            || last < first
        )
        {
            throw new S3Exception(
                S3Errors.Argument(
                    RangeHeader,
                    header,
                    "The x-amz-copy-source-range value must be of the form bytes=first-last "
                        + "where first and last are the zero-based offsets of the first and last bytes to copy"
                )
            );
        }

        if (first >= size)
        {
            throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage("The specified copy range is invalid for the source object size")
            );
        }

        return last < size
            ? new ByteRange(first, last - first + 1)
            : throw new S3Exception(
                S3Errors.Argument(
                    RangeHeader,
                    header,
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"Range specified is not valid for source object of size: {size}"
                    )
                )
            );
    }

    private async Task<S3Response> CopyAsync(
        S3Request request,
        ObjectRecord source,
        ByteRange range,
        UploadRecord upload,
        int number,
        DataKey? sourceKey,
        ObjectEncryption? encryption,
        CancellationToken cancellationToken
    )
    {
        var algorithm =
            upload.ChecksumAlgorithm == 0 ? ChecksumAlgorithm.Crc64Nvme : (ChecksumAlgorithm)upload.ChecksumAlgorithm;
        var keys = new CopyKeys(sourceKey, encryption?.Key);
        var copied = await copier.CopyAsync(
            source,
            range.Offset,
            range.Length,
            request.Bucket.Name,
            request.Key,
            upload.StorageClass,
            algorithm,
            isPart: true,
            keys,
            cancellationToken
        );
        var part = new PartRecord
        {
            UploadId = upload.UploadId,
            PartNumber = number,
            Size = range.Length,
            ETag = copied.ETag,
            Checksum = upload.ChecksumAlgorithm == 0 ? null : copied.Checksum,
            WholeChecksum = upload.ChecksumAlgorithm == 0 ? copied.Checksum : null,
            Segments = copied.Content.Segments,
            Encryption = encryption?.Record,
        };
        var stored = await encryptions.SealAsync(part, encryption?.Key, cancellationToken);
        var outcome = await blobs.CommitAsync(
            metadata,
            PartParameters.Put(request, stored, copied.Content.InlineBody, time),
            copied.Content,
            cancellationToken
        );
        return OutcomeErrors.Map(outcome, request) is { } error
            ? error
            : S3Response
                .FromXml(writer => CopyResult.WritePart(writer, part, outcome.LastModified))
                .With(CopySource.VersionHeader, CopySource.VersionOf(request));
    }
}
