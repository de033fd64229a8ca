using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The result of reading a blob's shards.</summary>
/// <param name="Damaged">The number of corrupt or missing shards.</param>
/// <param name="IsInDoubt">True if the blob may be unreadable.</param>
/// <param name="HasGaps">True if an outage kept a shard from being read.</param>
internal readonly record struct ShardVerdict(int Damaged, bool IsInDoubt, bool HasGaps = false);

/// <summary>
/// Verifies and repairs the shards (erasure-coded pieces) of a blob that are on this node. A normal read is not enough: it silently works
/// around a corrupt shard, and it does not check the parity shards.
/// </summary>
internal sealed class ShardScrub(PoolObjectStorage pool)
{
    private const int RepairAttempts = 2;
    private const string ReadOnlyAdvice = "; the object is readable, and a scrub on a writable server repairs it";

    private readonly ConcurrentDictionary<DiskId, string> _skippedDisks = new();

    /// <summary>Returns false for a blob that only other cluster nodes can verify.</summary>
    public bool Covers(StoredBlob blob)
    {
        try
        {
            return pool.Context.DiskSet.Nodes.Length == 1 || pool.HasLocalShard(blob);
        }
        catch (BlobCorruptException)
        {
            // The verification reports the malformed locator.
            return true;
        }
    }

    /// <summary>
    /// Lists the IDs of the blobs that may have a shard on this node, in order. Returns null if every node holds a shard of every blob, or
    /// if the store has blobs that the shard index does not list.
    /// </summary>
    /// <param name="backends">The backends that hold blobs.</param>
    public IAsyncEnumerable<BlobId>? ListOwnAsync(
        IEnumerable<string> backends,
        BlobId? after,
        CancellationToken cancellationToken
    ) =>
        pool.Context.Layout is var layout
        && layout.Nodes.Length > layout.Code.Width
        && backends.All(backend => backend == pool.Name)
            ? pool.Context.ListIdsOnAsync(
                layout.Disks.OfType<ILocalDisk>().Select(disk => disk.Id).ToHashSet(),
                after,
                cancellationToken
            )
            : null;

    /// <summary>Names this node's disks that are offline, or that any <see cref="VerifyAsync"/> had to skip. Returns null if there are none.</summary>
    public string? FindLimitation()
    {
        NoteOfflineDisks();
        var paths = string.Join(", ", _skippedDisks.Values.Order(StringComparer.Ordinal));
        return _skippedDisks.IsEmpty ? null : $"shards on offline or unreadable disks were not verified: {paths}";
    }

    /// <summary>Names the offline disks of all nodes that this process can reach. Reads work around them, so no finding reveals them.</summary>
    public string[] ListOfflineDisks()
    {
        var layout = pool.Context.Layout;
        return
        [
            .. layout
                .Map.Disks.Where(disk => disk is { IsGone: false, State: not DiskState.Drained })
                .Where(disk => layout.Nodes.Contains(disk.Node) && !layout.IsOnline(disk.Id))
                .Select(disk => layout.Nodes.Length > 1 ? $"{disk.Node}:{disk.Path}" : disk.Path),
        ];
    }

    /// <summary>Returns the number of bytes that <see cref="VerifyAsync"/> will read.</summary>
    public long Measure(StoredBlob blob)
    {
        try
        {
            return pool.Verifier.Measure(blob);
        }
        catch (BlobCorruptException)
        {
            return 0;
        }
    }

    /// <summary>Returns a queue that verifies the blobs on all disks at once.</summary>
    public ShardScrubQueue OpenQueue(
        IEnumerable<StoredBlob> blobs,
        BandwidthLimiter throttle,
        CancellationToken cancellationToken
    ) => new(this, blobs, throttle, cancellationToken);

    /// <summary>Reads a blob's shards on this node, and queues the damaged ones for repair.</summary>
    public async Task<ShardVerdict> VerifyAsync(StoredBlob blob, CancellationToken cancellationToken)
    {
        try
        {
            var (bytes, damaged, unread) = await pool.Verifier.VerifyAsync(blob, cancellationToken);
            var layout = pool.Context.Layout;
            foreach (var disk in unread)
            {
                _skippedDisks[disk] = layout.FindEntry(disk)?.Path ?? disk.ToString();
            }

            var mayBeLost = blob.Backend == pool.Name ? layout.MarginOf(layout.PlacementOf(blob)) < 0 : bytes == 0;
            var isInDoubt = damaged > 0 || mayBeLost || unread.Exists(layout.IsOnline);
            return new ShardVerdict(damaged, isInDoubt, HasGaps: unread.Count > 0);
        }
        catch (BlobCorruptException)
        {
            // The blob's locator (the string that records where its shards are) is malformed. Return IsInDoubt = true, so that the caller
            // reads the blob and reports the resulting error.
            return new ShardVerdict(Damaged: 0, IsInDoubt: true);
        }
    }

