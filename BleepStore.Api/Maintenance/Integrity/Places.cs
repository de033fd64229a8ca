using BleepStore.Metadata.Records;

namespace BleepStore.Api.Maintenance.Integrity;

/// <summary>
/// Maps bucket and upload IDs to names for reports. The store has no such index, so the first upload lookup scans all versions. That happens only
/// when a part has a finding.
/// </summary>
internal sealed class Places(StoreWalk walk)
{
    private readonly Dictionary<long, string> _buckets = [];
    private readonly HashSet<long> _missingBuckets = [];
    private Dictionary<string, Place>? _uploads;

    /// <summary>Returns the object or part that owns a blob.</summary>
    public async ValueTask<Place> OfAsync(BlobOwner owner, OwnedPiece? piece, CancellationToken cancellationToken)
    {
        if (owner.Key is { } key)
        {
            return new Place(await FindBucketAsync(owner.BucketId, cancellationToken), key, piece?.Object?.VersionId);
        }

        var uploadId = owner.UploadId ?? "";
        _uploads ??= await WalkUploadsAsync(cancellationToken);
        var place = _uploads.GetValueOrDefault(uploadId, Place.Nowhere);
        return place with { UploadId = uploadId, PartNumber = owner.PartNumber };
    }

    /// <summary>The name of a bucket; null when it does not exist.</summary>
    public async ValueTask<string?> FindBucketAsync(long bucketId, CancellationToken cancellationToken)
    {
        // Bucket IDs are never reused, so misses can be cached.
        if (!_buckets.TryGetValue(bucketId, out var name) && !_missingBuckets.Contains(bucketId))
        {
            await foreach (var bucket in walk.BucketsAsync(cancellationToken))
            {
                _buckets[bucket.BucketId] = bucket.Name;
            }

            if (!_buckets.TryGetValue(bucketId, out name))
            {
                _missingBuckets.Add(bucketId);
            }
        }

        return name;
    }

    private async ValueTask<Dictionary<string, Place>> WalkUploadsAsync(CancellationToken cancellationToken)
    {
        var uploads = new Dictionary<string, Place>(StringComparer.Ordinal);
        await foreach (var bucket in walk.BucketsAsync(cancellationToken))
        {
            await foreach (var upload in walk.UploadsAsync(bucket.BucketId, cancellationToken))
            {
                uploads[upload.UploadId] = new Place(bucket.Name, upload.Key);
            }

            await foreach (var page in walk.VersionsAsync(bucket.BucketId, cancellationToken))
            {
                foreach (var record in page.Select(row => row.Version).Where(record => record.UploadId is not null))
                {
                    uploads[record.UploadId!] = new Place(bucket.Name, record.Key, record.VersionId);
                }
            }
        }

        return uploads;
    }
}
