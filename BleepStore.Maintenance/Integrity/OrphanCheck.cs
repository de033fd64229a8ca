using BleepStore.Maintenance.Background;
using BleepStore.Storage;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The last fsck phase: reports blobs that the metadata does not reference. It never deletes them, even when repairing.</summary>
internal sealed class OrphanCheck(FsckScope scope)
{
    private const int BlobsPerBatch = 1000;

    public async ValueTask RunAsync(CancellationToken cancellationToken)
    {
        scope.Run.Begin("blobs on disk");
        var expected = scope.Run.GetTotals().Blobs;
        var seen = 0L;
        var batch = new List<StoredBlob>(BlobsPerBatch);
        try
        {
            await foreach (var blob in scope.Storage.ListAsync(cancellationToken))
            {
                scope.Run.Advance(++seen, expected);
                batch.Add(blob);
                if (batch.Count == BlobsPerBatch)
                {
                    await CheckAsync(batch, cancellationToken);
                    batch.Clear();
                }
            }
        }
        catch (StorageUnavailableException e) when (e.IsPartialListing)
        {
            scope.Run.AddLimitation($"{e.Message} Unreferenced blobs on those disks are not reported.");
        }

        await CheckAsync(batch, cancellationToken);
    }

    private async ValueTask CheckAsync(List<StoredBlob> blobs, CancellationToken cancellationToken)
    {
        var candidates = blobs.FindAll(blob => !scope.IsInFlight(blob.Id) && !scope.Disputed.Contains(blob.Id.Value));
        var unreferenced = await OrphanScanner.FindUnreferencedAsync(scope.Metadata, candidates, cancellationToken);
        var garbage = await scope.Garbage.BlobsAsync(cancellationToken);
        foreach (var blob in unreferenced.Where(blob => !garbage.Contains(blob.Id.Value)))
        {
            if (await OrphanScanner.ExistsAsync(scope.Storage, blob, cancellationToken))
            {
                var detail = $"the metadata does not reference these {blob.Length} bytes; kept (see 'bleepstore orphans list')";
                scope.Run.Report(new Finding(FindingKind.BlobOrphan, ObjectLocation.Unknown, detail, blob.Id));
            }
        }
    }
}