    /// <summary>Describes the shards that a readable blob lacks, or returns null. Skips offline disks that may return.</summary>
    /// <param name="isDeep">True to verify the whole content of each shard, instead of its end.</param>
    public async ValueTask<SegmentError?> FindLossAsync(
        StoredBlob blob,
        bool isDeep,
        CancellationToken cancellationToken
    )
    {
        if (blob.Backend != pool.Name)
        {
            return null;
        }

        var layout = pool.Context.Layout;
        var placement = layout.PlacementOf(blob);
        var lost = placement.Slots.Count(slot => slot.IsMissing);
        SegmentError? outage = null;
        foreach (var (id, shard) in placement.ListShards(blob.Id, blob.Length))
        {
            try
            {
                var isIntact = layout.IsOnline(id)
                    ? await IsIntactAsync(layout.Find(id)!, shard, isDeep, cancellationToken)
                    : layout.MayBeReadable(id);
                lost += isIntact ? 0 : 1;
            }
            catch (StorageUnavailableException e)
            {
                outage = SegmentError.Outage($"a shard was not verified. {e.Message}");
            }
        }

        return lost == 0 ? outage : new SegmentError(FindingKind.ShardDamaged, Describe(lost) + ReadOnlyAdvice);
    }

    /// <summary>Repairs a readable blob with damaged shards, and describes the outcome.</summary>
    public async ValueTask<SegmentError> RepairAsync(BlobId id, int damaged, CancellationToken cancellationToken)
    {
        var detail = Describe(damaged);
        if (pool.Context.Options.IsReadOnly)
        {
            return new SegmentError(FindingKind.ShardDamaged, detail + ReadOnlyAdvice);
        }

        // The repair separates the blob from its links. The queue would repair those before the scrub reaches them, and hide them from its report.
        var links = await ListDamagedLinksAsync(id, cancellationToken);
        return await TryRepairAsync(id, cancellationToken)
            ? new SegmentError(FindingKind.BlobDamaged, detail, IsRepaired: true)
            {
                RepairedLinks = await RepairLinksAsync(links, cancellationToken),
            }
            : new SegmentError(FindingKind.ShardDamaged, $"{detail}; the object is readable and is queued for repair");
    }

    private static string Describe(int damaged) =>
        damaged == 1 ? "1 shard was corrupt or missing" : $"{damaged} shards were corrupt or missing";

    private static async ValueTask<bool> IsIntactAsync(
        IDisk disk,
        Shard shard,
        bool isDeep,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (isDeep || shard.Length == 0)
            {
                return await disk.VerifyAsync(shard, cancellationToken) == ShardState.Intact;
            }

            await using var end = await disk.OpenAsync(shard, shard.Length - 1, 1, cancellationToken);
            return end is not null;
        }
        catch (BlobCorruptException)
        {
            return false;
        }
    }

    private void NoteOfflineDisks()
    {
        foreach (var disk in pool.Context.Layout.Disks)
        {
            if (disk is ILocalDisk { Status: { IsOnline: false } status })
            {
                _skippedDisks[disk.Id] = status.Path;
            }
        }
    }

    private async ValueTask<List<(DiskId Disk, Shard Shard)>> ListDamagedLinksAsync(
        BlobId id,
        CancellationToken cancellationToken
    )
    {
        var layout = pool.Context.Layout;
        var links = new List<(DiskId, Shard)>();
        if (
            (await pool.Context.Catalog.FindAsync(id, cancellationToken)).Blob is not { } blob
            || blob.Backend != pool.Name
        )
        {
            return links;
        }

        var placement = layout.PlacementOf(blob);
        foreach (var (index, slot) in placement.Slots.Index().Where(slot => slot.Item.IsSuspect))
        {
            try
            {
                var others = layout.Find(slot.Disk) is ILocalDisk disk
                    ? await disk.ListLinksAsync(placement.ShardAt(index, id, blob.Length), cancellationToken)
                    : [];
                links.AddRange(others.Take(CheckRun.MaxRetainedFindings).Select(shard => (slot.Disk, shard)));
            }
            catch (StorageUnavailableException)
            {
                // The links are on the same disk, which is now offline for all of them.
            }
        }

        return links;
    }

    private async ValueTask<List<BlobId>> RepairLinksAsync(
        List<(DiskId Disk, Shard Shard)> links,
        CancellationToken cancellationToken
    )
    {
        var repaired = new List<BlobId>();
        foreach (var shards in links.GroupBy(link => link.Shard.Blob))
        {
            var isInUse = false;
            foreach (var (disk, shard) in shards)
            {
                isInUse |= await pool.Damage.RecordAsync(disk, shard, cancellationToken);
            }

            if (isInUse && await TryRepairAsync(shards.Key, cancellationToken))
            {
                repaired.Add(shards.Key);
            }
        }

        return repaired;
    }

    private async ValueTask<bool> TryRepairAsync(BlobId id, CancellationToken cancellationToken)
    {
        // Retry, because an attempt can fail if the background repair is working on the same blob.
        for (var attempt = 0; attempt < RepairAttempts; attempt++)
        {
            try
            {
                await pool.Repairer.RepairAsync(id, cancellationToken);
            }
            catch (IOException)
            {
                // The blob stays in the repair queue.
            }

            if (
                (await pool.Context.Catalog.FindAsync(id, cancellationToken)).Blob is not { } blob
                || pool.Context.Layout.PlacementOf(blob).Slots.All(slot => slot.IsConfirmed)
            )
            {
                return true;
            }
        }

        return false;
    }
}
