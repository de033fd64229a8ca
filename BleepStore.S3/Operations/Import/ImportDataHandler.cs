using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Stores the object versions that <c>bleepstore import</c> sends. Verifies the data against the ETag and checksum from the source server.
/// Then commits the data together with the version's Object Lock settings, ACL and encryption settings. The parts of a multipart object are
/// staged in an ordinary multipart upload.
/// </summary>
internal sealed class ImportDataHandler(
    IMetadataStore metadata,
    ImportedAccess access,
    ContentWriter blobs,
    ObjectKeys keys,
    EncryptionRules encryptions,
    EncryptionSettings settings,
    UploadLimits limits,
    TimeProvider time
) : IS3Handler
{
    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var sent = ImportProtocol.ReadVersion(request);
        var bucket = await ImportProtocol.GetBucketAsync(metadata, request, cancellationToken);
        var losses = new List<string>();
        sent = sent with { Version = await PrepareAsync(bucket, sent.Version, losses, cancellationToken) };
        var uploadId = sent.UploadId;
        var isVerified = true;
        Commands.WriteStatus status;
        switch (request.Query[ImportProtocol.Parameter])
        {
            case ImportProtocol.StartUpload:
                (status, uploadId) = await StartUploadAsync(bucket, sent, cancellationToken);
                break;
            case ImportProtocol.AddPart:
                status = await AddPartAsync(request, bucket, sent, cancellationToken);
                break;
            case ImportProtocol.AbortUpload:
                status = (
                    await new StagedUpload(metadata, time, bucket, sent.Version.Key, uploadId ?? "").AbortAsync(
                        cancellationToken
                    )
                ).Status;
                break;
            default:
                sent = await ImportReplacement.ReviewAsync(metadata, bucket, sent, cancellationToken);
                (status, isVerified) = uploadId is null
                    ? await AddAsync(request, bucket, sent, cancellationToken)
                    : await CompleteAsync(bucket, sent, uploadId, cancellationToken);
                status =
                    status == Commands.WriteStatus.Done || await IsStoredAsync(bucket, sent.Version, cancellationToken)
                        ? Commands.WriteStatus.Done
                        : status;
                break;
        }

        return ImportProtocol.Respond(status, bucket, losses, uploadId, isUnverified: !isVerified);
    }

    private async ValueTask<ObjectRecord> PrepareAsync(
        BucketRecord bucket,
        ObjectRecord version,
        List<string> losses,
        CancellationToken cancellationToken
    )
    {
        if (
            version
                is not {
                    Headers: not null,
                    Lock: not null,
                    ETag: not null,
                    StorageClass: not null,
                    Checksum: null or { Algorithm: >= 1, Type: 1 or 2 }
                }
            || version.Checksum?.Algorithm > ChecksumAlgorithms.All.Length
            || version.Encryption?.Mode is not (null or EncryptionMode.SseS3 or EncryptionMode.SseKms)
            || ImportMark.Parse(version.ImportMark) is not { } mark
        )
        {
            throw ImportProtocol.Invalid("The import request is incomplete.");
        }

        if (
            Encoding.UTF8.GetByteCount(version.Key) > S3Limits.MaxKeyBytes
            || !ObjectVersions.IsImportable(version.VersionId)
        )
        {
            throw ImportProtocol.Invalid(
                "The key must be at most 1,024 bytes, and the version ID at most 256 printable ASCII characters."
            );
        }

        // Order is the timestamp by which versions are sorted. Reject a value that is far in the future. Every later write must get a
        // higher Order, so one such value would push the timestamps of all later writes into the future too.
        if (version.Order <= 0 || version.Order > time.GetUtcNow().AddDays(1).UtcTicks)
        {
            throw ImportProtocol.Invalid("The clocks of the import command and the server differ by more than a day.");
        }

        HeaderText.CheckVersion(version);
        var prepared = version with
        {
            IsNull = version.VersionId == ObjectRecord.NullVersion,
            Acl = await access.AdaptVersionAsync(version.Acl, bucket, losses, cancellationToken),
            Segments = [],
            UploadId = null,
            PartCount = 0,
            HasForeignETag = false,
        };
        return prepared with { ImportMark = mark.WithAttributes(prepared, bucket.OwnerId).ToString() };
    }

    private async ValueTask<(Commands.WriteStatus Status, bool IsVerified)> AddAsync(
        S3Request request,
        BucketRecord bucket,
        VersionRequest sent,
        CancellationToken cancellationToken
    )
    {
        var version = sent.Version;
        if (version.IsDeleteMarker)
        {
            return (
                (
                    await metadata.ExecuteAsync(
                        CreateCommand(bucket, sent, version with { Size = 0, Encryption = null }),
                        cancellationToken
                    )
                ).Status,
                true
            );
        }

        var encryption = await CreateKeyAsync(bucket, sent, cancellationToken);
        using var body = request.OpenBody(
            new BodyRequirements(limits.MaxObjectBytes) { Algorithm = (ChecksumAlgorithm?)version.Checksum?.Algorithm }
        );
        var stored = await blobs.StoreAsync(
            bucket.Name,
            version.Key,
            version.StorageClass,
            body,
            isPart: !sent.IsCurrent,
            encryption?.Key,
            cancellationToken
        );
        var content = stored.Content;
        var md5 = Convert.ToHexStringLower(body.Md5);
        if (FindMismatch(version, stored.Size, md5, stored.Checksum) is { } mismatch)
        {
            await blobs.DiscardAsync(content);
            throw mismatch;
        }

        var command = CreateCommand(bucket, sent, stored.ToCopyOf(version, encryption?.Record)) with
        {
            InlineBody = content.InlineBody,
        };
        return (
            (await blobs.CommitAsync(metadata, command, content, cancellationToken)).Status,
            IsVerifiable(version, md5)
        );
    }

    private async ValueTask<(Commands.WriteStatus Status, string UploadId)> StartUploadAsync(
        BucketRecord bucket,
        VersionRequest sent,
        CancellationToken cancellationToken
    )
    {
        var version = sent.Version;
        var staged = await StagedUpload.PrepareAsync(
            metadata,
            time,
            bucket,
            version.Key,
            UploadMark.Import(version.VersionId),
            cancellationToken
        );
        var started = staged.Describe(bucket.OwnerId, version) with
        {
            StorageClass = version.StorageClass,
            ChecksumAlgorithm = version.Checksum?.Algorithm ?? 0,
            ChecksumType = version.Checksum?.Type ?? 0,
            Encryption = (await CreateKeyAsync(bucket, sent, cancellationToken))?.Record,
        };
        return ((await staged.StartAsync(started, cancellationToken)).Status, staged.Id);
    }

    private async ValueTask<Commands.WriteStatus> AddPartAsync(
        S3Request request,
        BucketRecord bucket,
        VersionRequest sent,
        CancellationToken cancellationToken
    )
    {
        if (
            sent.PartNumber is < 1 or > S3Limits.MaxPartNumber
            || await metadata.FindUploadAsync(bucket.BucketId, sent.Version.Key, sent.UploadId ?? "", cancellationToken)
                is not { } upload
        )
        {
            return Commands.WriteStatus.UploadMissing;
        }

        var key = upload.Encryption is null
            ? null
            : await keys.TryUnwrapAsync(upload.Encryption, customerKey: null, cancellationToken);
        using var body = request.OpenBody(StoredBody.RequirementsOfPart(upload, limits.MaxObjectBytes));
        var stored = await blobs.StoreAsync(
            bucket.Name,
            upload.Key,
            upload.StorageClass,
            body,
            isPart: true,
            key,
            cancellationToken
        );
        var part = stored.ToPart(upload, sent.PartNumber, upload.Encryption);
        var staged = new StagedUpload(metadata, time, bucket, upload.Key, upload.UploadId);
        return (await staged.AddPartAsync(blobs, part, stored.Content, cancellationToken)).Status;
    }

    private async ValueTask<(Commands.WriteStatus Status, bool IsVerified)> CompleteAsync(
        BucketRecord bucket,
        VersionRequest sent,
        string uploadId,
        CancellationToken cancellationToken
    )
    {
        var version = sent.Version;
        if (await metadata.FindUploadAsync(bucket.BucketId, version.Key, uploadId, cancellationToken) is not { } upload)
        {
            return (Commands.WriteStatus.UploadMissing, IsVerifiable(version, eTag: ""));
        }

        var parts = await StagedUpload.ListPartsAsync(metadata, uploadId, cancellationToken);

        // With SSE-KMS, the ETags of the stored parts are not MD5s, so the combined ETag cannot be compared with the source's ETag.
        var eTag = PartList.ComputeETag(parts);
        var comparable = !sent.HasSourceParts || upload.Encryption?.Mode == EncryptionMode.SseKms ? "" : eTag;
        if (
            FindMismatch(
                version,
                parts.Sum(part => part.Size),
                comparable,
                version.Checksum is null ? null : PartList.ComputeChecksum(upload, parts)
            ) is
            { } mismatch
        )
        {
            throw mismatch;
        }

        var stored = version with
        {
            UploadId = uploadId,
            PartCount = parts.Length,
            Encryption = upload.Encryption,
            HasForeignETag = version.ETag != eTag,
        };
        var outcome = await metadata.ExecuteAsync(
            CreateCommand(bucket, sent, stored) with
            {
                Parts = parts,
            },
            cancellationToken
        );
        return (outcome.Status, IsVerifiable(version, comparable));
    }

    // Checks whether the version is already stored. This happens when the client retries a request whose response was lost.
    private async ValueTask<bool> IsStoredAsync(
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindVersionAsync(bucket.BucketId, version.Key, version.VersionId, cancellationToken)
            is { } stored
        && (stored.ImportMark, stored.ETag, stored.LastModified)
            == (version.ImportMark, version.ETag, version.LastModified);

    private async ValueTask<ObjectEncryption?> CreateKeyAsync(
        BucketRecord bucket,
        VersionRequest sent,
        CancellationToken cancellationToken
    )
    {
        if (sent.Version.Encryption is not { } source)
        {
            return sent.UsesDefaultEncryption || settings.EncryptsByDefault
                ? await encryptions.ForBucketAsync(bucket, cancellationToken)
                : null;
        }

        var requested = new EncryptionRequest(source.Mode)
        {
            KeyId = string.IsNullOrEmpty(source.KeyId) ? null : source.KeyId,
            Context = source.Context,
            BucketKeyEnabled = source.BucketKeyEnabled,
        };
        return await keys.CreateAsync(requested, bucket.OwnerId, cancellationToken);
    }

    private static bool IsVerifiable(ObjectRecord source, string eTag) =>
        source.Size == 0 || source.Checksum is not null || HasComparableETag(source, eTag);

    // The source's ETag is a digest of the data only if the source object is unencrypted. That ETag must also have the same form as the
    // computed one: 32 hex digits, plus the same part count suffix for a multipart object.
    private static bool HasComparableETag(ObjectRecord source, string eTag) =>
        source.Encryption is null
        && eTag.Length > 0
        && source.ETag.Length == eTag.Length
        && source.ETag[..32].All(char.IsAsciiHexDigit)
        && source.ETag.AsSpan(32).SequenceEqual(eTag.AsSpan(32));

    private static S3Exception? FindMismatch(ObjectRecord source, long size, string eTag, ChecksumRecord? checksum)
    {
        var what = FindDifference();
        return what is null
            ? null
            : new S3Exception(
                S3Errors.BadDigest.WithMessage($"The received data does not match the {what} that the source reported.")
            );

        string? FindDifference()
        {
            if (size != source.Size)
            {
                return "size";
            }

            if (HasComparableETag(source, eTag) && !source.ETag.Equals(eTag, StringComparison.OrdinalIgnoreCase))
            {
                return "ETag";
            }

            return source.Checksum is not null && !source.Checksum.Equals(checksum) ? "checksum" : null;
        }
    }

    private Commands.AddImportedVersion CreateCommand(BucketRecord bucket, VersionRequest sent, ObjectRecord version) =>
        new()
        {
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Version = version,
            Replaces = sent.Replaces,
            KeepsReplaced = sent.KeepsReplaced,
        };
}
