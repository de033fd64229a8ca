using System.Collections.Immutable;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>
/// Writes new blobs. A write succeeds only if the synced shards are enough to restore the blob after the loss of any one failure domain.
/// </summary>
internal sealed class PoolWriter(PoolContext pool)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    public async ValueTask<StoredBlob> WriteAsync(BlobId id, Stream content, long? length, CancellationToken cancellationToken)
    {
        var started = pool.Time.GetTimestamp();
        Plan? plan;
        while ((plan = FindPlan(pool.Layout, length, pool.SeedFor(id), excluded: null)) is null)
        {
            await WaitForDisksAsync(started, length, failures: [], cancellationToken);
        }

        var write = await WriteAsync(id, plan, content, length, isRepair: false, cancellationToken);
        var placement = new Placement(plan.Code.Data, write.Slots);
        if (!plan.IsDurable(write.Slots))
        {
            placement = await RewriteAsync(id, plan, write, cancellationToken);
        }

        return ToBlob(id, pool.Layout.Stamp(placement, write.Length), write.Length);
    }

    public static StoredBlob ToBlob(BlobId id, Placement placement, long length)
        => new(id, Placement.BackendName, placement.ToString(), length, placement.Slots.Length * BlobLayout.StoredLength(placement.Code.ShardLength(length)));

    // While too few disks are available for the erasure code, blobs are replicated. A background repair later converts the replicas to
    // erasure-coded shards.
    private static Plan? FindPlan(PoolLayout layout, long? length, ulong seed, ICollection<DiskId>? excluded)
    {
        return For(layout.Code.For(length)) ?? For(layout.Code.Replicas);

        Plan? For(ErasureCode code)
        {
            var targets = layout.ChooseTargets(code, [], Math.Max(1, code.ShardLength(length ?? 0)), seed, excluded);
            return layout.IsDurable(code, targets.Select(disk => disk?.Id ?? default)) ? new Plan(layout, code, targets) : null;
        }
    }

    private ValueTask<ShardWrite> WriteAsync(BlobId id, Plan plan, Stream content, long? length, bool isRepair, CancellationToken cancellationToken)
        => ShardWriter.WriteAsync(id, plan.Code, plan.Targets, content, length, isRepair, plan.IsEnough, pool.Time, cancellationToken);

    /// <summary>
    /// Recovers from a write during which too many disks failed. Reads the blob from the shards that were stored, and writes it to other
    /// disks.
    /// </summary>
    private async ValueTask<Placement> RewriteAsync(BlobId id, Plan first, ShardWrite written, CancellationToken cancellationToken)
    {
        var (started, length, failures) = (pool.Time.GetTimestamp(), written.Length, written.Failures);
        var source = new Placement(first.Code.Data, written.Slots);
        var surplus = new HashSet<(DiskId Disk, Shard Shard)>(source.ListShards(id, length));
        var excluded = first.FindFailed(written.Slots).ToHashSet();
        try
        {
            if (surplus.Count < source.DataShards)
            {
                throw Failure(length, failures);
            }

            while (true)
            {
                if (FindPlan(pool.Layout, length, pool.SeedFor(id), excluded) is not { } plan)
                {
                    await WaitForDisksAsync(started, length, failures, cancellationToken);
                    excluded.Clear();
                    continue;
                }

                await using var content = await ShardReader.OpenAsync(
                    id, length, source, pool.Layout.Find, 0, length, static _ => { }, pool.Time, cancellationToken)
                    ?? throw Failure(length, failures);
                var write = await WriteAsync(id, plan, content, length, isRepair: true, cancellationToken);
                var placement = new Placement(plan.Code.Data, write.Slots);
                if (plan.IsDurable(write.Slots))
                {
                    surplus.ExceptWith(placement.ListShards(id, length));
                    return placement;
                }

                surplus.UnionWith(placement.ListShards(id, length));
                excluded.UnionWith(plan.FindFailed(write.Slots));
                failures = write.Failures;
            }
        }
        finally
        {
            await Task.WhenAll(surplus.Select(place => TryDeleteAsync(place.Disk, place.Shard)));
        }
    }

    private async Task TryDeleteAsync(DiskId id, Shard shard)
    {
        try
        {
            await (pool.Layout.Find(id)?.DeleteAsync(shard, CancellationToken.None) ?? ValueTask.CompletedTask);
        }
        catch (IOException)
        {
            // A background scan for unreferenced blobs or surplus shards finds this shard later.
        }
    }

    private async ValueTask WaitForDisksAsync(long started, long? length, ImmutableArray<Exception> failures, CancellationToken cancellationToken)
    {
        var failure = Failure(length, failures);
        if (failure is StorageFullException || pool.Time.GetElapsedTime(started) >= pool.RetryTimeout)
        {
            throw failure;
        }

        await Task.Delay(RetryInterval, pool.Time, cancellationToken);
        await pool.RefreshAsync(cancellationToken);
    }

    private IOException Failure(long? length, ImmutableArray<Exception> failures)
    {
        var layout = pool.Layout;
        var replicas = layout.Code.Replicas;
        var isOnlyFull = failures.IsEmpty
            ? layout.IsDurable(replicas, layout.ChooseTargets(replicas, [], shardLength: long.MinValue, seed: 0).Select(disk => disk?.Id ?? default))
                && FindPlan(layout, length, seed: 0, excluded: null) is null
            : failures.All(failure => failure is StorageFullException);
        return isOnlyFull
            ? new StorageFullException("Too few disks have free space to store the object.", failures.FirstOrDefault())
            : new StorageUnavailableException(
                "Too few disks are online to store the object safely. Run 'bleepstore disk list' to see their states.",
                innerException: failures.FirstOrDefault());
    }

    private sealed record Plan(PoolLayout Layout, ErasureCode Code, IDisk?[] Targets)
    {
        public bool IsEnough(IReadOnlyList<bool> alive)
            => Layout.IsDurable(Code, Targets.Select((disk, index) => alive[index] ? disk?.Id ?? default : default));

        public bool IsDurable(ImmutableArray<Slot> slots) => Layout.IsDurable(Code, slots.Select(slot => slot.Disk));

        public IEnumerable<DiskId> FindFailed(ImmutableArray<Slot> slots)
            => Targets.Where((_, index) => slots[index].IsMissing).OfType<IDisk>().Select(disk => disk.Id);
    }
}
