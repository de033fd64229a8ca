using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.Minio.Requests;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.Minio.Archives;

/// <summary>
/// PutObject with <c>x-amz-meta-snowball-auto-extract</c>, which stores each entry of a tar archive as an object. The archive is first
/// written to a temporary blob, because its signature and checksum can be verified only after the last byte.
/// </summary>
internal sealed class ExtractArchive(
    PutObject put,
    Authorizer authorizer,
    Reauthorizer reauthorizer,
    ContentWriter blobs,
    ObjectReader reader,
    EncryptionRules encryptions,
    EventIntents events,
    UploadLimits limits
) : IS3Operation
{
    public const int MaxEntries = 20_000;
    public const string SkippedHeader = "x-bleepstore-skipped-entries";

    // A compressed archive may expand to BaseExpandedBytes plus MaxExpansion times its size.
    private const long BaseExpandedBytes = 64L << 20;
    private const int MaxExpansion = 100;

    public static S3OperationDefinition Definition { get; } =
        PutObject.Definition with
        {
            Header = MinioHeaders.AutoExtract,
            ExpandsBody = true,
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (!MinioHeaders.IsSet(request.Incoming, MinioHeaders.AutoExtract))
        {
            return await put.HandleAsync(request, cancellationToken);
        }

        if (request.Header("If-Match") is not null || request.Header("If-None-Match") is not null)
        {
            return S3Errors.NotImplemented.WithMessage("An archive that is extracted cannot have a precondition.");
        }

        var encryption = await encryptions.ForWriteAsync(request, cancellationToken);
        using var body = request.OpenBody(new BodyRequirements(limits.MaxObjectBytes));

        // A backend that names blobs after their keys never does so for a part, so this blob cannot replace an object.
        var stored = await blobs.StoreAsync(
            request.Bucket.Name,
            request.Key,
            "STANDARD",
            body,
            isPart: true,
            encryption?.Key,
            cancellationToken
        );
        var content = stored.Content;
        try
        {
            var record = new ObjectRecord
            {
                Key = request.Key,
                Size = stored.Size,
                Segments = content.Segments,
                Acl = request.Bucket.Acl,
            };
            var staged = new ObjectWithBody(record, content.InlineBody);

            // The first pass stores nothing, so an archive that is malformed, too large or not authorized has no effect.
            await ExtractAsync(request, staged, encryption?.Key, isDryRun: true, cancellationToken);
            var skipped = await ExtractAsync(request, staged, encryption?.Key, isDryRun: false, cancellationToken);
            return S3Response
                .Ok()
                .With("ETag", S3Xml.Quote(stored.ETag))
                .With(SkippedHeader, skipped == 0 ? null : skipped.ToString(CultureInfo.InvariantCulture));
        }
        finally
        {
            await blobs.DiscardAsync(content);
        }
    }

    /// <summary>Processes every entry, and returns the number of links, devices and ignored failures.</summary>
    private async Task<int> ExtractAsync(
        S3Request request,
        ObjectWithBody staged,
        DataKey? key,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        var ignoresDirectories = MinioHeaders.IsSet(request.Incoming, MinioHeaders.IgnoreDirectories);
        var ignoresErrors = MinioHeaders.IsSet(request.Incoming, MinioHeaders.IgnoreErrors);
        await using var archive = await OpenAsync(staged, key, cancellationToken);
        var count = 0;
        var skipped = 0;
        while (await archive.NextAsync(cancellationToken) is { } entry)
        {
            if (++count > MaxEntries)
            {
                throw new S3Exception(
                    S3Errors.InvalidRequest.WithMessage(
                        $"The archive has more than {MaxEntries} entries. Split it into smaller archives."
                    )
                );
            }

            if (!entry.IsFile && (!entry.IsDirectory || ignoresDirectories))
            {
                skipped += entry.IsDirectory ? 0 : 1;
                continue;
            }

            request = await reauthorizer.RecheckAsync(request, cancellationToken);
            var isAccepted = false;
            try
            {
                if (EntryRequest.Create(request.Verified, entry)?.WithContent(archive, entry.Size) is { } verified)
                {
                    var records = await AuthorizeAsync(request, verified, cancellationToken);
                    isAccepted = true;
                    if (!isDryRun)
                    {
                        await StoreAsync(verified, records, cancellationToken);
                    }
                }
            }
            catch (S3Exception e)
            {
                skipped +=
                    ignoresErrors && !isAccepted
                        ? 1
                        : throw new S3Exception(e.Error.With("ArchiveEntry", LogText.Escape(entry.Name)), e);
            }
        }

        return skipped;
    }

    private async Task<TarArchive> OpenAsync(ObjectWithBody staged, DataKey? key, CancellationToken cancellationToken)
    {
        var size = staged.Object.Size;
        var start = new byte[Math.Min(size, 10)];
        await using (var content = await reader.OpenAsync(staged, offset: 0, start.Length, key, cancellationToken))
        {
            await content.ReadExactlyAsync(start, cancellationToken);
        }

        var isGzip = TarArchive.IsGzip(start);
        var maxBytes = Math.Min(S3Limits.MaxPutBytes, BaseExpandedBytes + (MaxExpansion * size));
        return new TarArchive(
            await reader.OpenAsync(staged, offset: 0, size, key, cancellationToken),
            isGzip,
            maxBytes
        );
    }

    private async Task<AuthorizedRecords> AuthorizeAsync(
        S3Request archive,
        VerifiedRequest entry,
        CancellationToken cancellationToken
    )
    {
        var (records, denial) = await authorizer.AuthorizeAsync(entry, Definition, cancellationToken);
        denial ??=
            records.Bucket?.BucketId != archive.Bucket.BucketId ? Authorizer.MissingBucket(archive.Bucket.Name)
            : entry.Incoming.ContentLength > limits.MaxObjectBytes ? S3Errors.EntityTooLarge
            : null;
        return denial is null ? records : throw new S3Exception(denial);
    }

    private async Task StoreAsync(VerifiedRequest entry, AuthorizedRecords records, CancellationToken cancellationToken)
    {
        var request = new S3Request(entry, Definition, records)
        {
            Event = events.ForRequest(entry, Definition, records.Bucket),
        };
        using var guard = reauthorizer.Guard(request);
        if ((await put.HandleAsync(request, cancellationToken)).Error is { } error)
        {
            throw new S3Exception(error);
        }

        events.OnCommitted(request.Event);
    }
}
