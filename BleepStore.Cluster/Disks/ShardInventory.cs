using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Disks;

/// <summary>
/// Finds the shards that a local disk lost while it was offline. The repair queue has no record of such shards. The search reads the
/// metadata of all blobs, so it runs only if there is evidence of a loss. There are two checks for such evidence. The first uses the disk's
/// generation (<see cref="DiskGeneration"/>), an on-disk counter that increases as the disk receives shards. A generation lower than the
/// one recorded in the metadata indicates a loss. The second check looks for a missing shard in a small sample of blobs.
/// </summary>
/// <param name="node">The ID of this node.</param>
internal sealed partial class ShardInventory(string node, PoolObjectStorage pool)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly IDiskSet _disks = pool.Context.DiskSet;
    private readonly IPoolCatalog _catalog = pool.Context.Catalog;
    private Dictionary<DiskId, long> _lastRecorded = [];

    /// <summary>The number of blobs in the sample. Sampling detects a disk whose shard directories were emptied.</summary>
    public int SampleSize { get; init; } = 256;

    /// <summary>True while an online disk has not been checked.</summary>
    public bool IsPending => FindPending().Count > 0;

    /// <summary>Runs until canceled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => Task.WhenAll(
        RepeatAsync("search for missing shards", CheckAsync, RetryDelay, cancellationToken),
        RepeatAsync("record the generations of the disks", RecordGenerationsAsync, TimeSpan.Zero, cancellationToken));

    /// <summary>Checks the disks that have come online, and queues a repair for every absent shard that it finds.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (FindPending() is not { Count: > 0 } pending)
        {
            return;
        }

        var found = pending.ToDictionary(static disk => disk.Id, static disk => disk.Status.Generation);
        var recorded = await _catalog.ReadGenerationsAsync(cancellationToken);
        var (sample, _) = await _catalog.ListBlobsAsync(after: null, SampleSize, cancellationToken);
        var suspects = new List<ILocalDisk>();
        foreach (var disk in pending)
        {
            if (found[disk.Id] < recorded.GetValueOrDefault(disk.Id))
            {
                Log.Searching(pool.Context.Logger, disk.Status.Path, "the disk has lost shards or was restored from a snapshot");
                suspects.Add(disk);
            }
            else if (await LacksShardAsync(disk, sample, cancellationToken))
            {
                // Record a generation higher than the disk's own, so that the generation check above restarts the search after a crash. A
                // second sample might not reveal the loss, because the sampled shards may have been repaired by then.
                recorded[disk.Id] = found[disk.Id] + 1;
                await _catalog.RecordGenerationsAsync(node, recorded, cancellationToken);
                Log.Searching(pool.Context.Logger, disk.Status.Path, "the disk has lost shards");
                suspects.Add(disk);
            }
        }

        await (suspects.Count > 0 ? SearchAsync(suspects, cancellationToken) : Task.CompletedTask);
        await pool.RefreshStatusAsync(cancellationToken);
        pending.ForEach(disk => disk.MarkChecked(found[disk.Id], recorded.GetValueOrDefault(disk.Id)));
    }

    /// <summary>
    /// Records the generations of all nodes' disks in the metadata. The peers' disks are included because a peer that cannot write metadata
    /// can still receive shards. Such a peer cannot record its own generations.
    /// </summary>
    public async Task RecordGenerationsAsync(CancellationToken cancellationToken)
    {
        var current = _disks.Disks.ToDictionary(static disk => disk.Id, static disk => disk.Status.Generation);
        if (current.Any(disk => disk.Value > _lastRecorded.GetValueOrDefault(disk.Key)))
        {
            await _catalog.RecordGenerationsAsync(node, current, cancellationToken);
            _lastRecorded = current;
        }
    }

    // Skips blobs that were written by the "local" storage backend. The pool finds the replicas of such a blob later, when it converts the
    // blob to the pool's format.
    private static IEnumerable<(DiskId Disk, Shard Shard)> ListConfirmedShards(StoredBlob blob)
    {
        var placement = blob.Backend == Placement.BackendName ? Placement.Parse(blob.Id, blob.Locator) : new Placement(1, []);
        return placement.Slots.Index()
            .Where(static slot => slot.Item.IsConfirmed)
            .Select(slot => (slot.Item.Disk, placement.ShardAt(slot.Index, blob.Id, blob.Length)));
    }

    private async Task<bool> LacksShardAsync(ILocalDisk disk, IEnumerable<StoredBlob> sample, CancellationToken cancellationToken)
    {
        foreach (var (_, shard) in sample.SelectMany(ListConfirmedShards).Where(place => place.Disk == disk.Id))
        {
            try
            {
                await using var content = await disk.OpenAsync(shard, 0, 0, cancellationToken);
                if (content is not null)
                {
                    continue;
                }
            }
            catch (BlobCorruptException)
            {
                // A truncated shard is lost too.
            }

            // RecordAsync returns false if the blob was moved or deleted after it was listed. In that case, the absent shard is not a loss.
            if (await pool.Damage.RecordAsync(disk.Id, shard, cancellationToken))
            {
                return true;
            }
        }

        return false;
    }

    private async Task SearchAsync(List<ILocalDisk> disks, CancellationToken cancellationToken)
    {
        var listings = disks.ToDictionary(static disk => disk.Id, static disk => (Disk: disk, Shards: new BlobIdSet()));
        foreach (var (disk, shards) in listings.Values)
        {
            await foreach (var shard in disk.ListAsync(cancellationToken))
            {
                shards.Add(shard.Id);
            }
        }

        var unlisted = pool.Context.ListBlobsAsync(cancellationToken).SelectMany(static blob => ListConfirmedShards(blob))
            .Where(place => listings.TryGetValue(place.Disk, out var listing) && !listing.Shards.Contains(place.Shard.Id));
        await Parallel.ForEachAsync(unlisted, BlobRepairer.Concurrency(cancellationToken), async (place, token) =>
        {
            // Check the disk again, because the shard may have been written after the disk's shards were listed.
            if (await listings[place.Disk].Disk.VerifyAsync(place.Shard, token) != ShardState.Intact)
            {
                await pool.Damage.RecordAsync(place.Disk, place.Shard, token);
            }
        });
    }

    private async Task RepeatAsync(string action, Func<CancellationToken, Task> task, TimeSpan retryDelay, CancellationToken cancellationToken)
    {
        for (var hasWarned = false; ; await Task.Delay(PollInterval, pool.Context.Time, cancellationToken))
        {
            try
            {
                await task(cancellationToken);
                hasWarned = false;
            }
            catch (IOException e)
            {
                Log.Failed(pool.Context.Logger, hasWarned ? LogLevel.Debug : LogLevel.Warning, action, e.Message);
                hasWarned = true;
                await Task.Delay(retryDelay, pool.Context.Time, cancellationToken);
            }
        }
    }

    // Disks are checked so that the cluster status does not wrongly report a peer as safe to stop. A single node has no peers, so it skips
    // the check.
    private List<ILocalDisk> FindPending()
        => _disks.Nodes.Length < 2 ? [] : [.. _disks.Disks.OfType<ILocalDisk>().Where(static disk => !disk.IsChecked && disk.Status.IsOnline)];

    private static partial class Log
    {
        [LoggerMessage(EventId = 4932, Message = "Failed to {Action}; retrying: {Reason}")]
        public static partial void Failed(ILogger logger, LogLevel level, string action, string reason);

        [LoggerMessage(4980, LogLevel.Warning, "Checking all blobs for shards that are missing from disk {Path}, because {Evidence}")]
        public static partial void Searching(ILogger logger, string path, string evidence);
    }
}
