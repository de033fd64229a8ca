using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Tiers;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>One write of a bucket restore.</summary>
/// <param name="Order">Identifies the version to insert or repair by its position in the object's history. Higher is newer.</param>
/// <param name="LatestOrder">
/// The position of the object's latest version at planning time. See <see cref="RestoreVersion.LatestOrder"/>.
/// </param>
/// <param name="StorageClass">The class of the version to repair, which it keeps. Null for the class in the snapshot.</param>
internal readonly record struct RestoreStep(
    RestoreMode Mode,
    long Order,
    long? LatestOrder,
    string? StorageClass = null
);

/// <summary>Compares a version in a snapshot with the store's versions of the same object, and decides what to write.</summary>
internal sealed class RestorePlanner(IMetadataStore metadata, ObjectReader reader, RestoreKeys keys, StorageTiers tiers)
{
    /// <summary>
    /// Returns the writes to perform. <c>IsConflict</c> is true if fully restoring the version would replace data that differs from the
    /// snapshot.
    /// </summary>
    /// <param name="bucket">The destination bucket, or null if it does not exist and this is a dry run.</param>
    public async Task<(List<RestoreStep> Steps, bool IsConflict)> PlanAsync(
        BucketRecord? bucket,
        SnapshotVersion source,
        bool overwrite,
        CancellationToken cancellationToken
    )
    {
        var version = source.Record;
        if (
            bucket is null
            || await metadata.FindLatestVersionAsync(bucket.BucketId, version.Key, cancellationToken) is not { } latest
        )
        {
            return ([new RestoreStep(RestoreMode.Original, version.Order, LatestOrder: null)], false);
        }

        var steps = new List<RestoreStep>();
        var existing = await metadata.FindVersionAsync(
            bucket.BucketId,
            version.Key,
            version.VersionId,
            cancellationToken
        );
        if (existing is null && version.Order > latest.Order)
        {
            // A user may have removed this delete marker to recover the object. Restoring the marker would hide the object again.
            return version.IsDeleteMarker && !latest.IsDeleteMarker
                ? ([], true)
                : ([new RestoreStep(RestoreMode.Original, version.Order, latest.Order)], false);
        }

        if (existing is null)
        {
            steps.Add(new RestoreStep(RestoreMode.Original, version.Order, latest.Order));
        }

        var wasCurrent = source.Row.Kind == SnapshotRowKind.CurrentObject;
        foreach (
            var copy in new[] { existing, wasCurrent ? latest : null }
                .OfType<ObjectRecord>()
                .DistinctBy(copy => copy.Order)
        )
        {
            if (HasSameContent(copy, version) && await IsCorruptAsync(copy, cancellationToken))
            {
                if (!overwrite && !keys.KeepsEncryption(copy, version, bucket))
                {
                    return (steps, true);
                }

                steps.Add(new RestoreStep(RestoreMode.Repair, copy.Order, latest.Order, copy.StorageClass));
            }
        }

        if (!wasCurrent || HasSameContent(latest, version) || (!overwrite && IsReencrypted(latest, version)))
        {
            return (steps, !wasCurrent && existing is not null && !HasSameContent(existing, version));
        }

        var replacesData = !latest.IsDeleteMarker || await ReplacesHiddenDataAsync(bucket, version, cancellationToken);
        return replacesData && !overwrite
            ? (steps, true)
            : ([.. steps, new RestoreStep(RestoreMode.NewVersion, version.Order, latest.Order)], false);
    }

    // If versioning is off or suspended, a write replaces the key's null version. Even when the latest version is a delete marker, an
    // older null version may hold data that the write would destroy.
    private async Task<bool> ReplacesHiddenDataAsync(
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        if (bucket.Versioning == VersioningState.Enabled)
        {
            return false;
        }

        var hidden = await metadata.FindVersionAsync(
            bucket.BucketId,
            version.Key,
            ObjectRecord.NullVersion,
            cancellationToken
        );
        if (hidden is not { IsDeleteMarker: false })
        {
            return false;
        }

        var isSameAsSnapshot = HasSameContent(hidden, version) && keys.KeepsEncryption(hidden, version, bucket);
        return !isSameAsSnapshot;
    }

    private static bool HasSameContent(ObjectRecord x, ObjectRecord y) =>
        (x.IsDeleteMarker, x.ETag, x.Size) == (y.IsDeleteMarker, y.ETag, y.Size);

    // The ETag of an SSE-KMS object depends on its key, so a copy to another key changes it.
    private static bool IsReencrypted(ObjectRecord x, ObjectRecord y) =>
        (x.Encryption?.Mode, y.Encryption?.Mode) is (EncryptionMode.SseKms, EncryptionMode.SseKms)
        && x.Encryption?.KeyId != y.Encryption?.KeyId
        && x.Checksum is not null
        && (x.Size, x.Checksum) == (y.Size, y.Checksum);

    // If a client deletes the version while this method reads it, the method returns true. That is harmless: the repair command finds that
    // the version no longer exists and does nothing.
    private async Task<bool> IsCorruptAsync(ObjectRecord version, CancellationToken cancellationToken)
    {
        Segment? current = null;
        try
        {
            await foreach (var (segment, _, _) in reader.SegmentsAsync(version, 0, version.Size, cancellationToken))
            {
                current = segment;
                await using var content = await reader.OpenStoredAsync(
                    segment,
                    0,
                    ContentWriter.ToBlob(segment).Length,
                    cancellationToken
                );
                await content.CopyToAsync(Stream.Null, cancellationToken);
            }

            return false;
        }
        catch (StorageUnavailableException e) when (current is { } failed)
        {
            if (await IsOutageAsync(failed, e, cancellationToken))
            {
                throw;
            }

            return true;
        }
        catch (Exception e) when (e is BlobCorruptException or InvalidDataException)
        {
            return true;
        }
    }

    private async Task<bool> IsOutageAsync(
        Segment segment,
        StorageUnavailableException error,
        CancellationToken cancellationToken
    ) =>
        segment.Tier is { } tier
            ? await tiers.IsOutageAsync(tier, error, cancellationToken)
            : reader.PrimaryStorage is not PoolObjectStorage pool
                || !await StorageOutage.NeedsFailedDisksAsync(pool, ContentWriter.ToBlob(segment), cancellationToken);
}
