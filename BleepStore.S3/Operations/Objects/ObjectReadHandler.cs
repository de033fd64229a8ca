using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Objects;

/// <summary>The shared implementation of GetObject and HeadObject.</summary>
internal sealed class ObjectReadHandler(
    ObjectReader reader,
    PartReader parts,
    ArchiveGate archive,
    EncryptionRules encryptions,
    LockVisibility locks,
    Authorizer authorizer,
    TimeProvider time
)
{
    /// <summary>Supported query parameters, for the OpenAPI document.</summary>
    public static readonly ImmutableArray<string> OptionalQuery =
    [
        "versionId",
        "partNumber",
        "response-content-type",
        "response-content-encoding",
        "response-content-language",
        "response-content-disposition",
        "response-cache-control",
        "response-expires",
    ];

    /// <summary>Supported headers, for the OpenAPI document.</summary>
    public static readonly ImmutableArray<string> OptionalHeaders =
    [
        "Range",
        "If-Range",
        "If-Match",
        "If-None-Match",
        "If-Modified-Since",
        "If-Unmodified-Since",
        "x-amz-checksum-mode",
        "x-amz-expected-bucket-owner",
        .. EncryptionHeaders.CustomerKeyHeaders,
    ];

    /// <summary>
    /// Rejects a response header override (a <c>response-*</c> parameter) if its name is unknown or the request is anonymous. As in AWS,
    /// this check precedes authorization. In MinIO mode, <see cref="AnonymousOverrides"/> checks an anonymous request later.
    /// </summary>
    public static S3Error? ValidateOverrides(VerifiedRequest request)
    {
        foreach (var parameter in request.Incoming.Query.Parameters)
        {
            if (!parameter.Name.StartsWith("response-", StringComparison.Ordinal))
            {
                continue;
            }

            if (!OptionalQuery.Contains(parameter.Name, StringComparer.Ordinal))
            {
                return S3Errors.Argument(
                    parameter.Name,
                    parameter.Value,
                    $"{parameter.Name} is not in the set of overridable response headers. "
                        + "Please refer to the S3 API documentation for a complete list of overridable response headers."
                );
            }

            if (!request.IsSigned && !request.Incoming.Dialect.IsMinio)
            {
                return S3Errors.InvalidRequest.WithMessage(
                    "Request specific response headers cannot be used for anonymous GET requests."
                );
            }
        }

        return null;
    }

    public async ValueTask<S3Response> HandleAsync(
        S3Request request,
        bool withContent,
        CancellationToken cancellationToken
    )
    {
        if (request.Header("x-amz-checksum-mode") is not null && !ObjectHeaders.WantsChecksum(request))
        {
            return S3Errors.InvalidRequest.WithMessage("Value for x-amz-checksum-mode header is invalid.");
        }

        var part = 0;
        if (
            request.Query["partNumber"] is { } partText
            && (!S3Number.TryParse(partText, out part) || part is < 1 or > S3Limits.MaxPartNumber)
        )
        {
            return S3Errors.Argument(
                "partNumber",
                partText,
                "Part number must be an integer between 1 and 10000, inclusive"
            );
        }

        if (request.Object is not { } record)
        {
            return ObjectVersions.Missing(request);
        }

        var isOverriddenAnonymously = AnonymousOverrides.ArePresent(request);
        if (isOverriddenAnonymously && AnonymousOverrides.Validate(request, record) is { } unsafeOverride)
        {
            return unsafeOverride;
        }

        if (withContent && await archive.CheckAsync(record, cancellationToken) is { } archived)
        {
            return archived;
        }

        var encryption = withContent
            ? await encryptions.ForReadAsync(request, record, cancellationToken)
            : await encryptions.ForHeadAsync(request, record, cancellationToken);
        record = record.Unseal(encryption?.Key);
        if (ReadConditions.Evaluate(request.Header, record, time) is { } condition)
        {
            var unmet = S3Response
                .FromError(condition)
                .With("ETag", S3Xml.Quote(record.ETag))
                .With("Last-Modified", HttpDate.Format(record.LastModified))
                .WithVersion(request.Bucket, record);
            return condition.Status == StatusCodes.Status304NotModified ? unmet.WithCaching(request, record) : unmet;
        }

        var locked =
            record.Lock == ObjectLock.None
                ? ObjectLock.None
                : await locks.FilterAsync(request, record, cancellationToken);
        var response =
            part > 0
                ? await PartAsync(request, record, part, encryption, withContent, cancellationToken)
                : await RangeAsync(request, record, encryption, withContent, cancellationToken);
        if (response.Error is not null)
        {
            return response;
        }

        response.With("X-Content-Type-Options", isOverriddenAnonymously ? "nosniff" : null);
        if (record.RestoreExpiry is { } expiry && expiry > time.GetUtcNow())
        {
            response.With("x-amz-restore", $"ongoing-request=\"false\", expiry-date=\"{HttpDate.Format(expiry)}\"");
        }

        // Add x-amz-tagging-count only if the caller has permission to read the object's tags.
        return
            !record.Tags.IsEmpty
            && await authorizer.IsAllowedOnObjectAsync(
                request,
                GetObjectTagging.GetRequirement(request.Incoming),
                cancellationToken
            )
            ? response
                .WithLock(locked)
                .With("x-amz-tagging-count", record.Tags.Length.ToString(CultureInfo.InvariantCulture))
            : response.WithLock(locked);
    }

    private async ValueTask<S3Response> RangeAsync(
        S3Request request,
        ObjectRecord record,
        ObjectEncryption? encryption,
        bool withContent,
        CancellationToken cancellationToken
    )
    {
        var header = ReadConditions.MatchesIfRange(request.Header("If-Range"), record) ? request.Header("Range") : null;
        var range = ByteRange.Parse(header, record.Size, out var isSatisfiable);
        if (!isSatisfiable)
        {
            return S3Errors
                .InvalidRange.With("RangeRequested", header ?? "")
                .With("ActualObjectSize", record.Size.ToString(CultureInfo.InvariantCulture));
        }

        var response = await ContentAsync(
            request,
            record,
            range ?? new ByteRange(0, record.Size),
            range is null ? 200 : 206,
            encryption,
            withContent,
            cancellationToken
        );
        return response
            .With("Content-Range", range?.ToContentRange(record.Size))
            .WithObject(request, record, wholeObject: range is null || range.Value.Length == record.Size);
    }

    private async ValueTask<S3Response> PartAsync(
        S3Request request,
        ObjectRecord record,
        int number,
        ObjectEncryption? encryption,
        bool withContent,
        CancellationToken cancellationToken
    )
    {
        if (request.Header("Range") is not null)
        {
            return S3Errors.InvalidRequest.WithMessage(
                "Cannot specify both Range header and partNumber query parameter"
            );
        }

        if (await FindPartAsync(record, number, cancellationToken) is not { } location)
        {
            return S3Errors
                .InvalidPartNumber.With(
                    "ActualPartCount",
                    Math.Max(1, record.PartCount).ToString(CultureInfo.InvariantCulture)
                )
                .With("PartNumberRequested", number.ToString(CultureInfo.InvariantCulture));
        }

        // Return the part's checksum only if the object's checksum is composite (computed from the part checksums). A full-object checksum
        // is omitted if the object has several parts, because it cannot validate a single part.
        var isComposite = record.Checksum?.Type == (int)ChecksumType.Composite;
        var part =
            isComposite && record.UploadId is { } uploadId && ObjectHeaders.WantsChecksum(request)
                ? await parts.FindAsync(uploadId, location.Number, cancellationToken)
                : null;
        var range = new ByteRange(location.Offset, location.Size);
        var response = await ContentAsync(
            request,
            record,
            range,
            status: record.Size == 0 ? 200 : 206,
            encryption,
            withContent,
            cancellationToken
        );
        return response
            .With("Content-Range", record.Size == 0 ? null : range.ToContentRange(record.Size))
            .With(
                "x-amz-mp-parts-count",
                record.PartCount == 0 ? null : record.PartCount.ToString(CultureInfo.InvariantCulture)
            )
            .WithObject(request, record, wholeObject: record.PartCount <= 1 && !isComposite)
            .WithPartChecksum(part?.Unseal(encryption?.Key).Checksum, record.Checksum);
    }

    /// <summary>Finds a part by its position. A non-multipart object is treated as a single part.</summary>
    private async ValueTask<PartLocation?> FindPartAsync(
        ObjectRecord record,
        int position,
        CancellationToken cancellationToken
    )
    {
        if (record.UploadId is { } uploadId)
        {
            return await parts.LocateAsync(uploadId, position, cancellationToken);
        }

        return position == 1 ? new PartLocation(Number: 1, Offset: 0, record.Size) : null;
    }

    private async ValueTask<S3Response> ContentAsync(
        S3Request request,
        ObjectRecord record,
        ByteRange range,
        int status,
        ObjectEncryption? encryption,
        bool withContent,
        CancellationToken cancellationToken
    )
    {
        if (!withContent)
        {
            var head = S3Response.FromContent(status, content: null, range.Length, HeldContent.None);
            return encryption is null ? head.WithEncryption(record.Encryption) : head.WithEncryption(encryption);
        }

        var found = new ObjectWithBody(record, request.InlineBody);
#pragma warning disable CA2000 // The response owns the content.
        var content =
            range.Length > UnopenedContent.ExemptBytes && request.InlineBody is null
                ? OpenLater(request.Bucket, found, range, encryption)
                : await reader.OpenAsync(found, range.Offset, range.Length, encryption?.Key, cancellationToken);
#pragma warning restore CA2000
        var isInMemory = content is MemoryStream || content == Stream.Null;
        return S3Response
            .FromContent(status, content, range.Length, isInMemory ? HeldContent.None : HeldContent.Of(record))
            .WithEncryption(encryption);
    }

    private UnopenedContent OpenLater(
        BucketRecord bucket,
        ObjectWithBody found,
        ByteRange range,
        ObjectEncryption? encryption
    ) => new(token => reader.OpenAsync(found, range.Offset, range.Length, encryption?.Key, token)) { Bucket = bucket };
}
