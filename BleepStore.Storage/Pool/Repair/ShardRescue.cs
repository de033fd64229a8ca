using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Searches all disks for the shards of blobs that cannot be read from their recorded locations. For example, metadata that is restored
/// from a backup has outdated locations for the blobs that have moved since the backup. The search also finds old shards on a reattached
/// disk.
/// </summary>
internal sealed class ShardRescue(PoolContext pool)
{
    private const int MaxBlobsPerPass = 100_000;

    private int _lastSearch;
    private BlobId? _resumeAfter;

    /// <summary>
    /// Searches the online disks for the shards of unreadable blobs. Skips the search if neither those blobs nor the disks have changed
    /// since the last search. Returns true if it rescued a blob.
    /// </summary>
    public async ValueTask<bool> RunPassAsync(CancellationToken cancellationToken)
    {
        var layout = pool.Layout;
        var found = await pool.ListRepairsAsync(cancellationToken)
            .Where(blob => (_resumeAfter is not { } after || blob.Id > after) && IsStranded(layout, layout.PlacementOf(blob))).Take(MaxBlobsPerPass)
            .ToDictionaryAsync(blob => blob.Id, _ => new List<(DiskId Disk, Shard Shard)>(), cancellationToken: cancellationToken);
        var search = found.Keys.Aggregate(layout.Fingerprint, HashCode.Combine);
        _resumeAfter = found.Count == MaxBlobsPerPass ? found.Keys.Max() : null;
        if (found.Count == 0 || search == _lastSearch)
        {
            return false;
        }

        foreach (var disk in layout.Disks.Where(disk => disk.Status.IsOnline))
        {
            await foreach (var shard in disk.ListAsync(cancellationToken))
            {
                found.GetValueOrDefault(shard.Blob)?.Add((disk.Id, shard));
            }
        }

        var rescued = 0;
        await Parallel.ForEachAsync(found, BlobRepairer.Concurrency(cancellationToken), async (blob, token)
            => Interlocked.Add(ref rescued, await TryRescueAsync(layout, blob.Key, blob.Value, token) ? 1 : 0));
        _lastSearch = search;
        return rescued > 0;
    }

    // Returns true if too few shards remain to read the blob. An offline disk whose state is still DiskState.Active is expected to
    // return, so its shards count as available.
    private static bool IsStranded(PoolLayout layout, Placement placement)
        => placement.Slots.Count(slot => layout.IsOnline(slot.Disk) ? slot.IsConfirmed : layout.Map.Find(slot.Disk)?.State == DiskState.Active)
            < placement.DataShards;

    private async ValueTask<bool> TryRescueAsync(PoolLayout layout, BlobId id, List<(DiskId Disk, Shard Shard)> shards, CancellationToken cancellationToken)
    {
        if ((await pool.Catalog.FindAsync(id, cancellationToken)).Blob is not { } blob
            || layout.PlacementOf(blob) is not { } before
            || layout.MarginOf(before) >= 0)
        {
            return false;
        }

        var intact = await shards.ToAsyncEnumerable()
            .Where(async (place, token) => place.Shard.Length == new ErasureCode(place.Shard.DataShards, 0).ShardLength(blob.Length)
                && await BlobRepairer.TryVerifyAsync(layout.Find(place.Disk), place.Shard, token) == ShardState.Intact)
            .ToListAsync(cancellationToken);

        // Do not queue the old shards for deletion here. ShardReleaser.FindSurplusAsync queues them once the blob has all its shards again.
        return intact.GroupBy(place => place.Shard.DataShards).SelectMany(code => PoolListing.Assemble(code.Key, [.. code])).MaxBy(layout.MarginOf) is { } best
            && layout.MarginOf(best) >= 0
            && await pool.Catalog.RelocateAsync(blob, (best with { Revision = before.Revision + 1 }).ToString(), [], cancellationToken);
    }
}
