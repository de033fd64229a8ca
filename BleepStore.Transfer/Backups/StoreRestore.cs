using System.Collections.Concurrent;
using System.Collections.Immutable;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Local;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Migration;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Restores a snapshot into an empty store, which can use any metadata engine and storage backend. Restores the metadata rows first,
/// and then the blobs under their original IDs. Reports each object whose data is missing or corrupt in the backup.
/// </summary>
/// <param name="storage">The primary storage.</param>
/// <param name="tiers">The empty tiers that receive their data. The data of all other tiers goes to primary storage.</param>
internal sealed class StoreRestore(BackupRepository repository, IMetadataStore metadata, IObjectStorage storage, StorageTiers tiers, TimeProvider time)
{
    private const int RowsPerCommand = 400;

    private readonly ConcurrentQueue<BlobPlace> _written = [];
    private readonly Dictionary<long, string> _buckets = [];

    /// <summary>Restores the snapshot. Everything is durable on return.</summary>
    public async Task RunAsync(SnapshotManifest manifest, CheckRun progress, CancellationToken cancellationToken)
    {
        progress.Begin("metadata");
        using var pending = new BackupBlobSet(keepsIds: true);
        await RestoreRowsAsync(manifest, pending, progress, cancellationToken);
        await metadata.ExecuteAsync(
            new UpdateProperty { Time = time.GetUtcNow(), Name = ReplicationProgress.RestoredProperty, Expected = null, Value = manifest.Name },
            cancellationToken);

        progress.Begin("objects", manifest.Bytes);
        using var catalog = new PackCatalog(repository);
        await catalog.LoadAsync(cancellationToken);
        await PackScan.RunAsync(catalog, pending, RestoreBlobAsync, progress, cancellationToken);
        await SaveLocationsAsync(minimum: 1, cancellationToken);

        progress.Begin("checking for missing objects");
        await SnapshotCheck.RunAsync(repository, manifest, blob => !pending.Contains(blob), progress.Report, cancellationToken);
    }

    private async Task RestoreRowsAsync(SnapshotManifest manifest, BackupBlobSet blobs, CheckRun progress, CancellationToken cancellationToken)
    {
        var rows = new RowRestorer(metadata, time);

        // A pool's blob needs a locator. A pool also accepts the blobs of a single directory, which have none.
        var redirection = new TierRedirection(
            tier => tiers.Find(tier) is not null, storage.Name == PoolRows.Backend ? LocalObjectStorage.BackendName : storage.Name);
        await foreach (var row in repository.ReadRowsAsync(manifest.Metadata, cancellationToken))
        {
            if (row.Record is BucketRecord bucket)
            {
                _buckets[bucket.BucketId] = bucket.Name;
            }
            else if (row.Record is ObjectRecord or PartRecord)
            {
                progress.CountRecord();
            }

            foreach (var blob in BackupBlob.AllOf(row, manifest.Format))
            {
                blobs.Add(blob);
            }

            foreach (var ready in redirection.Add(row))
            {
                await rows.AddAsync(ready, cancellationToken);
            }
        }

        await rows.FlushAsync(cancellationToken);
    }

    private async Task RestoreBlobAsync(BackupBlob blob, Stream content, CancellationToken cancellationToken)
    {
        var owner = await metadata.FindBlobOwnerAsync(blob.Id.Value, cancellationToken) ?? throw new InvalidDataException($"Blob {blob.Id} has no owner row.");
        var address = new BlobAddress(_buckets.GetValueOrDefault(owner.BucketId, ""), owner.Key ?? "", new BlobId(owner.BlobId), owner.UploadId is not null);
        var place = Segment.TierOf(owner.Backend) is { } tier ? tiers.Require(tier) : storage;
        if (place is GatewayObjectStorage { Naming: ObjectNaming.Key })
        {
            address = address with { IsPart = !await IsWholeObjectAsync(owner, cancellationToken) };
        }

        var written = await place.WriteAsync(address, content, blob.Length, cancellationToken);
        _written.Enqueue(new BlobPlace(owner.BlobId, written.Backend, written.Locator, written.StoredLength));
        await SaveLocationsAsync(RowsPerCommand, cancellationToken);
    }

    private async Task SaveLocationsAsync(int minimum, CancellationToken cancellationToken)
    {
        while (_written.Count >= minimum)
        {
            var batch = ImmutableArray.CreateBuilder<BlobPlace>();
            while (batch.Count < RowsPerCommand && _written.TryDequeue(out var location))
            {
                batch.Add(location);
            }

            await metadata.ExecuteAsync(new MoveBlobs { Time = time.GetUtcNow(), Places = batch.ToImmutable() }, cancellationToken);
        }
    }

    /// <summary>
    /// Returns true if the blob is an entire, unencrypted, current object. A gateway backend (remote object storage) may name only these
    /// blobs after the object's key.
    /// </summary>
    private async ValueTask<bool> IsWholeObjectAsync(BlobOwner owner, CancellationToken cancellationToken)
        => owner.Key is { } key
            && await metadata.FindObjectAsync(owner.BucketId, key, cancellationToken) is { } current
            && current.Order == owner.Order
            && current.Segments is [{ KeySalt.IsEmpty: true }];
}
