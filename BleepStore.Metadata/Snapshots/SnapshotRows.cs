using System.Runtime.CompilerServices;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Snapshots;

/// <summary>
/// Reads all user-visible state from a snapshot (see <see cref="IMetadataStore.OpenSnapshotAsync"/>) in a deterministic order.
/// <see cref="Commands.RestoreRows"/> loads the rows into an empty store of any engine.
/// </summary>
/// <remarks>
/// Omits state that a restored store rebuilds or does not need: counters, the blob-to-object index, blob counts per backend, the garbage
/// collection queue, startup records, pending events, the lifecycle checkpoint, and idempotency records. The idempotency records of
/// completed uploads are an exception and are included. Store properties are not rows, and each kind of move selects its own.
/// </remarks>
internal static class SnapshotRows
{
    private const int PageSize = 500;

    /// <summary>Reads all rows. Each upload precedes its parts, and <see cref="SnapshotNumbers"/> comes last.</summary>
    public static async IAsyncEnumerable<SnapshotRow> ReadAsync(
        IMetadataStore snapshot,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (var row in ReadIdentitiesAsync(snapshot, cancellationToken))
        {
            yield return row;
        }

        var lastOrder = 0L;
        var lastBucketId = 0L;
        await foreach (var bucket in snapshot.EnumerateBucketsAsync(cancellationToken))
        {
            lastBucketId = Math.Max(lastBucketId, bucket.BucketId);
            yield return await ReadBucketAsync(snapshot, bucket, cancellationToken);
            await foreach (var row in ReadVersionsAsync(snapshot, bucket.BucketId, cancellationToken))
            {
                lastOrder = Math.Max(lastOrder, (row.Record as ObjectRecord)?.Order ?? 0);
                yield return row;
            }

            await foreach (var row in ReadUploadsAsync(snapshot, bucket.BucketId, cancellationToken))
            {
                yield return row;
            }
        }

        yield return new SnapshotRow(SnapshotRowKind.Numbers, new SnapshotNumbers(lastOrder, lastBucketId));
    }

    /// <summary>Reads only the rows for store-managed encryption keys, credentials, accounts and identities.</summary>
    public static async IAsyncEnumerable<SnapshotRow> ReadIdentitiesAsync(
        IMetadataStore snapshot,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var key in await snapshot.ListStoreKeysAsync(cancellationToken))
        {
            yield return new SnapshotRow(SnapshotRowKind.StoreKey, key);
        }

        await foreach (var credential in snapshot.EnumerateCredentialsAsync(cancellationToken))
        {
            yield return new SnapshotRow(SnapshotRowKind.Credential, credential);
        }

