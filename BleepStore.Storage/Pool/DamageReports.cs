using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool;

/// <summary>
/// Records corrupt and absent shards by marking them as suspect (possibly damaged) in their blob's locator (its stored
/// <see cref="Placement"/>). Committing that locator queues the blob for repair.
/// </summary>
internal sealed partial class DamageReports(PoolContext pool)
{
    // Reports beyond this limit are dropped. Later reads and the scrub find that damage again.
    private const int MaxPending = 10_000;

    private readonly ConcurrentDictionary<(DiskId Disk, Shard Shard), bool> _pending = new();

    /// <summary>Notes damage that a read found, without delaying the read.</summary>
    public void Add(DiskId disk, Shard shard)
    {
        if (_pending.Count < MaxPending)
        {
            _pending.TryAdd((disk, shard), value: true);
        }
    }

    /// <summary>Records the damage noted by <see cref="Add"/>.</summary>
    public Task FlushAsync(CancellationToken cancellationToken)
        => Parallel.ForEachAsync(_pending.Keys, BlobRepairer.Concurrency(cancellationToken), async (report, token) =>
        {
            await RecordAsync(report.Disk, report.Shard, token);
            _pending.TryRemove(report, out _);
        });

    /// <summary>Records damage. Returns false if the shard is no longer needed, for example because its blob was moved or deleted.</summary>
    public async ValueTask<bool> RecordAsync(DiskId disk, Shard shard, CancellationToken cancellationToken)
    {
        while ((await pool.Catalog.FindAsync(shard.Blob, cancellationToken)).Blob is { } blob)
        {
            var placement = pool.Layout.PlacementOf(blob);
            var index = placement.IndexOf(disk, shard);
            if (index < 0 || pool.Options.IsReadOnly || (placement.Slots[index].IsSuspect && blob.Backend == Placement.BackendName))
            {
                return index >= 0;
            }

            var marked = placement with { Slots = placement.Slots.SetItem(index, placement.Slots[index] with { IsSuspect = true }), Epoch = 0, Revision = placement.Revision + 1 };
            if (await pool.Catalog.RelocateAsync(blob, marked.ToString(), [], cancellationToken))
            {
                LogDamage(pool.Logger, blob.Id, disk);
                return true;
            }
        }

        return false;
    }

    [LoggerMessage(4890, LogLevel.Warning, "Found a corrupt or missing shard of blob {Blob} on disk {Disk}; the blob is queued for repair")]
    private static partial void LogDamage(ILogger logger, BlobId blob, DiskId disk);
}
