using System.Collections.Immutable;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>
/// Writes new blobs. A write succeeds only if the synced shards are enough to restore the blob after the loss of any one failure domain.
/// </summary>
internal sealed class PoolWriter(PoolContext pool)
{
    private const string FullMessage = "Too few disks have free space to store the object.";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    public async ValueTask<StoredBlob> WriteAsync(
        BlobId id,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    )
    {
        var plan = FindPlan(pool.Layout, length, pool.SeedFor(id), excluded: null)
            ?? await WaitForPlanAsync(id, length, cancellationToken);

        using var skip = new Skip(pool.Skips, length);
        plan = AvoidSlowNodes(plan, length, pool.SeedFor(id), skip);
        var write = await WriteAsync(id, plan, content, length, isRepair: false, skip, cancellationToken);
        var placement = new Placement(plan.Code.Data, write.Slots);
        if (!plan.IsDurable(write.Slots))
        {
            placement = await RewriteAsync(id, plan, write, cancellationToken);
        }

        Invariant.Check(
            placement.StoredShards >= placement.DataShards,
            "An acknowledged blob must have enough shards to be read."
        );
        Invariant.Check(
            length is null || write.Length == length,
            "The shards of an acknowledged blob must cover all its data."
        );
        return ToBlob(id, pool.Layout.Stamp(placement, write.Length), write.Length);
    }

    /// <summary>Returns true if the disks have a place for a new blob. Performs no I/O.</summary>
    public static bool CanWrite(PoolLayout layout, long length) =>
        FindPlan(layout, length, seed: 0, excluded: null) is not null;

    public static StoredBlob ToBlob(BlobId id, Placement placement, long length) =>
        new(
            id,
            Placement.BackendName,
            placement.ToString(),
            length,
            placement.Slots.Length * BlobLayout.StoredLength(placement.Code.ShardLength(length))
        );

    // If disks are full, the blob gets a narrower code with the same parity. If disks are offline, it gets fewer shards or is replicated,
    // and a background repair completes it later.
    private static Plan? FindPlan(PoolLayout layout, long? length, ulong seed, ICollection<DiskId>? excluded)
    {
        var code = layout.Code.For(length);
        var replicas = layout.Code.Replicas;
        var regular = For(layout.Domains.SpreadOf(code));
        if (!regular.IsComplete && layout.IsShortOfSpace(code, length ?? 0))
        {
            if (layout.Domains.FallbacksOf(code).Select(For).FirstOrDefault(plan => plan.IsComplete) is { } fallback)
            {
                return IfDurable(fallback);
            }

            // A cluster treats a full node like an offline one and stays available. A single node accepts no blob that it cannot protect.
            if (layout.Nodes.Length == 1 && layout.IsShortOfSpace(replicas, length ?? 0))
            {
                return null;
            }
        }

        return IfDurable(regular) ?? IfDurable(For(layout.Domains.SpreadOf(replicas)));

        Plan For(Spread spread) =>
            new(
                layout,
                spread.Code,
                layout.ChooseTargets(spread, [], PoolLayout.SpaceFor(spread.Code, length ?? 0), seed, excluded)
            );

        Plan? IfDurable(Plan plan) =>
            layout.IsDurable(plan.Code, plan.Targets.Select(disk => disk?.Id ?? default)) ? plan : null;
    }

    // The code must stay the same, because converting the blob later would move more data over the slow link than its shard does.
    private static Plan AvoidSlowNodes(Plan plan, long? length, ulong seed, Skip skip)
    {
        if (!Array.Exists(plan.Targets, IsAvoided))
        {
            return plan;
        }

        var avoided = plan.Layout.Disks.Where(IsAvoided).Select(disk => disk.Id).ToHashSet();
        var other = FindPlan(plan.Layout, length, seed, avoided);
        return other is not null && other.Code == plan.Code && (other.IsComplete || skip.TryBegin()) ? other : plan;

        static bool IsAvoided(IDisk? disk) => disk?.Pace?.IsAvoidedByWrites == true;
    }

    private async ValueTask<ShardWrite> WriteAsync(
        BlobId id,
        Plan plan,
        Stream content,
        long? length,
        bool isRepair,
        Skip? skip,
        CancellationToken cancellationToken
    )
    {
        pool.Writes.Begin(plan.Targets);
        try
        {
            return await ShardWriter.WriteAsync(
                id,
                plan.Code,
                plan.Targets,
                content,
                length,
                isRepair,
                plan.IsEnough,
                pool.Time,
                cancellationToken,
                maySkip: skip is null ? null : skip.TryBegin
            );
        }
        finally
        {
            pool.Writes.End(plan.Targets, pool.Layout);
        }
    }

