using BleepStore.Metadata;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Cluster.Disks;

/// <summary>The disk pool operations that cluster administration uses.</summary>
internal static class PoolQueries
{
    private static readonly TimeSpan RecountTimeout = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Recounts the blobs that are queued for repair, and returns the pool status. If the recount fails or the queue is too long to
    /// recount, the status has the previous counts and an empty <see cref="PoolStatus.Nodes"/>. No node is then reported as safe to stop.
    /// </summary>
    public static async Task<PoolStatus> GetCurrentStatusAsync(
        this PoolObjectStorage pool,
        CancellationToken cancellationToken
    )
    {
        // Turn off local metadata reads, which can be stale. They may have been turned on to authenticate the status request, but the
        // counts must be current.
        using var consistency = ReadConsistency.RequireLatest();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(RecountTimeout);
        try
        {
            var current = await pool.RefreshStatusAsync(limit.Token).AsTask().WaitAsync(limit.Token);
            return PoolObjectStorage.IsRecounted(current) ? current : current with { Nodes = [] };
        }
        catch (Exception e)
            when (e is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            var status = pool.Status;
            return status with
            {
                Nodes = [],
                Findings = status.Findings.Add(
                    StatusKinds.StatusIncomplete.Create(
                        "The state of the object data could not be read from the metadata."
                    )
                ),
            };
        }
    }

    /// <summary>Starts or continues moving a node's shards to the other nodes. Returns true once no blob needs the node.</summary>
    /// <exception cref="ClusterChangeException">The other nodes cannot take the shards.</exception>
    public static async Task<bool> TryDrainAsync(
        this PoolObjectStorage pool,
        string node,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await pool.Admin.DrainNodeAsync(node, cancellationToken);
        }
        catch (PoolChangeException e)
        {
            throw new ClusterChangeException(e.Message, e);
        }
    }

    /// <summary>Returns an offline disk without which uploads would fail once a node starts to drain, or null.</summary>
    public static DiskEntry? FindDiskNeededToDrain(this PoolLayout layout, string node)
    {
        if (!layout.Map.Disks.Any(IsLeaving))
        {
            return null;
        }

        var map = layout
            .Map.With(IsLeaving, entry => entry with { State = DiskState.Draining })
            .Succeed(layout.Map, layout.Nodes);
        var after = new PoolLayout(map, layout.Disks, layout.Nodes);
        var targets = after.ChooseTargets(after.Code.Replicas, [], shardLength: long.MinValue, seed: 0);
        return after.IsDurable(after.Code.Replicas, targets.Select(disk => disk?.Id ?? default))
            ? null
            : map.Disks.FirstOrDefault(entry => entry.IsMember && !after.IsWritable(entry.Id));

        bool IsLeaving(DiskEntry entry) => entry.Node == node && entry.IsMember;
    }
}
