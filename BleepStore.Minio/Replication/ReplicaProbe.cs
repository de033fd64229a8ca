using System.Collections.Concurrent;
using BleepStore.Metadata.Records;
using BleepStore.Minio.Requests;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio.Replication;

/// <summary>Handles the HeadObject request by which MinIO asks whether a version has arrived.</summary>
internal sealed class ReplicaProbe(HeadObject head, ShownMarkers markers) : IS3Handler
{
    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var versionId = request.Query[ObjectVersions.Parameter];
        if (request.DeleteMarker is { } marker && marker.VersionId == versionId && request.Header(MinioHeaders.CheckReady) is not null)
        {
            markers.Add(request.Bucket, marker);
        }

        // Until the first replica arrives, the bucket takes MinIO's version IDs for malformed, which MinIO would treat as a failure.
        var response = request is { Object: null, DeleteMarker: null } && versionId is not null
            ? S3Errors.NoSuchVersion.With("Key", request.Key).With("VersionId", versionId)
            : await head.HandleAsync(request, cancellationToken);
        return response.With("x-minio-replication-ready", "true");
    }
}

/// <summary>
/// The delete markers that MinIO has just been told exist. MinIO adds and removes a marker with the same request, but it does not add a marker
/// that it has seen.
/// </summary>
internal sealed class ShownMarkers(TimeProvider time)
{
    private const int MaxCount = 10_000;

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<(long BucketId, string VersionId), long> _shown = new();

    public void Add(BucketRecord bucket, ObjectRecord marker)
    {
        if (_shown.Count >= MaxCount)
        {
            _shown.Clear();
        }

        _shown[(bucket.BucketId, marker.VersionId)] = time.GetTimestamp();
    }

    public bool Contains(BucketRecord bucket, ObjectRecord marker)
        => _shown.TryGetValue((bucket.BucketId, marker.VersionId), out var shownAt) && time.GetElapsedTime(shownAt) < Lifetime;
}
