using System.Globalization;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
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

namespace BleepStore.S3.Operations.Objects;

/// <summary>CopyObject: https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html</summary>
internal sealed class CopyObject(
    IMetadataStore metadata,
    ObjectCopier copier,
    WriteQueue writes,
    QuotaGuard quotas,
    EncryptionRules encryptions,
    AclReader acls,
    TagCopyAuthorizer tags,
    StorageClassRules classes,
    ArchiveGate archive,
    DeferredResponses deferred,
    TimeProvider time
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("CopyObject", "PUT", S3Resource.Object)
        {
            Summary = "Creates a copy of an object.",
            Header = CopySource.Header,
            OptionalHeaders =
            [
                "x-amz-metadata-directive",
                "x-amz-tagging-directive",
                "x-amz-copy-source-if-match",
                "x-amz-copy-source-if-none-match",
                "x-amz-copy-source-if-modified-since",
                "x-amz-copy-source-if-unmodified-since",
                "x-amz-checksum-algorithm",
                "x-amz-source-expected-bucket-owner",
                "If-Match",
                "If-None-Match",
                .. ObjectHeaders.Stored,
                .. EncryptionHeaders.WriteHeaders,
                .. EncryptionHeaders.SourceHeaders,
            ],
            ResponseBody = S3Body.Xml("CopyObjectResult"),
            Event = EventTypes.ObjectCreated,
            Notification = "s3:ObjectCreated:Copy",
            Errors =
            [
                S3Errors.AccessDenied,
                S3Errors.InvalidArgument,
                S3Errors.InvalidEncryptionAlgorithmError,
                S3Errors.InvalidRequest,
                S3Errors.KMSNotFoundException,
                S3Errors.NoSuchBucket,
                S3Errors.NoSuchKey,
                S3Errors.NoSuchVersion,
                S3Errors.PreconditionFailed,
                S3Errors.QuotaExceeded,
                S3Errors.InvalidObjectState,
            ],
            Validate = CopySource.RejectBody,
            NeedsCredentialsTo = "copy objects",
            Requirements = request =>
                [
                    CopySource.GetRequirement(request),
                    .. LockHeaders.GetRequirements(
                        request,
                        AccessRequirement.OnKey("s3:PutObject", AclPermission.Write, request)
                    ),
                ],
            HeaderActions = HeaderAction.ForNewObject,
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var from = CopySource.Parse(request.Incoming);
        if (CopySourceRules.Validate(request, from, time) is { } rejection)
        {
            return rejection;
        }

        var source = request.SourceObject
            ?? throw new InvalidOperationException("The copy source is missing after validation.");
        if (await archive.CheckAsync(source, cancellationToken) is { } archived)
        {
            return archived.WithMessage(CopySourceRules.ArchivedMessage);
        }

        if (source.Size > S3Limits.MaxCopyBytes)
        {
            return S3Errors.InvalidRequest.WithMessage(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The specified copy source is larger than the maximum allowable size for a copy source: {S3Limits.MaxCopyBytes}"
                )
            );
        }

        var replacesMetadata = Directive(request, "x-amz-metadata-directive");
        var replacesTags = Directive(request, "x-amz-tagging-directive");
        var changesNothing =
            from.Bucket == request.Bucket.Name
            && from.Key == request.Key
            && !replacesMetadata
            && request.Header("x-amz-storage-class") is null
            && request.Header(WebsiteRedirectLocation.Header) is null
            && !EncryptionRules.MayChangeEncryption(request, source);
        if (changesNothing && await IsCurrentAsync(request, source, cancellationToken))
        {
            return S3Errors.InvalidRequest.WithMessage(
                "This copy request is illegal because it is trying to copy an object to itself "
                    + "without changing the object's metadata, storage class, website redirect location or encryption attributes."
            );
        }

        if (!replacesTags && await tags.FindDenialAsync(request, cancellationToken) is { } denial)
        {
            return denial;
        }

        var decryption = await encryptions.ForSourceAsync(request, source, cancellationToken);
        var encryption = await encryptions.ForCopyAsync(request, source, cancellationToken);
        var condition = WriteConditions.Read(request);
        var remaining = await quotas.GetRemainingForObjectAsync(request, cancellationToken);
        if (
            await RetryIdentities.CheckWriteAsync(
                metadata,
                request,
                condition,
                remaining.Decide(1, source.Size),
                time,
                cancellationToken
            ) is
            { } failed
        )
        {
            return failed;
        }

        var headers = replacesMetadata ? ObjectHeaders.ReadContent(request) : source.Headers;
        var userMetadata = replacesMetadata ? ObjectHeaders.ReadUserMetadata(request) : source.UserMetadata;
        var copyTags = replacesTags ? Tags.FromHeader(request.Header("x-amz-tagging")) : source.Tags;
        var draft = new ObjectRecord
        {
            Key = request.Key,
            Size = source.Size,
            Headers = headers,
            UserMetadata = userMetadata,
            Tags = copyTags,
            StorageClass = ObjectHeaders.ReadStorageClass(request, classes),
            WebsiteRedirect = WebsiteRedirectLocation.Read(request),
            Encryption = encryption?.Record,
            Lock = LockHeaders.Read(request, time.GetUtcNow()),
            Acl = await acls.ForNewObjectAsync(request, cancellationToken),
        };
        var algorithm = request.Header("x-amz-checksum-algorithm") is { } name
            ? ChecksumAlgorithms.ParseName(name)
            : (ChecksumAlgorithm)(source.Checksum?.Algorithm ?? (int)ChecksumAlgorithm.Crc64Nvme);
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
                        draft,
                        algorithm,
                        condition,
                        new CopyKeys(decryption?.Key, encryption?.Key),
                        cancellationToken
                    )
                ).WithNewEncryption(encryption)
        );
    }

    /// <summary>
    /// Checks whether the source is the current version. Copying an older version to its own key is allowed, because that is how a client
    /// restores the version.
    /// </summary>
    private async ValueTask<bool> IsCurrentAsync(
        S3Request request,
        ObjectRecord source,
        CancellationToken cancellationToken
    )
    {
        if (request.Bucket.Versioning == VersioningState.Unversioned)
        {
            return true;
        }

        var current = await metadata.FindObjectAsync(request.Bucket.BucketId, request.Key, cancellationToken);
        return current?.Order == source.Order;
    }

    private static bool Directive(S3Request request, string header) =>
        request.Header(header) switch
        {
            null or "COPY" => false,
            "REPLACE" => true,
            var other => throw new S3Exception(
                S3Errors.Argument(header, other, $"Unknown {header[6..].Replace('-', ' ')}.")
            ),
        };

    private async Task<S3Response> CopyAsync(
        S3Request request,
        ObjectRecord source,
        ObjectRecord draft,
        ChecksumAlgorithm algorithm,
        Commands.WriteCondition condition,
        CopyKeys keys,
        CancellationToken cancellationToken
    )
    {
        var copied = await copier.CopyAsync(
            source,
            0,
            source.Size,
            request.Bucket.Name,
            request.Key,
            draft.StorageClass,
            algorithm,
            isPart: false,
            keys,
            cancellationToken
        );
        var record = draft with { ETag = copied.ETag, Checksum = copied.Checksum, Segments = copied.Content.Segments };
        var (outcome, _) = await writes.CommitAsync(
            new Commands.PutObject
            {
                Event = request.Event,
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                Object = await encryptions.SealAsync(record, keys.Target, cancellationToken),
                InlineBody = copied.Content.InlineBody,
                VersionSalt = ObjectVersions.NewSalt(request.Bucket),
                Condition = condition,
                Retry = RetryIdentities
                    .FromRequest(request, condition)
                    ?.WithPayload(Encoding.UTF8.GetBytes(copied.ETag)),
            },
            copied.Content,
            canDefer: false,
            cancellationToken
        );
        return OutcomeErrors.Map(outcome, request) is { } error
            ? WriteConditions.WithCondition(error, condition)
            : S3Response
                .FromXml(writer => CopyResult.Write(writer, request, copied, outcome.LastModified))
                .With("ETag", request.Incoming.Dialect.IsMinio ? S3Xml.Quote(copied.ETag) : null)
                .WithChanged(outcome)
                .WithExpiration(request.Bucket, draft, outcome.LastModified)
                .With(CopySource.VersionHeader, CopySource.VersionOf(request));
    }
}
