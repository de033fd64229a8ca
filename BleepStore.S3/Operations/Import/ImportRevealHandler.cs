using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Makes a version that the source serves current again, by removing the delete markers that lifecycle rules put above it. Changes nothing if
/// anything else is above the version, because a client wrote that.
/// </summary>
internal sealed class ImportRevealHandler(
    IMetadataStore metadata,
    TimeProvider time,
    IDeletionObserver? deletions = null
) : IS3Handler
{
    private const int PageSize = 8;

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var bucket = await ImportProtocol.GetBucketAsync(metadata, request, cancellationToken);
        var markers = await ListHidingMarkersAsync(
            bucket,
            ImportProtocol.ReadVersion(request).Version,
            cancellationToken
        );
        foreach (var marker in markers)
        {
            var command = new ChangeImportedVersion
            {
                Time = time.GetUtcNow(),
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Expected = marker,
                Changed = null,
            };
            var outcome = await deletions.ObserveAsync(
                new DeletionSource("import", bucket.Name, request),
                new ObjectToDelete(marker.Key, VersionId: marker.VersionId),
                marker.IsDeleteMarker,
                () => metadata.ExecuteAsync(command, cancellationToken)
            );
            if (!outcome.IsDone)
            {
                return ImportProtocol.Respond(outcome.Status, bucket, []);
            }
        }

        var response = new VersionResponse([], UploadId: null) { IsRevealed = markers.Count > 0 };
        return ImportProtocol.Respond(response, ImportJson.Default.VersionResponse);
    }

    private async Task<List<ObjectRecord>> ListHidingMarkersAsync(
        BucketRecord bucket,
        ObjectRecord wanted,
        CancellationToken cancellationToken
    )
    {
        var markers = new List<ObjectRecord>();
        var history = metadata
            .EnumerateVersionsAsync(bucket.BucketId, wanted.Key, PageSize, cancellationToken)
            .TakeWhile(version => version.Key == wanted.Key);
        await foreach (var version in history)
        {
            if (!await ImportedExpiries.IsExpiryMarkerAsync(metadata, bucket.BucketId, version, cancellationToken))
            {
                return (version.VersionId, version.Order) == (wanted.VersionId, wanted.Order) ? markers : [];
            }

            markers.Add(version);
        }

        return [];
    }
}
