using System.Collections.Concurrent;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Records corrupt and missing shards in the metadata. Each such shard is marked as suspect in the blob's <see cref="Placement"/>, which
/// lists the locations of the blob's shards. Saving the marked placement also queues the blob for repair.
/// </summary>
internal sealed partial class DamageReports(PoolContext pool)
{
    // Reports beyond this limit are dropped. A later read or scrub (a background check of all stored data) finds the damage again.
    public const int MaxPending = 10_000;

    private readonly ConcurrentDictionary<(DiskId Disk, Shard Shard), bool> _pending = new();

    /// <summary>Woken by each report, because background reads find damage without a request or a commit.</summary>
    public RestState? Rest { get; set; }

    /// <summary>Queues a damage report in memory, so that the read that found the damage is not delayed.</summary>
    public void Add(DiskId disk, Shard shard)
    {
        if (_pending.Count < MaxPending)
        {
            _pending.TryAdd((disk, shard), value: true);
            Rest?.Wake();
        }
    }

    /// <summary>Writes the reports queued by <see cref="Add"/> to the metadata, and those for the links to a corrupt shard.</summary>
    public Task FlushAsync(CancellationToken cancellationToken)
    {
        foreach (
            var (disk, shard) in pool
                .DiskSet.Disks.OfType<ILocalDisk>()
                .SelectMany(disk => disk.TakeDamagedLinks(), (disk, shard) => (disk.Id, shard))
        )
        {
            Add(disk, shard);
        }

        return Parallel.ForEachAsync(
            ListPending(),
            BlobRepairer.Concurrency(cancellationToken),
            async (report, token) =>
            {
                await RecordAsync(report.Disk, report.Shard, token);
                _pending.TryRemove(report, out _);
                JobState.Current?.ReportProgress();
            }
        );
    }

    /// <summary>
    /// Marks a shard as suspect in the metadata. Returns false if the shard is no longer needed, for example because its blob was moved or
    /// deleted.
    /// </summary>
    public async ValueTask<bool> RecordAsync(DiskId disk, Shard shard, CancellationToken cancellationToken)
    {
        while ((await pool.Catalog.FindAsync(shard.Blob, cancellationToken)).Blob is { } blob)
        {
            var placement = pool.Layout.PlacementOf(blob);
            var index = placement.IndexOf(disk, shard);
            if (
                index < 0
                || pool.Options.IsReadOnly
                || (placement.Slots[index].IsSuspect && blob.Backend == Placement.BackendName)
            )
            {
                return index >= 0;
            }

            var marked = placement with
            {
                Slots = placement.Slots.SetItem(index, placement.Slots[index] with { IsSuspect = true }),
                Epoch = 0,
                Revision = placement.Revision + 1,
            };
            if (await pool.Catalog.RelocateAsync(blob, marked.ToString(), [], cancellationToken))
            {
                LogDamage(pool.Logger, blob.Id, disk);
                return true;
            }
        }

        return false;
    }

    // The dictionary's own order differs between processes, which would keep a simulation from repeating.
    private IEnumerable<(DiskId Disk, Shard Shard)> ListPending() =>
        _pending.Keys.OrderBy(report => (report.Shard.Id.Value, report.Disk.Value));

    [LoggerMessage(
        4890,
        LogLevel.Warning,
        "Found a corrupt or missing shard of blob {Blob} on disk {Disk}; the blob is queued for repair"
    )]
    private static partial void LogDamage(ILogger logger, BlobId blob, DiskId disk);
}
