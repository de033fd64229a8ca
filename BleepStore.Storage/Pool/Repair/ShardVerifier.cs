using System.Collections.Concurrent;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Reads this node's shards for a scrub. All disks work at once, and each starts its shards in the order of the calls. Thread-safe.
/// </summary>
internal sealed class ShardVerifier(PoolContext pool, DamageReports damage)
{
    /// <summary>A disk reads the next small shards while the CPU verifies one. Each is a single request, so they add no seeks.</summary>
    public const int ShardsPerDisk = 3;

    private readonly ConcurrentDictionary<DiskId, SemaphoreSlim> _turns = new();

    // A hard disk would seek back and forth between large shards, so it reads only one of them at a time.
    private readonly ConcurrentDictionary<DiskId, SemaphoreSlim> _largeTurns = new();

    /// <summary>Returns the total length of the shards that <see cref="VerifyAsync"/> would read. Performs no I/O.</summary>
    public long Measure(StoredBlob blob) => ListOwn(pool.Layout, blob).Sum(static own => own.Shard.Length);

    /// <summary>Verifies a blob's shards on this node's online disks, including parity, and queues a repair if any are corrupt or missing.</summary>
    /// <returns>The number of bytes read, the number of damaged shards, and this node's disks whose shard an outage kept from being read.</returns>
    public async ValueTask<(long Bytes, int Damaged, List<DiskId> Unread)> VerifyAsync(
        StoredBlob blob,
        CancellationToken cancellationToken
    )
    {
        var layout = pool.Layout;
        var shards = ListOwn(layout, blob);
        var states = await Task.WhenAll(shards.Select(own => ReadAsync(own.Disk, own.Shard, cancellationToken)));
        var bytes = 0L;
        var damaged = 0;
        foreach (var ((disk, shard), state) in shards.Zip(states))
        {
            // If a blob predates the pool, its placement lists every disk that might hold it. A missing replica of such a blob is
            // therefore not damage.
            var isLost = state == ShardState.Missing && blob.Backend == Placement.BackendName;
            var isDamaged = isLost || state == ShardState.Corrupt;
            bytes += state is ShardState.Intact or ShardState.Corrupt ? shard.Length : 0;
            damaged += isDamaged && await damage.RecordAsync(disk.Id, shard, cancellationToken) ? 1 : 0;
        }

        if (
            layout.Map is { IsSurveyed: true, IsSurveyLimited: true }
            && blob.Backend == Placement.BackendName
            && !pool.Options.IsReadOnly
        )
        {
            await PoolSurvey.QueueIfMissedAsync(pool, layout, blob, cancellationToken);
        }

        var read = shards.Where((_, index) => states[index] is not null).Select(own => own.Disk.Id);
        var expected = layout
            .PlacementOf(blob)
            .Slots.Where(slot => !slot.IsMissing && layout.MayBeReadable(slot.Disk))
            .Select(slot => slot.Disk)
            .Where(id => layout.Nodes is [""] || layout.Find(id) is ILocalDisk);
        return (bytes, damaged, [.. expected.Except(read)]);
    }

    private static List<(IDisk Disk, Shard Shard)> ListOwn(PoolLayout layout, StoredBlob blob)
    {
        var own = new List<(IDisk Disk, Shard Shard)>();
        foreach (var (id, shard) in layout.PlacementOf(blob).ListShards(blob.Id, blob.Length))
        {
            if (layout.Find(id) is ILocalDisk { Status.IsOnline: true } disk)
            {
                own.Add((disk, shard));
            }
        }

        return own;
    }

    private async Task<ShardState?> ReadAsync(IDisk disk, Shard shard, CancellationToken cancellationToken)
    {
        var turn =
            shard.Length > BlobReadStream.ReadAheadBytes
                ? _largeTurns.GetOrAdd(disk.Id, static _ => new SemaphoreSlim(1))
                : _turns.GetOrAdd(disk.Id, static _ => new SemaphoreSlim(ShardsPerDisk));
        await turn.WaitAsync(cancellationToken);
        try
        {
            await ClientTraffic.YieldAsync(cancellationToken);
            return await BlobRepairer.TryVerifyAsync(disk, shard, cancellationToken);
        }
        finally
        {
            turn.Release();
        }
    }
}