        for (
            string? after = null;
            await snapshot.ListAccountsAsync(after, PageSize, cancellationToken) is { IsEmpty: false } page;

        )
        {
            foreach (var account in page)
            {
                yield return new SnapshotRow(SnapshotRowKind.Account, account);
                foreach (var kind in Enum.GetValues<IdentityKind>().Append(IdentityRecord.RemoteTargetKind))
                {
                    await foreach (
                        var identity in snapshot.EnumerateIdentitiesAsync(
                            account.Id,
                            kind,
                            after: null,
                            cancellationToken
                        )
                    )
                    {
                        yield return new SnapshotRow(SnapshotRowKind.Identity, identity);
                    }
                }
            }

            after = page[^1].Id;
        }
    }

    /// <summary>
    /// Returns a bucket's row. Its log of permanent deletions stays behind, so the row has the time of the last one, which keeps a rewind
    /// from trusting the history before it.
    /// </summary>
    public static async ValueTask<SnapshotRow> ReadBucketAsync(
        IMetadataStore snapshot,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var log = RemovalEntry.AreaOf(bucket.BucketId);
        if (
            bucket.Versioning != VersioningState.Unversioned
            && await snapshot.ListPropertiesAsync(log, after: null, limit: 1, cancellationToken) is [var newest]
        )
        {
            bucket = FormerLifecycle.WithGap(bucket, RemovalEntry.Parse(newest.Value).RemovedAt);
        }

        return new SnapshotRow(SnapshotRowKind.Bucket, bucket);
    }

    private static async IAsyncEnumerable<SnapshotRow> ReadVersionsAsync(
        IMetadataStore snapshot,
        long bucketId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var key = (string?)null;
        var version = (string?)null;
        do
        {
            var page = await snapshot.ListVersionsAsync(
                bucketId,
                new VersionListQuery("", "", key, version, PageSize),
                cancellationToken
            );
            foreach (var (record, isLatest) in page.Versions)
            {
                var kind = isLatest && !record.IsDeleteMarker ? SnapshotRowKind.CurrentObject : SnapshotRowKind.Version;
                var inline = await ReadInlineAsync(snapshot, record.Segments, cancellationToken);
                yield return new SnapshotRow(kind, record) { BucketId = bucketId, InlineBody = inline };
                if (record.UploadId is { } uploadId)
                {
                    await foreach (var row in ReadCompletedAsync(snapshot, uploadId, cancellationToken))
                    {
                        yield return row with
                        {
                            BucketId = bucketId,
                            Key = record.Key,
                        };
                    }
                }
            }

            key = page.NextKeyMarker;
            version = page.NextVersionIdMarker;
        } while (key is not null);
    }

    /// <summary>Reads a completed upload's manifest, parts and result. Parts that are not in the manifest are garbage and are skipped.</summary>
    private static async IAsyncEnumerable<SnapshotRow> ReadCompletedAsync(
        IMetadataStore snapshot,
        string uploadId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var listed = new HashSet<int>();
        for (
            var number = 0;
            await snapshot.FindManifestChunkAsync(uploadId, chunk: number, cancellationToken) is { } chunk;
            number++
        )
        {
            listed.UnionWith(chunk.Parts.Select(part => part.PartNumber));
            yield return new SnapshotRow(SnapshotRowKind.ManifestChunk, chunk);
        }

        await foreach (var part in ReadPartsAsync(snapshot, uploadId, cancellationToken))
        {
            if (listed.Contains(((PartRecord)part.Record).PartNumber))
            {
                yield return part;
            }
        }

        if (await snapshot.FindCompletedUploadAsync(uploadId, cancellationToken) is { } completed)
        {
            yield return new SnapshotRow(SnapshotRowKind.CompletedUpload, completed);
        }
    }

    private static async IAsyncEnumerable<SnapshotRow> ReadUploadsAsync(
        IMetadataStore snapshot,
        long bucketId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var key = (string?)null;
        var upload = (string?)null;
        do
        {
            var page = await snapshot.ListUploadsAsync(
                bucketId,
                new UploadListQuery("", "", key, upload, PageSize),
                cancellationToken
            );
            foreach (var record in page.Uploads)
            {
                yield return new SnapshotRow(SnapshotRowKind.Upload, record);
                var parts = new List<SnapshotRow>();
                await foreach (var part in ReadPartsAsync(snapshot, record.UploadId, cancellationToken))
                {
                    parts.Add(part with { BucketId = bucketId, Key = record.Key });
                }

                // Sort by time, because the last part restored sets the upload's last activity time.
                foreach (var part in parts.OrderBy(part => ((PartRecord)part.Record).LastModified))
                {
                    yield return part;
                }
            }

            (key, upload) = page.IsTruncated ? (page.NextKeyMarker, page.NextUploadIdMarker) : (null, null);
        } while (key is not null);
    }

    private static async IAsyncEnumerable<SnapshotRow> ReadPartsAsync(
        IMetadataStore snapshot,
        string uploadId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        for (
            var after = 0;
            await snapshot.ListPartsAsync(uploadId, after, PageSize, cancellationToken) is { IsEmpty: false } page;
            after = page[^1].PartNumber
        )
        {
            foreach (var part in page)
            {
                yield return new SnapshotRow(SnapshotRowKind.Part, part)
                {
                    InlineBody = await ReadInlineAsync(snapshot, part.Segments, cancellationToken),
                };
            }
        }
    }

    // Reads object data that is stored in the metadata. If the data is missing, the object is corrupt, but the snapshot continues without
    // the data. The restored store then reports the corruption when the object is read, just as the original store does.
    private static async ValueTask<ReadOnlyMemory<byte>> ReadInlineAsync(
        IMetadataStore snapshot,
        System.Collections.Immutable.ImmutableArray<Segment> segments,
        CancellationToken cancellationToken
    ) =>
        segments.FirstOrDefault(segment => segment.Kind == SegmentKind.Inline) is { } inline
            ? await snapshot.FindInlineBodyAsync(inline.BlobId, cancellationToken) ?? default
            : default;
}
