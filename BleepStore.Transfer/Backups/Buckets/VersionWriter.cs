using System.Collections.Immutable;
using System.Security.Cryptography;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Content.Compression;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>
/// Copies one version from a backup into a live bucket. Blobs and uploads get new IDs, because the original IDs may still be in use or be
/// queued for garbage collection. Encrypted data is copied as ciphertext, and compressed data stays compressed while the bucket's
/// compression is on.
/// </summary>
internal sealed class VersionWriter(
    IMetadataStore metadata,
    ContentWriter blobs,
    PackCatalog catalog,
    int format,
    BucketRecord bucket,
    TimeProvider time
)
{
    /// <summary>The key with which to encrypt a plain version. Its compressed data is expanded first.</summary>
    public DataKey? NewKey { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>Returns how many bytes <see cref="WriteAsync"/> writes to a bucket.</summary>
    public static long CountBytes(SnapshotVersion source, BucketRecord destination)
    {
        var segments = source.Parts.Append(source.Row).SelectMany(row => row.Segments);
        return source.Record.Size - (BucketCompression.IsOn(destination) ? segments.Sum(each => each.SavedLength) : 0);
    }

    /// <summary>Writes the data and commits the version.</summary>
    /// <exception cref="InvalidDataException">
    /// The data is missing or corrupt in the backup. The object in the bucket is unchanged.
    /// </exception>
    public async Task<WriteOutcome> WriteAsync(
        SnapshotVersion source,
        RestoreStep step,
        CancellationToken cancellationToken
    )
    {
        var compresses =
            NewKey is null && BucketCompression.IsOn(await metadata.FindBucketAsync(bucket.Name, cancellationToken));
        var outcome = await TryWriteAsync(source, step, compresses, cancellationToken);
        return outcome.Status == WriteStatus.PreconditionFailed
            ? await TryWriteAsync(source, step, keepsCompression: false, cancellationToken)
            : outcome;
    }

    private async Task<WriteOutcome> TryWriteAsync(
        SnapshotVersion source,
        RestoreStep step,
        bool keepsCompression,
        CancellationToken cancellationToken
    )
    {
        var version = source.Record with
        {
            Order = step.Order,
            StorageClass = step.StorageClass ?? source.Record.StorageClass,
            RestoreExpiry = null,
        };
        if (version.UploadId is not null)
        {
            return await WriteMultipartAsync(version, source.Parts, step, keepsCompression, cancellationToken);
        }

        var becomesCurrent =
            step.Mode == RestoreMode.NewVersion || step.LatestOrder is null || step.Order >= step.LatestOrder;
        var content = await CopyAsync(source.Row, version, becomesCurrent, keepsCompression, cancellationToken);
        var command = CreateCommand(version with { Segments = content.Segments }, step) with
        {
            InlineBody = content.InlineBody,
        };
        var guarded = WriteIfCompressing.Around(command, bucket, content.Segments);
        return await blobs.CommitAsync(metadata, guarded, content, cancellationToken);
    }

    private async Task<WriteOutcome> WriteMultipartAsync(
        ObjectRecord version,
        List<SnapshotRow> rows,
        RestoreStep step,
        bool keepsCompression,
        CancellationToken cancellationToken
    )
    {
        var upload = await StagedUpload.PrepareAsync(
            metadata,
            time,
            bucket,
            version.Key,
            mark: null,
            cancellationToken
        );
        var outcome = await upload.StartAsync(upload.Describe(version.Acl.OwnerId, version), cancellationToken);
        try
        {
            var parts = ImmutableArray.CreateBuilder<PartRecord>();
            foreach (var row in rows.TakeWhile(_ => outcome.IsDone))
            {
                var content = await CopyAsync(
                    row,
                    version,
                    isCurrentObject: false,
                    keepsCompression,
                    cancellationToken
                );
                parts.Add(
                    (PartRecord)row.Record with
                    {
                        UploadId = upload.Id,
                        Segments = content.Segments,
                        Encryption = version.Encryption,
                    }
                );
                outcome = await upload.AddPartAsync(blobs, parts[^1], content, cancellationToken);
            }

            var command = CreateCommand(version with { UploadId = upload.Id }, step) with
            {
                Parts = parts.ToImmutable(),
            };
            var guarded = WriteIfCompressing.Around(command, bucket, parts.SelectMany(part => part.Segments));
            return outcome.IsDone ? await metadata.ExecuteAsync(guarded, cancellationToken) : outcome;
        }
        finally
        {
            await upload.AbortAsync(CancellationToken.None);
        }
    }

    private async Task<WrittenContent> CopyAsync(
        SnapshotRow row,
        ObjectRecord version,
        bool isCurrentObject,
        bool keepsCompression,
        CancellationToken cancellationToken
    )
    {
        if (row.Segments is not [var segment, ..])
        {
            return WrittenContent.Empty;
        }

        if (row.Segments.Length > 1 && !row.Segments.All(each => each is { Kind: SegmentKind.Blob, IsVerbatim: true }))
        {
            throw new InvalidDataException(
                "its segments cannot be joined, which a bucket restore requires; restore the whole store instead"
            );
        }

        if (keepsCompression && segment.Compression is not null)
        {
            await using var compressed = new JoinedBlobStream(catalog, BackupBlob.AllOf(row, format));
            var blob = await blobs.WriteCompressedAsync(
                bucket.Name,
                version.Key,
                version.StorageClass,
                segment,
                compressed,
                cancellationToken
            );
            return new WrittenContent([blob], default);
        }

        var stored = ContentWriter.ToBlob(segment);
        var length = segment.Compression is null
            ? row.Segments.Sum(each => ContentWriter.ToBlob(each).Length)
            : segment.Length;
        await using Stream content =
            segment.Kind == SegmentKind.Inline
                ? new MemoryStream(InlineBody.Verify(stored.Id, row.InlineBody, stored.Length).ToArray())
                : OpenBlobs(row);

        // A gateway backend (remote object storage) can name a blob after the object's key. Allow that only for a current, unencrypted
        // object. For any other blob, pass isPart: true, which prevents such naming.
        var isPlain = segment.KeySalt.IsEmpty;
        var written = await blobs.WriteAsync(
            bucket.Name,
            version.Key,
            version.StorageClass,
            content,
            length,
            isPart: !(isCurrentObject && isPlain && NewKey is null),
            NewKey,
            cancellationToken
        );
        var keySalt = DataKey.PinBlobId(segment.KeySalt, new BlobId(segment.FirstBlobId));
        return isPlain
            ? written
            : written with
            {
                Segments =
                [
                    .. written.Segments.Select(copy => copy with { Length = segment.Length, KeySalt = keySalt }),
                ],
            };
    }

    private Stream OpenBlobs(SnapshotRow row)
    {
        var stored = new JoinedBlobStream(catalog, BackupBlob.AllOf(row, format));
        return row.Segments is [{ Compression: not null } only]
            ? new DecompressingStream(stored, only, offset: 0, only.Length)
            : stored;
    }

    private RestoreVersion CreateCommand(ObjectRecord version, RestoreStep step) =>
        new()
        {
            Time = time.GetUtcNow(),
            Bucket = bucket,
            Version = version,
            Mode = step.Mode,
            Event = Event,
            LatestOrder = step.LatestOrder,
            VersionSalt = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))),
        };
}
