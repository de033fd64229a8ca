using System.Collections.Concurrent;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Disks;

/// <summary>
/// Compares each local disk's listing with the metadata when the node starts or the disk returns, and queues a repair for every absent shard.
/// A disk that was restored from a snapshot lacks shards that it once confirmed, and the repair queue has no record of those.
/// </summary>
internal sealed partial class ShardInventory(IDiskSet disks, PoolObjectStorage pool)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<DiskId, bool> _checked = new();

    /// <summary>True while an online disk has not been checked.</summary>
    public bool IsPending => FindPending().Count > 0;

    /// <summary>Runs until canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (var hasWarned = false; ; await Task.Delay(PollInterval, pool.Context.Time, cancellationToken))
        {
            try
            {
                await CheckAsync(cancellationToken);
                hasWarned = false;
            }
            catch (IOException e)
            {
                Log.Failed(pool.Context.Logger, hasWarned ? LogLevel.Debug : LogLevel.Warning, e.Message);
                hasWarned = true;
                await Task.Delay(RetryDelay, pool.Context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Checks the disks that are pending.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        foreach (var disk in disks.Disks.OfType<ILocalDisk>().Where(static disk => !disk.Status.IsOnline))
        {
            _checked.TryRemove(disk.Id, out _);
        }

        if (FindPending() is not { Count: > 0 } pending)
        {
            return;
        }

        var listings = new Dictionary<DiskId, (IDisk Disk, BlobIdSet Shards)>();
        foreach (var disk in pending)
        {
            listings[disk.Id] = (disk, await ListAsync(disk, cancellationToken));
        }

        // Blobs of the local backend are skipped. The pool finds their replicas when it converts these blobs.
        var unlisted = pool.Context.ListBlobsAsync(cancellationToken).Where(static blob => blob.Backend == Placement.BackendName)
            .SelectMany(static blob => Placement.Parse(blob.Id, blob.Locator).ListShards(blob.Id, blob.Length))
            .Where(place => listings.TryGetValue(place.Disk, out var listing) && !listing.Shards.Contains(place.Shard.Id));
        await Parallel.ForEachAsync(unlisted, BlobRepairer.Concurrency(cancellationToken), async (place, token) =>
        {
            // The shard may have been written after the listing.
            if (await listings[place.Disk].Disk.VerifyAsync(place.Shard, token) != ShardState.Intact)
            {
                await pool.Damage.RecordAsync(place.Disk, place.Shard, token);
            }
        });
        await pool.RefreshStatusAsync(cancellationToken);
        pending.ForEach(disk => _checked[disk.Id] = true);
    }

    private static async Task<BlobIdSet> ListAsync(IDisk disk, CancellationToken cancellationToken)
    {
        var shards = new BlobIdSet();
        await foreach (var shard in disk.ListAsync(cancellationToken))
        {
            shards.Add(shard.Id);
        }

        return shards;
    }

    // A single node skips the check. The check keeps the cluster status from wrongly reporting a peer as safe to stop, and a single node has no peers.
    private List<ILocalDisk> FindPending()
        => disks.Nodes.Length < 2 ? [] : [.. disks.Disks.OfType<ILocalDisk>().Where(disk => !_checked.ContainsKey(disk.Id) && disk.Status.IsOnline)];

    private static partial class Log
    {
        [LoggerMessage(EventId = 4932, Message = "The search for missing shards failed and will be retried: {Reason}")]
        public static partial void Failed(ILogger logger, LogLevel level, string reason);
    }
}
