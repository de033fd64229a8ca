using BleepStore.Common;
using BleepStore.Maintenance.Background;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The last fsck phase: reports blobs that the metadata does not reference. It never deletes them, even when repairing.</summary>
internal sealed class OrphanCheck(FsckScope scope)
{
    private const int BlobsPerBatch = 1000;

    public async ValueTask RunAsync(CancellationToken cancellationToken)
    {
        scope.Run.Begin("blobs on disk");
        await CheckAsync(scope.Storage, scope.Run.GetTotals().Blobs, cancellationToken);
        foreach (var tier in scope.Settings.Tiers?.All.Where(each => scope.Tiers.MayList(each.Name)) ?? [])
        {
            try
            {
                scope.Run.Begin($"blobs in tier {tier.Name}");
                await tier.CheckAsync(cancellationToken);
                if (tier is { IsOwned: false, IsReadable: true })
                {
                    // Every blob that the owner has added since the copy would look unreferenced.
                    scope.Run.AddLimitation(
                        $"Unreferenced blobs in tier {tier.Name} are not reported, because this metadata does not own the tier"
                    );
                    continue;
                }

                await CheckAsync(
                    tier.IsOwned ? tier : throw new StorageUnavailableException(tier.Problem ?? ""),
                    expected: 0,
                    cancellationToken
                );
            }
            catch (StorageUnavailableException e)
            {
                scope.Tiers.RecordOutage(tier.Name, e.Message);
            }
        }
    }

    private async ValueTask CheckAsync(IObjectStorage storage, long expected, CancellationToken cancellationToken)
    {
        var seen = 0L;
        var batch = new List<StoredBlob>(BlobsPerBatch);
        try
        {
            await foreach (var blob in storage.ListAsync(cancellationToken))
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
            if (!scope.Settings.OmitsOfflineDisks)
            {
                scope.Run.AddLimitation($"{e.Message} Unreferenced blobs on those disks are not reported.");
            }
        }
        catch (Exception e)
            when (e is UnauthorizedAccessException or DirectoryNotFoundException
                || DamageRule.IsMediaError(e)
                || (e is StorageUnavailableException && storage == scope.Storage)
            )
        {
            scope.Run.AddGap($"the search for unreferenced blobs failed: {e.Message}");
            return;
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
                var place = StorageTier.NameIn(blob.Backend) is { } tier ? $" in tier {tier}" : "";
                var detail =
                    $"the metadata does not reference these {blob.Length} bytes{place}; kept (see 'bleepstore orphans list')";
                scope.Run.Report(new Finding(FindingKind.BlobOrphan, ObjectLocation.Unknown, detail, blob.Id));
            }
        }
    }
}
