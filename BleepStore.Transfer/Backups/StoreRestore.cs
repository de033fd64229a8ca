using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Local;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Salvage;
using BleepStore.Transfer.MetadataExportImport;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Restores a snapshot into an empty store, which can use any metadata engine and storage backend. Restores the metadata rows first,
/// and then the blobs under their original IDs. Reports each object whose data is missing or corrupt in the backup.
/// </summary>
/// <param name="storage">The primary storage.</param>
/// <param name="tiers">The empty tiers that receive their data. The data of all other tiers goes to primary storage.</param>
internal sealed class StoreRestore(
    BackupRepository repository,
    IMetadataStore metadata,
    IObjectStorage storage,
    StorageTiers tiers,
    TimeProvider time
)
{
    private const int RowsPerCommand = 400;
    private const int ConcurrentJoins = 3;

    private readonly ConcurrentQueue<BlobPlace> _written = [];
    private readonly Dictionary<long, string> _buckets = [];
    private bool _hasJoinedCopies;
    private long _keptBytes;

    /// <summary>All tiers of the restored store, including those that receive no data.</summary>
    public IReadOnlyList<TierDefinition> ConfiguredTiers { get; init; } = [];

    /// <summary>Provides the rows if the snapshot lacks metadata or its root key.</summary>
    public SnapshotSalvage? Salvage { get; init; }

    /// <summary>Records the progress. Null if an interrupted restore cannot continue.</summary>
    public RestoreJournal? Journal { get; init; }

    /// <summary>The blobs that an earlier run has restored.</summary>
    public BlobIdSet Kept { get; init; } = new();

    /// <summary>Restores the snapshot. Everything is durable on return.</summary>
    public async Task RunAsync(SnapshotManifest manifest, CheckRun progress, CancellationToken cancellationToken)
    {
        progress.Begin("metadata");
        var copy = BackgroundCopy.BeginCommand(repository.Target.Line.BytesPerSecond);
        TargetProgress.Attach(repository.Target, copy, progress);
        using var pending = new BackupBlobSet(keepsIds: true);
        await RestoreRowsAsync(manifest, pending, progress, cancellationToken);

        using var catalog = new PackCatalog(repository);
        await catalog.LoadAsync(cancellationToken);
        progress.Begin(TargetProgress.DataPhase, manifest.StoredBytes - _keptBytes);
        await PackScan.RunAsync(
            catalog,
            pending,
            (blob, content, token) => WriteBlobAsync(blob.Id, content, blob.Length, token),
            afterPack: token => SaveLocationsAsync(minimum: 1, token),
            progress,
            cancellationToken
        );
        if (_hasJoinedCopies)
        {
            await Parallel.ForEachAsync(
                ReadRowsAsync(manifest, progress: null, cancellationToken)
                    .Where(row => JoinedCopies.NeedsJoin(row, metadata.MaxSegments)),
                new ParallelOptions { MaxDegreeOfParallelism = ConcurrentJoins, CancellationToken = cancellationToken },
                (row, token) =>
                    JoinAsync(catalog, [.. BackupBlob.AllOf(row, manifest.Format)], pending, progress, token)
            );
        }

        await SaveLocationsAsync(minimum: 1, cancellationToken);

        progress.Begin("checking for missing objects");
        var omissions = await SnapshotOmissions.ReadAsync(catalog, manifest, cancellationToken);
        await foreach (var row in ReadRowsAsync(manifest, progress: null, cancellationToken))
        {
            foreach (var lost in SnapshotCheck.FindLost(row, manifest.Format, blob => !pending.Contains(blob)))
            {
                progress.Report(omissions.Describe(row, lost, _buckets));
            }
        }

        progress.AddLimitation(BypassedFiles.Describe(repository));
        await DropInheritedMarkAsync(manifest, cancellationToken);
        await RecordOriginAsync(
            manifest.Name,
            isPartial: Salvage is not null || progress.GetTotals().Damaged > 0,
            cancellationToken
        );
    }

    private IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        SnapshotManifest manifest,
        CheckRun? progress,
        CancellationToken cancellationToken
    ) =>
        Salvage?.ReadAsync(finding => progress?.Report(finding), cancellationToken)
        ?? repository.ReadRowsAsync(manifest.Metadata, cancellationToken);

    private async Task RestoreRowsAsync(
        SnapshotManifest manifest,
        BackupBlobSet blobs,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var rows = new RowRestorer(metadata, time) { StoredRows = await CountStoredRowsAsync(cancellationToken) };

        // A pool's blob needs a locator. A pool also accepts the blobs of a single directory, which have none.
        var redirection = new TierRedirection(
            (manifest.TierBytes ?? []).Keys.Where(tier => tiers.Find(tier) is null).ToHashSet(),
            FindTier,
            storage.Name == PoolRows.Backend ? LocalObjectStorage.BackendName : storage.Name
        );
        await redirection.FindClassesAsync(
            ReadRowsAsync(manifest, progress: null, cancellationToken),
            cancellationToken
        );
        var properties = SnapshotRow.NoProperties;
        var needs = new KeyNeeds();
        await foreach (var row in ReadRowsAsync(manifest, progress, cancellationToken))
        {
            properties = row.Properties;
            needs.Observe(row);
            if (row.Record is BucketRecord bucket)
            {
                _buckets[bucket.BucketId] = bucket.Name;
            }
            else if (row.Record is ObjectRecord or PartRecord)
            {
                progress.CountRecord();
            }

            var isJoined = JoinedCopies.NeedsJoin(row, metadata.MaxSegments);
            _hasJoinedCopies |= isJoined;
            foreach (var blob in isJoined ? [] : BackupBlob.AllOf(row, manifest.Format))
            {
                if (Kept.Contains(blob.Id))
                {
                    _keptBytes += blob.Length;
                }
                else
                {
                    blobs.Add(blob);
                }
            }

            foreach (var ready in redirection.Add(isJoined ? JoinedCopies.Join(row) : row))
            {
                await rows.AddAsync(ready, cancellationToken);
            }
        }

        await rows.FlushAsync(cancellationToken);
        if (Journal is not null)
        {
            Journal.RecordRows();
            await CarriedProperties.WriteAsync(
                metadata,
                RestoreRows.PositionProperty,
                value: null,
                time.GetUtcNow(),
                cancellationToken
            );
        }

        foreach (var id in needs.KmsKeyIds)
        {
            await new KmsKeyLedger(metadata, time).UpdateAsync(
                id,
                expected: null,
                KmsKeyLedger.Unknown,
                cancellationToken
            );
        }

        // The restored store has other disks than the snapshot's pool.
        foreach (var (name, value) in properties.Where(property => !CarriedProperties.IsOfPool(property.Key)))
        {
            await CarriedProperties.WriteAsync(metadata, name, value, time.GetUtcNow(), cancellationToken);
        }
    }

    private async Task<long?> CountStoredRowsAsync(CancellationToken cancellationToken)
    {
        if (Journal is null)
        {
            return null;
        }

        var position = await metadata.FindPropertyAsync(RestoreRows.PositionProperty, cancellationToken);
        return Journal.HasAllRows ? long.MaxValue : long.Parse(position ?? "0", CultureInfo.InvariantCulture);
    }

    private string? FindTier(string storageClass) =>
        (
            ConfiguredTiers.FirstOrDefault(tier => tier.Classes.Contains(storageClass))
            ?? ConfiguredTiers.FirstOrDefault(tier =>
                tier.Name.Equals(storageClass, StringComparison.OrdinalIgnoreCase)
            )
        )?.Name;

    // Once the backups are adopted, the mark of an earlier partial restore protects only the original's tiers. A tier in which the snapshot
    // has data is no longer the original's.
    private async Task DropInheritedMarkAsync(SnapshotManifest manifest, CancellationToken cancellationToken)
    {
        if (manifest.TierBytes is not { } used)
        {
            return;
        }

        var usesEveryTier = ConfiguredTiers.All(tier => used.ContainsKey(tier.Name));
        if (!usesEveryTier)
        {
            return;
        }

        if (await metadata.FindPropertyAsync(PartialRestore.Property, cancellationToken) == PartialRestore.Adopted)
        {
            await CarriedProperties.WriteAsync(
                metadata,
                PartialRestore.Property,
                value: null,
                time.GetUtcNow(),
                cancellationToken
            );
        }
    }

    private async Task RecordOriginAsync(string snapshot, bool isPartial, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();

        // After an export, the origin is derived from this mark, so that of a partial restore must match no snapshot.
        var mark = isPartial ? $"part of {snapshot}" : snapshot;
        await CarriedProperties.WriteAsync(
            metadata,
            ReplicationProgress.RestoredProperty,
            mark,
            now,
            cancellationToken
        );
        if (isPartial)
        {
            await CarriedProperties.WriteAsync(metadata, PartialRestore.Property, snapshot, now, cancellationToken);
        }

        await EventHold.BeginAsync(metadata, now, cancellationToken);

        // Retention removes adopted snapshots, which may hold what a partial restore lacks.
        await new CopyOrigin(CopyCause.Restored, isPartial ? [] : [snapshot]).SaveAsync(
            metadata,
            now,
            cancellationToken
        );
    }

    /// <summary>Writes the blobs of a copy as one. If the backup lacks any of them, adds them all to <paramref name="missing"/>.</summary>
    private async ValueTask JoinAsync(
        PackCatalog catalog,
        List<BackupBlob> blobs,
        BackupBlobSet missing,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var length = blobs.Sum(blob => blob.Length);
        await using var content = new JoinedBlobStream(catalog, blobs);
        try
        {
            await WriteBlobAsync(blobs[0].Id, content, length, cancellationToken);
        }
        catch (InvalidDataException)
        {
            blobs.ForEach(missing.Add);
            return;
        }

        progress.CountBlob();
        progress.CountBytes(length);
    }

    private async Task WriteBlobAsync(BlobId id, Stream content, long length, CancellationToken cancellationToken)
    {
        var owner = await metadata.FindBlobOwnerAsync(id.Value, cancellationToken)
            ?? throw new InvalidDataException($"Blob {id} has no owner row.");
        var address = new BlobAddress(
            _buckets.GetValueOrDefault(owner.BucketId, ""),
            owner.Key ?? "",
            new BlobId(owner.BlobId),
            owner.UploadId is not null
        );
        var place = Segment.TierOf(owner.Backend) is { } tier ? tiers.Require(tier) : storage;
        if (place is GatewayObjectStorage { Naming: ObjectNaming.Key })
        {
            address = address with { IsPart = !await IsWholeObjectAsync(owner, cancellationToken) };
        }

        Journal?.Forget(id);
        var written = await place.WriteAsync(address, content, length, cancellationToken);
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

            await metadata.ExecuteAsync(
                new MoveBlobs { Time = time.GetUtcNow(), Places = batch.ToImmutable() },
                cancellationToken
            );
            Journal?.RecordBlobs(batch.Select(place => new BlobId(place.BlobId)));
        }
    }

    /// <summary>
    /// Returns true if the blob is an entire, verbatim, current object. A gateway backend (remote object storage) may name only these
    /// blobs after the object's key.
    /// </summary>
    private async ValueTask<bool> IsWholeObjectAsync(BlobOwner owner, CancellationToken cancellationToken)
    {
        var current = owner.Key is { } key
            ? await metadata.FindObjectAsync(owner.BucketId, key, cancellationToken)
            : null;
        return current is { Segments: [{ IsVerbatim: true }] } && current.Order == owner.Order;
    }
}