    /// <summary>
    /// Recovers from a write during which too many disks failed. Reads the blob from the shards that were stored, and writes it to other
    /// disks.
    /// </summary>
    private async ValueTask<Placement> RewriteAsync(
        BlobId id,
        Plan first,
        ShardWrite written,
        CancellationToken cancellationToken
    )
    {
        var started = pool.Time.GetTimestamp();
        var length = written.Length;
        var failures = written.Failures;
        var source = new Placement(first.Code.Data, written.Slots);
        var surplus = new HashSet<(DiskId Disk, Shard Shard)>(source.ListShards(id, length));
        var excluded = first.FindFailed(written.Slots).ToHashSet();
        try
        {
            if (surplus.Count < source.DataShards)
            {
                throw Failure(failures);
            }

            while (true)
            {
                if (FindPlan(pool.Layout, length, pool.SeedFor(id), excluded) is not { } plan)
                {
                    await WaitForDisksAsync(started, failures, cancellationToken);
                    excluded.Clear();
                    continue;
                }

                await using var content = await ShardReader.OpenAsync(
                    id,
                    length,
                    source,
                    pool.Layout.Find,
                    0,
                    length,
                    static _ => { },
                    pool.Time,
                    cancellationToken
                ) ?? throw Failure(failures);
                var write = await WriteAsync(id, plan, content, length, isRepair: true, skip: null, cancellationToken);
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

    // Free space and the states of the disks change at any time. A pool counts as full only if it had enough disks before and after one plan.
    private async ValueTask<Plan> WaitForPlanAsync(BlobId id, long? length, CancellationToken cancellationToken)
    {
        var started = pool.Time.GetTimestamp();
        while (true)
        {
            var layout = pool.Layout;
            var hadEnoughDisks = HasEnoughDisks(layout);
            if (FindPlan(layout, length, pool.SeedFor(id), excluded: null) is { } plan)
            {
                return plan;
            }

            if (hadEnoughDisks && HasEnoughDisks(layout))
            {
                throw new StorageFullException(FullMessage);
            }

            await WaitForDisksAsync(started, failures: [], cancellationToken);
        }
    }

    private async ValueTask WaitForDisksAsync(
        long started,
        ImmutableArray<Exception> failures,
        CancellationToken cancellationToken
    )
    {
        var failure = Failure(failures);
        if (failure is StorageFullException || pool.Time.GetElapsedTime(started) >= pool.RetryTimeout)
        {
            throw failure;
        }

        await Task.Delay(RetryInterval, pool.Time, cancellationToken);
        await pool.RefreshAsync(cancellationToken);
    }

    private static bool HasEnoughDisks(PoolLayout layout)
    {
        var replicas = layout.Code.Replicas;
        var targets = layout.ChooseTargets(replicas, [], shardLength: long.MinValue, seed: 0);
        return layout.IsDurable(replicas, targets.Select(disk => disk?.Id ?? default));
    }

    private static IOException Failure(ImmutableArray<Exception> failures)
    {
        var isOnlyFull = !failures.IsEmpty && failures.All(failure => failure is StorageFullException);
        return isOnlyFull
            ? new StorageFullException(FullMessage, failures[0])
            : new StorageUnavailableException(
                "Too few disks are online to store the object safely. Run 'bleepstore disk list' to see their states.",
                innerException: failures.FirstOrDefault()
            );
    }

    /// <summary>One write's share of the <see cref="SkipBudget"/>. A blob of unknown length gets none.</summary>
    private sealed class Skip(SkipBudget budget, long? length) : IDisposable
    {
        private bool _hasBegun;

        public bool TryBegin()
        {
            _hasBegun = _hasBegun || (length is { } known && budget.TryBegin(known));
            return _hasBegun;
        }

        public void Dispose()
        {
            if (_hasBegun)
            {
                budget.End(length!.Value);
            }
        }
    }

    private sealed record Plan(PoolLayout Layout, ErasureCode Code, IDisk?[] Targets)
    {
        public bool IsComplete => Array.TrueForAll(Targets, disk => disk is not null);

        public bool IsEnough(IReadOnlyList<bool> alive) =>
            Layout.IsDurable(Code, Targets.Select((disk, index) => alive[index] ? disk?.Id ?? default : default));

        public bool IsDurable(ImmutableArray<Slot> slots) => Layout.IsDurable(Code, slots.Select(slot => slot.Disk));

        public IEnumerable<DiskId> FindFailed(ImmutableArray<Slot> slots) =>
            Targets.Where((_, index) => slots[index].IsMissing).OfType<IDisk>().Select(disk => disk.Id);
    }
}
