using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Moves shards from nearly full disks to emptier ones. A new blob needs free space on several disks, so the space on a newly added disk is
/// unusable while the other disks are full.
/// </summary>
internal sealed class Rebalancer(PoolContext pool, BlobRepairer repairer)
{
    private const double NearlyFull = 0.9;
    private const double Tolerance = 0.05;

    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private (long Epoch, long At)? _lastPass;

    /// <summary>
    /// Moves shards if a disk is nearly full and its usage is at least 5 percentage points above the pool's average. Returns true if any
    /// shard was moved.
    /// </summary>
    /// <param name="mayContinue">Returns false once this node should stop.</param>
    public async ValueTask<bool> RunPassAsync(Func<bool> mayContinue, CancellationToken cancellationToken)
    {
        var layout = pool.Layout;
        var disks = layout.Map.Disks.Where(entry => entry.State == DiskState.Active).Select(entry => layout.Find(entry.Id)).OfType<IDisk>().ToList();

        // The old copy of a moved shard is deleted only after ReleaseDelay. A pass before then would see the disk as still full and move too much.
        if (!layout.Map.IsSurveyed || disks.Exists(disk => disk.Status is not { IsOnline: true, TotalBytes: > 0 })
            || (_lastPass is { } last && last.Epoch == layout.Map.Epoch && pool.Time.GetElapsedTime(last.At) < pool.Options.ReleaseDelay + Interval))
        {
            return false;
        }

        var average = 1 - (disks.Sum(disk => (double)disk.Status.AvailableBytes) / disks.Sum(disk => (double)disk.Status.TotalBytes));
        var excess = disks.Where(disk => UsageOf(disk) >= Math.Max(NearlyFull, average + Tolerance))
            .ToDictionary(disk => disk.Id, disk => (UsageOf(disk) - average) * disk.Status.TotalBytes);
        if (excess.Count == 0 || !mayContinue())
        {
            return false;
        }

        var moved = 0;
        await Parallel.ForEachAsync(pool.ThrottleAsync(ListAsync(), cancellationToken), BlobRepairer.Concurrency(cancellationToken), async (blob, token) =>
        {
            var placement = layout.PlacementOf(blob);
            foreach (var (source, shard) in placement.ListShards(blob.Id, blob.Length))
            {
                var eviction = new Eviction(source, [source, .. disks.Where(disk => UsageOf(disk) >= average).Select(disk => disk.Id)]);
                if (Spend(source, shard.Length))
                {
                    var isMoved = await repairer.MoveAsync(blob.Id, eviction, token);
                    Interlocked.Add(ref moved, isMoved ? 1 : 0);
                    Spend(source, isMoved ? 0 : -shard.Length);
                }
            }
        });
        _lastPass = moved > 0 || mayContinue() ? (layout.Map.Epoch, pool.Time.GetTimestamp()) : null;
        return moved > 0;

        IAsyncEnumerable<StoredBlob> ListAsync() => pool.ListBlobsAsync(cancellationToken)
            .TakeWhile(_ => mayContinue() && pool.Layout.Map.Epoch == layout.Map.Epoch && disks.Exists(disk => Spend(disk.Id, 0)))
            .Where(blob => layout.PlacementOf(blob).Slots.Any(slot => Spend(slot.Disk, 0)));

        // Deducts bytes from the amount that should move off a disk. Returns false if nothing more should move off that disk.
        bool Spend(DiskId disk, long bytes)
        {
            lock (excess)
            {
                if (!excess.TryGetValue(disk, out var left) || (left <= 0 && bytes >= 0))
                {
                    return false;
                }

                excess[disk] = left - bytes;
                return true;
            }
        }
    }

    private static double UsageOf(IDisk disk) => 1 - ((double)disk.Status.AvailableBytes / disk.Status.TotalBytes);
}
