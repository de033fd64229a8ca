using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;
using BleepStore.Storage;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>CompleteMultipartUpload: https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html</summary>
internal sealed class CompleteMultipartUpload(
    IMetadataStore metadata,
    ReaderRegistry readers,
    EncryptionRules encryptions,
    InheritedEncryption inherited,
    DeferredResponses deferred,
    ICrashPoints crashPoints,
    TimeProvider time
) : IS3Operation
{
    private const int PartsPerPage = 1000;

    public static S3OperationDefinition Definition { get; } =
        new("CompleteMultipartUpload", "POST", S3Resource.Object)
        {
            Summary = "Assembles the listed parts into an object without copying data.",
            IsMultipart = true,
            Query = ["uploadId"],
            OptionalHeaders =
            [
                "If-Match",
                "If-None-Match",
                "x-amz-checksum-type",
                "x-amz-mp-object-size",
                "x-amz-expected-bucket-owner",
                .. ChecksumAlgorithms.HeaderNames,
                .. EncryptionHeaders.CustomerKeyHeaders,
            ],
            RequestBody = S3Body.Xml("CompleteMultipartUpload", S3Limits.MaxCompleteXmlBytes),
            ResponseBody = S3Body.Xml("CompleteMultipartUploadResult"),
            Event = EventTypes.MultipartCompleted,
            Notification = "s3:ObjectCreated:CompleteMultipartUpload",
            Errors =
            [
                S3Errors.BadDigest,
                S3Errors.ConditionalRequestConflict,
                S3Errors.EntityTooSmall,
                S3Errors.InvalidPart,
                S3Errors.InvalidPartOrder,
                S3Errors.InvalidRequest,
                S3Errors.MalformedXML,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchUpload,
                S3Errors.PreconditionFailed,
            ],
            Requirements = request => [AccessRequirement.OnUpload(request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var condition = WriteConditions.Read(request);
        using var body = request.OpenBody(
            BodyRequirements.Document(S3Limits.MaxCompleteXmlBytes) with
            {
                ChecksumHeadersDescribeObject = true,
            }
        );
        var list = PartList.Parse(await body.ReadAllAsync(cancellationToken), request.Query["uploadId"] ?? "");
        PartList.CheckChecksumHeaders(request);
        return deferred.Start(request.Incoming.RequestId, request.Bucket.Name, request.Key, HeldContent.None, () =>
            CompleteAsync(request, list, condition, cancellationToken)
        );
    }

    private async Task<S3Response> CompleteAsync(
        S3Request request,
        PartList list,
        Commands.WriteCondition condition,
        CancellationToken cancellationToken
    )
    {
        // Another request may abort the upload while this method runs. Registering as a reader prevents garbage collection from deleting
        // the upload's part records before the CompleteUpload command below has run.
        using var reader = readers.Enter(metadata.PublishedSequence);
        if (await PartParameters.FindUploadAsync(metadata, request, cancellationToken) is not { } upload)
        {
            return await ReplayAsync(request, list, cancellationToken);
        }

        var key = await encryptions.CheckCompletionAsync(request, upload, cancellationToken);
        RejectNewLock(request, upload);
        list.RequireChecksums(upload);
        var (parts, encryption) = await MatchPartsAsync(request, upload, list, key, cancellationToken);
        list.RequireConsecutive(upload);
        var checksum = PartList.ComputeChecksum(upload, parts);
        PartList.VerifyObjectChecksum(request, upload, checksum, parts);
        var size = parts.Sum(part => part.Size);
        if (ValidateSize(request, size) is { } rejection)
        {
            return rejection;
        }

        var record = new ObjectRecord
        {
            Key = request.Key,
            Size = size,
            ETag = PartList.ComputeETag(parts),
            Headers = upload.Headers,
            UserMetadata = upload.UserMetadata,
            Tags = upload.Tags,
            Acl = await ResolveAclAsync(request, upload, cancellationToken),
            StorageClass = upload.StorageClass,
            WebsiteRedirect = upload.WebsiteRedirect,
            Lock = upload.Lock,
            Checksum = checksum,
            Encryption = encryption,
        };
        crashPoints.Hit("complete.before");
        var outcome = await metadata.ExecuteAsync(
            new Commands.CompleteUpload
            {
                Event = request.Event,
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                UploadId = upload.UploadId,
                Object = await encryptions.SealAsync(record, key, cancellationToken),
                Parts = [.. parts.Select(part => new ManifestPart(part.PartNumber, part.Size))],
                PartsDigest = Commands.CompleteUpload.DigestParts(parts),
                PartListDigest = list.Digest(),
                VersionSalt = ObjectVersions.NewSalt(request.Bucket),
                Condition = condition,
            },
            cancellationToken
        );
        crashPoints.Hit("complete.after");
        var reported = upload.ChecksumAlgorithm != 0 || ReportsDefaultChecksum(request) ? checksum : null;
        var named = condition is { IfMatch: null, IfNoneMatch: false } ? upload.Condition : condition;
        return OutcomeErrors.Map(outcome, request) is { } error
            ? WriteConditions.WithCondition(error, named)
            : CreateResponse(request, outcome, record.ETag, reported, parts.Length)
                .WithEncryption(record.Encryption)
                .WithExpiration(request.Bucket, record, outcome.LastModified);
    }

    /// <summary>Returns the listed parts and the encryption that all of them have.</summary>
    private async ValueTask<(ImmutableArray<PartRecord> Parts, EncryptionRecord? Encryption)> MatchPartsAsync(
        S3Request request,
        UploadRecord upload,
        PartList list,
        DataKey? customerDataKey,
        CancellationToken cancellationToken
    )
    {
        var parts = list.Match(upload, await ReadPartsAsync(upload.UploadId, customerDataKey, cancellationToken));

        // A copied part may have encrypted the upload since its record was read.
        var encryption = upload.Encryption
            ?? parts.Select(part => part.Encryption).FirstOrDefault(key => key is not null);
        if (encryption is null || parts.All(part => part.Encryption is not null))
        {
            return (parts, encryption);
        }

        await inherited.EncryptPartsAsync(request, upload, parts, encryption, cancellationToken);
        parts = list.Match(upload, await ReadPartsAsync(upload.UploadId, customerDataKey, cancellationToken));
        return parts.All(part => part.Encryption is not null)
            ? (parts, encryption)
            : throw new S3Exception(S3Errors.OperationAborted);
    }

    // The bucket's settings may have changed since the upload started, and even since this request did.
    private async ValueTask<AccessControlList> ResolveAclAsync(
        S3Request request,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        var current = await metadata.FindBucketAsync(request.Bucket.Name, cancellationToken);
        return AclRestrictions.ForCompletedUpload(request, current ?? request.Bucket, upload.Acl);
    }

    // Clients may repeat the headers with which they started the upload. A new lock would be ignored, and leave the object unprotected.
    private static void RejectNewLock(S3Request request, UploadRecord upload)
    {
        var requested = LockHeaders.Read(request, upload.InitiatedAt);
        var addsHold = requested.LegalHold == LegalHold.On && upload.Lock.LegalHold != LegalHold.On;
        var addsRetention =
            requested.Mode != RetentionMode.None
            && (requested.Mode != upload.Lock.Mode || requested.RetainUntil > upload.Lock.RetainUntil);
        if (addsHold || addsRetention)
        {
            throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage("Send the Object Lock headers with CreateMultipartUpload.")
            );
        }
    }

    private static S3Error? ValidateSize(S3Request request, long size)
    {
        if (request.Header("x-amz-mp-object-size") is not { } header)
        {
            return null;
        }

        if (!S3Number.TryParse(header, out long expectedSize))
        {
            return S3Errors.InvalidRequest.WithMessage(
                $"Value for x-amz-mp-object-size header is {(S3Number.IsNegative(header) ? "less than zero" : "invalid")}: '{header}'"
            );
        }

        if (expectedSize == size)
        {
            return null;
        }

        return S3Errors.InvalidRequest.WithMessage(
            string.Create(
                CultureInfo.InvariantCulture,
                $"The provided 'x-amz-mp-object-size' header value {expectedSize} does not match what was computed: {size}"
            )
        );
    }

    /// <summary>
    /// Handles a request for an upload that is not in progress. If the upload was completed with the same part list in the last 24 hours,
    /// returns the original response, even if the object has since changed. Otherwise, returns NoSuchUpload.
    /// </summary>
    private async ValueTask<S3Response> ReplayAsync(
        S3Request request,
        PartList list,
        CancellationToken cancellationToken
    )
    {
        var uploadId = request.Query["uploadId"] ?? "";
        var completed = await metadata.FindCompletedUploadAsync(uploadId, cancellationToken);
        return
            completed is not null
            && completed.BucketId == request.Bucket.BucketId
            && completed.Key == request.Key
            && time.GetUtcNow() - completed.CompletedAt < Commands.CompleteUpload.Memory
            && completed.PartListDigest.Span.SequenceEqual(list.Digest())
            ? CreateResponse(
                request,
                completed.Outcome,
                completed.ETag,
                ReplayedChecksum(request, list, completed.Checksum.IsSealed() ? null : completed.Checksum),
                list.Parts.Length
            )
            : PartParameters.NoSuchUpload(request);
    }

    // An upload without an algorithm gets a CRC64NVME checksum that the client did not ask for.
    private static bool ReportsDefaultChecksum(S3Request request) =>
        request.Incoming.Dialect.WritesOptionalElements
        || ChecksumAlgorithms.HeaderNames.Any(name => request.Header(name) is not null);

    // The upload's record is gone, so only the part list shows whether the client chose CRC64NVME.
    private static ChecksumRecord? ReplayedChecksum(S3Request request, PartList list, ChecksumRecord? checksum) =>
        checksum?.Algorithm != (int)ChecksumAlgorithm.Crc64Nvme
        || ReportsDefaultChecksum(request)
        || list.Parts[0].Checksums.Any(sent => sent.Algorithm == ChecksumAlgorithm.Crc64Nvme)
            ? checksum
            : null;

    private async ValueTask<Dictionary<int, PartRecord>> ReadPartsAsync(
        string uploadId,
        DataKey? key,
        CancellationToken cancellationToken
    )
    {
        var parts = new Dictionary<int, PartRecord>();
        for (var after = 0; ; )
        {
            var page = await metadata.ListPartsAsync(uploadId, after, PartsPerPage, cancellationToken);
            foreach (var part in page)
            {
                parts[part.PartNumber] = part.Unseal(key);
                after = part.PartNumber;
            }

            if (page.Length < PartsPerPage)
            {
                return parts;
            }
        }
    }

    private static S3Response CreateResponse(
        S3Request request,
        Commands.WriteOutcome outcome,
        string eTag,
        ChecksumRecord? checksum,
        int partCount
    ) =>
        S3Response
            .FromXml(writer =>
            {
                writer.StartS3("CompleteMultipartUploadResult");
                writer.Element(
                    "Location",
                    $"{(request.Incoming.IsTls ? "https" : "http")}://{request.Incoming.Host}{request.Incoming.RawPath}"
                );
                writer.Element("Bucket", request.Bucket.Name);
                writer.Element("Key", request.Key);
                writer.ETag(eTag);
                if (checksum is not null)
                {
                    writer.Element(
                        "Checksum" + ((ChecksumAlgorithm)checksum.Algorithm).Info().Name,
                        ObjectHeaders.Format(checksum, partCount)
                    );
                    writer.Optional("ChecksumType", PartParameters.FindTypeName(request, (ChecksumType)checksum.Type));
                }

                writer.End();
            })
            .WithWritten(outcome)
            .With("ETag", request.Incoming.Dialect.IsMinio ? S3Xml.Quote(eTag) : null);
}
