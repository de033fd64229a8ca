using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Lists buckets, versions, uploads and parts, one page at a time. Only the blobs that the current page references are protected from
/// garbage collection, so a slow caller does not delay the deletion of other blobs.
/// </summary>
/// <param name="readAhead">Loads related rows for each page before the page is returned.</param>
internal sealed class StoreScanner(IMetadataStore metadata, ReaderRegistry readers, MetadataReadAhead? readAhead = null)
{
    public const int RecordsPerPage = 200;

    public IAsyncEnumerable<BucketRecord> BucketsAsync(CancellationToken cancellationToken) =>
        metadata.EnumerateBucketsAsync(cancellationToken);

    /// <summary>All versions of a bucket's objects, and its delete markers.</summary>
    public IAsyncEnumerable<ImmutableArray<ListedVersion>> VersionsAsync(
        long bucketId,
        CancellationToken cancellationToken
    ) => VersionsAsync(bucketId, after: null, cancellationToken);

    /// <summary>The versions and delete markers of the keys that follow <paramref name="after"/>.</summary>
    public async IAsyncEnumerable<ImmutableArray<ListedVersion>> VersionsAsync(
        long bucketId,
        string? after,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var query = new VersionListQuery(
            Prefix: "",
            Delimiter: "",
            KeyMarker: after,
            VersionIdMarker: null,
            RecordsPerPage
        );
        while (query is not null)
        {
            // The reader must be registered before the page is read, and until the caller has finished with it.
            using var reader = readers.Enter(metadata.PublishedSequence);
            var page = await metadata.ListVersionsAsync(bucketId, query, cancellationToken);
            reader.KeepOnly(HeldContent.Of([.. page.Versions.Select(row => row.Version)]));
            if (readAhead is not null)
            {
                await readAhead.LoadAsync(bucketId, page.Versions, cancellationToken);
            }

            yield return page.Versions;
            query = query.After(page);
        }
    }

    /// <summary>The open uploads of a bucket.</summary>
    public async IAsyncEnumerable<UploadRecord> UploadsAsync(
        long bucketId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (
            var page in metadata.EnumerateUploadPagesAsync(bucketId, prefix: "", RecordsPerPage, cancellationToken)
        )
        {
            if (readAhead is not null)
            {
                await readAhead.LoadAsync(page.Uploads, cancellationToken);
            }

            foreach (var record in page.Uploads)
            {
                yield return record;
            }
        }
    }

    /// <summary>The parts of an open or completed upload.</summary>
    public async IAsyncEnumerable<ImmutableArray<PartRecord>> PartsAsync(
        string uploadId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        // A page that is not full should be the last one. Query once more anyway, to detect rows stored under the wrong part number. Skip
        // the extra query if several servers share the database, because it would cost one network round trip per upload.
        var after = 0;
        var count = RecordsPerPage;
        while (count == RecordsPerPage || !metadata.IsShared)
        {
            using var reader = readers.Enter(metadata.PublishedSequence);
            var page = await (
                readAhead?.ListPartsAsync(uploadId, after, cancellationToken)
                ?? metadata.ListPartsAsync(uploadId, after, RecordsPerPage, cancellationToken)
            );
            if (page.IsEmpty)
            {
                yield break;
            }

            if (page[^1].PartNumber <= after)
            {
                throw new InvalidDataException($"The parts of upload {uploadId} are out of order.");
            }

            reader.KeepOnly(HeldContent.Of([.. page.SelectMany(part => part.Segments)]));
            yield return page;
            after = page[^1].PartNumber;
            count = page.Length;
        }
    }
}
