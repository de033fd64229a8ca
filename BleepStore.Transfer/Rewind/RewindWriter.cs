using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Tiering;
using BleepStore.Storage;

namespace BleepStore.Transfer.Rewind;

/// <summary>
/// Adds the versions and delete markers of a rewind with the commands that clients' writes use. Each write returns
/// <see cref="WriteStatus.ObjectChanged"/>, and changes nothing, if the key has changed since its history was read.
/// </summary>
internal sealed class RewindWriter(
    IMetadataStore metadata,
    AclAdapter acls,
    ReaderRegistry readers,
    ObjectReader reader,
    ContentWriter blobs,
    ObjectKeys keys,
    EventIntents events,
    TimeProvider time,
    ContentLinker linker,
    StorageClassRules classes,
    BlobIdSource ids,
    IDeletionObserver? deletions = null
)
{
    private const string CopyEvent = "s3:ObjectCreated:Copy";

    private static readonly WriteOutcome Changed = new(WriteStatus.ObjectChanged);

    /// <inheritdoc cref="AclAdapter.ScopeOf"/>
    public AccessScope ScopeOf(BucketRecord bucket) => acls.ScopeOf(bucket);

    /// <summary>Adds a delete marker.</summary>
    public async Task<WriteOutcome> DeleteAsync(
        BucketRecord bucket,
        ObjectRecord latest,
        CancellationToken cancellationToken
    )
    {
        var delete = new DeleteObjects
        {
            Event = events.ForServer(EventTypes.ObjectDeleted, "s3:ObjectRemoved", bucket),
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Keys = [new ObjectToDelete(latest.Key)],
            OwnerId = bucket.OwnerId,
            VersionSalt = ObjectVersions.NewSalt(bucket),
            AddsMarkers = true,
        };
        var outcomes = await deletions.ObserveAsync(new DeletionSource("rewind", bucket.Name), delete.Keys, () =>
            metadata.ExecuteAsync(IfLatest(bucket, latest, delete, [Changed]), cancellationToken)
        );
        events.OnCommitted(delete.Event);
        return outcomes[0];
    }

    /// <summary>Returns the key that decrypts a version, or null if the version is unencrypted.</summary>
    /// <exception cref="InvalidDataException">The server cannot decrypt the version.</exception>
    public async ValueTask<DataKey?> FindKeyAsync(ObjectRecord version, CancellationToken cancellationToken) =>
        version.Encryption switch
        {
            null => null,
            { Mode: EncryptionMode.SseC } => throw new InvalidDataException(
                "it is encrypted with SSE-C, so copy it with a client that has the key"
            ),
            var encryption => await keys.FindServerManagedAsync(encryption, cancellationToken)
                ?? throw new InvalidDataException($"its encryption key {encryption.KeyId} is unavailable"),
        };

    /// <summary>Returns how many bytes <see cref="RestoreAsync"/> would write or link.</summary>
    public async ValueTask<long> CountBytesAsync(
        BucketRecord bucket,
        ObjectRecord source,
        CancellationToken cancellationToken
    ) =>
        BucketCompression.IsOn(bucket)
            ? await new PartReader(metadata).CountStoredBytesAsync(bucket, source, cancellationToken)
            : source.Size;

    /// <summary>
    /// Copies an earlier version to a new current version. The copy has the same parts, ETag, checksum and data key. Compressed data stays
    /// compressed while the bucket's compression is on.
    /// </summary>
    /// <param name="onCopied">Receives the stored size of each piece of data that has been copied.</param>
    /// <exception cref="InvalidDataException">The server cannot decrypt the version.</exception>
    public async Task<WriteOutcome> RestoreAsync(
        BucketRecord bucket,
        ObjectRecord latest,
        long sourceOrder,
        Action<long> onCopied,
        CancellationToken cancellationToken
    )
    {
        // Read the version again after registering, because garbage collection keeps only data that was still in use at registration.
        using var registration = readers.Enter(metadata.PublishedSequence);
        if (
            await metadata.FindVersionAsync(bucket.BucketId, latest.Key, sourceOrder, cancellationToken)
            is not { } source
        )
        {
            return new WriteOutcome(WriteStatus.VersionMissing);
        }

        registration.KeepOnly(HeldContent.Of(source));
        source = source with { StorageClass = classes.KeepOrStandard(source.StorageClass) };
        var copy = new Copy(bucket, latest, source, await FindKeyAsync(source, cancellationToken), onCopied);
        var outcome = await WriteAsync(BucketCompression.IsOn(bucket));
        return outcome.Status == WriteStatus.PreconditionFailed ? await WriteAsync(keepsCompression: false) : outcome;

        Task<WriteOutcome> WriteAsync(bool keepsCompression)
        {
            var attempt = copy with { KeepsCompression = keepsCompression };
            return source.UploadId is null
                ? PutAsync(attempt, cancellationToken)
                : UploadAsync(attempt, cancellationToken);
        }
    }

    private static WriteIfLatest<T> IfLatest<T>(
        BucketRecord bucket,
        ObjectRecord latest,
        MetadataCommand<T> write,
        T rejection
    ) =>
        new()
        {
            Time = write.Time,
            Bucket = bucket,
            Key = latest.Key,
            LatestOrder = latest.Order,
            Write = write,
            Rejection = rejection,
        };

    private async Task<WriteOutcome> PutAsync(Copy copy, CancellationToken cancellationToken)
    {
        var bucket = copy.Bucket;
        var source = copy.Source;
        var intent = events.ForServer(EventTypes.ObjectCreated, CopyEvent, bucket);
        var content = await CopyAsync(copy, source.Segments, offset: 0, source.Size, cancellationToken);
        var put = new PutObject
        {
            Event = intent,
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Object = RestoredVersion.Of(ScopeOf(bucket), source) with { Segments = content.Segments },
            InlineBody = content.InlineBody,
            VersionSalt = ObjectVersions.NewSalt(bucket),
        };
        var outcome = await blobs.CommitAsync(
            metadata,
            IfLatest(bucket, copy.Latest, WriteIfCompressing.Around(put, bucket, content.Segments), Changed),
            content,
            cancellationToken
        );
        events.OnCommitted(intent);
        return outcome;
    }

    private async Task<WriteOutcome> UploadAsync(Copy copy, CancellationToken cancellationToken)
    {
        var bucket = copy.Bucket;
        var key = copy.Source.Key;
        var record = RestoredVersion.Of(ScopeOf(bucket), copy.Source);
        var upload = await StagedUpload.PrepareAsync(metadata, time, bucket, key, UploadMark.Rewind, cancellationToken);
        var outcome = await upload.StartAsync(upload.Describe(bucket.OwnerId, record), cancellationToken);
        if (!outcome.IsDone)
        {
            return outcome;
        }

        var isCompleted = false;
        try
        {
            outcome = await CopyPartsAsync(copy, upload, record, cancellationToken);
            isCompleted = outcome.IsDone;
            return outcome;
        }
        finally
        {
            if (!isCompleted)
            {
                await upload.AbortAsync(CancellationToken.None);
            }
        }
    }

    private async Task<WriteOutcome> CopyPartsAsync(
        Copy copy,
        StagedUpload upload,
        ObjectRecord record,
        CancellationToken cancellationToken
    )
    {
        var bucket = copy.Bucket;
        var offset = 0L;
        var parts = new List<PartRecord>();
        foreach (
            var part in await new PartReader(metadata).ListAsync(
                copy.Source.UploadId!,
                after: 0,
                copy.Source.PartCount,
                cancellationToken
            )
        )
        {
            var content = await CopyAsync(copy, part.Segments, offset, part.Size, cancellationToken);
            var copied = part with
            {
                UploadId = upload.Id,
                Segments = content.Segments,
                Encryption = record.Encryption,
            };
            if (await upload.AddPartAsync(blobs, copied, content, cancellationToken) is { IsDone: false } rejected)
            {
                return rejected;
            }

            parts.Add(copied);
            offset += part.Size;
        }

        if (offset != record.Size)
        {
            throw new InvalidDataException("some of its parts are missing, so run 'bleepstore check'");
        }

        var complete = new CompleteUpload
        {
            Event = events.ForServer(EventTypes.ObjectCreated, CopyEvent, bucket),
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            UploadId = upload.Id,
            Object = record,
            Parts = [.. parts.Select(part => new ManifestPart(part.PartNumber, part.Size))],
            PartsDigest = CompleteUpload.DigestParts(parts),
            PartListDigest = SHA256.HashData(Encoding.UTF8.GetBytes(upload.Id)),
            VersionSalt = ObjectVersions.NewSalt(bucket),
        };
        var guarded = WriteIfCompressing.Around(complete, bucket, parts.SelectMany(part => part.Segments));
        var outcome = await metadata.ExecuteAsync(IfLatest(bucket, copy.Latest, guarded, Changed), cancellationToken);
        events.OnCommitted(complete.Event);
        return outcome;
    }

    private async Task<WrittenContent> CopyAsync(
        Copy copy,
        ImmutableArray<Segment> segments,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        if (copy.KeepsCompression && segments is [{ Compression: not null } compressed])
        {
            return await CopyCompressedAsync(copy, compressed, cancellationToken);
        }

        var bucket = copy.Bucket.Name;
        var key = copy.Source.Key;
        var isPart = copy.Source.UploadId is not null;
        WrittenContent written;
        var slices = segments.Select(SegmentSlice.Whole).ToList();
        var canLink = copy.Key is null && linker.CanLink(slices, copy.Source.StorageClass);
        if (canLink && await linker.TryLinkAsync(bucket, key, slices, cancellationToken) is { } linked)
        {
            written = linked;
        }
        else if (copy.Key is null && segments is [var only] && blobs.CanCopy(only, length, copy.Source.StorageClass))
        {
            written = await blobs.CopyAsync(bucket, key, only, offset: 0, length, isPart, cancellationToken);
        }
        else
        {
            await using var content = await reader.OpenAsync(copy.Source, offset, length, copy.Key, cancellationToken);
            written = await blobs.WriteAsync(
                bucket,
                key,
                copy.Source.StorageClass,
                content,
                length,
                isPart,
                copy.Key,
                cancellationToken
            );
        }

        copy.OnCopied(length);
        return written;
    }

    private async Task<WrittenContent> CopyCompressedAsync(
        Copy copy,
        Segment source,
        CancellationToken cancellationToken
    )
    {
        var storageClass = copy.Source.StorageClass;
        var canLink = blobs.IsPrimary(storageClass) && blobs.CanLink(source);
        var written = canLink ? await blobs.TryLinkAsync(source, cancellationToken) : null;
        if (written is null)
        {
            await using var stored = await reader.OpenStoredAsync(
                source,
                offset: 0,
                source.CompressedLength,
                cancellationToken
            );
            written = await blobs.WriteCompressedAsync(
                copy.Bucket.Name,
                copy.Source.Key,
                storageClass,
                source,
                stored,
                cancellationToken
            );
        }

        // The origin is the ID that a link to the uncompressed data would have had. It keeps the saving from being counted twice.
        var origin = ids.NextLink(new BlobId(source.FirstBlobId));
        copy.OnCopied(source.CompressedLength);
        return new WrittenContent([written with { OriginId = origin.Value }], default);
    }

    private sealed record Copy(
        BucketRecord Bucket,
        ObjectRecord Latest,
        ObjectRecord Source,
        DataKey? Key,
        Action<long> OnCopied,
        bool KeepsCompression = false
    );
}
