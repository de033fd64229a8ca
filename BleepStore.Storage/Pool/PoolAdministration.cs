using System.Globalization;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool;

/// <summary>
/// Applies operators' changes to the pool. The changes are stored in the metadata, so an operation such as a drain continues after a
/// restart.
/// </summary>
internal sealed class PoolAdministration(PoolContext pool)
{
    /// <summary>
    /// Starts moving all shards off a disk. Returns a warning if the drain changes the erasure code, and null if it does not.
    /// </summary>
    /// <exception cref="PoolChangeException">The other disks cannot provide the same redundancy, or lack the space.</exception>
    public async ValueTask<string?> DrainAsync(DiskId disk, CancellationToken cancellationToken)
    {
        var layout = await pool.RefreshAsync(cancellationToken);
        if (!Require(layout.Map, disk).IsMember)
        {
            return null;
        }

        var planned = new PoolLayout(RequireRedundancy(layout.Map, disk), layout.Disks, layout.Nodes);
        RequireOnlineDisks(layout, disk);
        await RequireSpaceAsync(layout, planned, disk, cancellationToken);
        var (from, to) = (layout.Code, (await pool.UpdateAsync(map => RequireRedundancy(map, disk).NextEpoch(), cancellationToken)).Code);
        return from == to ? null
            : $"The erasure code changes from {from} to {to}, because the remaining disks are too few for {from}. Objects are converted, and then use "
                + $"{FormatOverhead(to)} times their size instead of {FormatOverhead(from)}. To keep {from}, cancel the drain and add a disk first.";

        static string FormatOverhead(ErasureCode code) => ((double)code.Width / code.Data).ToString("0.##", CultureInfo.InvariantCulture);
    }

    /// <summary>Cancels a drain, or puts a drained disk back into use.</summary>
    public async ValueTask ActivateAsync(DiskId disk, CancellationToken cancellationToken)
        => await pool.UpdateAsync(
            map => Require(map, disk) switch
            {
                { IsGone: true } entry => throw new PoolChangeException($"Disk {entry} was replaced or its node was removed."),
                { IsMember: true } => map,
                var entry => map.With(entry with { State = DiskState.Active }).NextEpoch(),
            },
            cancellationToken);

    /// <summary>Rebuilds the shards of an offline disk without waiting for <see cref="PoolOptions.FailAfter"/>.</summary>
    public async ValueTask FailAsync(DiskId disk, CancellationToken cancellationToken)
        => await pool.UpdateAsync(
            map => Require(map, disk) switch
            {
                var entry when pool.Layout.IsOnline(disk)
                    => throw new PoolChangeException($"Disk {entry} is online. Use 'bleepstore disk drain' to take it out of use."),
                { State: DiskState.Active } entry => map.With(entry with { State = DiskState.Failed }).NextEpoch(),
                _ => map,
            },
            cancellationToken);

    /// <summary>
    /// Drains all disks of a node, even if that forces the pool to use an erasure code with fewer shards. Returns true once no blob needs
    /// the node's disks. Call this method repeatedly until then.
    /// </summary>
    public async ValueTask<bool> DrainNodeAsync(string node, CancellationToken cancellationToken)
    {
        await pool.RefreshAsync(cancellationToken);
        var layout = await pool.UpdateAsync(
            map =>
            {
                var members = map.Disks.Where(entry => entry.Node == node && entry.IsMember).ToList();
                return members.Count == 0 ? map
                    : members.Count == map.Disks.Count(entry => entry.IsMember)
                        ? throw new PoolChangeException($"No other node has a disk that can take the data of node {node}.")
                    : members.Aggregate(map, (updated, entry) => updated.With(entry with { State = DiskState.Draining })).NextEpoch();
            },
            cancellationToken);
        return layout.Map.Disks.Where(entry => entry.Node == node).All(entry => entry.State == DiskState.Drained);
    }

    private DiskEntry Require(PoolMap map, DiskId disk)
        => pool.Options.IsReadOnly ? throw new PoolChangeException("The server is read-only.")
            : map.Find(disk) ?? throw new PoolChangeException($"Disk {disk} was not found. Run 'bleepstore disk list' to see the disks.");

    /// <summary>
    /// Returns a copy of the map with the disk marked as draining. Throws if the other disks cannot provide the same redundancy.
    /// </summary>
    private PoolMap RequireRedundancy(PoolMap map, DiskId disk)
    {
        var entry = Require(map, disk);
        var drained = entry.IsMember ? map.With(entry with { State = DiskState.Draining }) : map;
        var (before, after) = (new PoolLayout(map, [], pool.DiskSet.Nodes), new PoolLayout(drained, [], pool.DiskSet.Nodes));
        if (!drained.Disks.Any(other => other.State == DiskState.Active))
        {
            throw new PoolChangeException($"Disk {entry} is the only disk in use. Add another disk first.");
        }

        return after.Code.Parity < before.Code.Parity || (before.Code == before.Configured && after.Code != before.Code)
            ? throw new PoolChangeException(
                $"Without disk {entry}, there are too few disks for the code {before.Code}. Add a disk first, or set storage.code to {after.Code}.")
            : drained;
    }

    // A draining disk receives no new shards, so a drain during an outage could leave too few disks for writes.
    private static void RequireOnlineDisks(PoolLayout layout, DiskId disk)
    {
        var replicas = layout.Code.Replicas;
        if (layout.IsOnline(disk)
            && layout.ChooseTargets(replicas, [], shardLength: long.MinValue, seed: 0, [disk]).Count(target => target is not null) < replicas.Width
            && layout.Map.Disks.FirstOrDefault(entry => entry.IsMember && !layout.IsOnline(entry.Id)) is { } offline)
        {
            throw new PoolChangeException($"Without disk {layout.Map.Find(disk)}, there are too few disks online. Bring back or replace disk {offline} first.");
        }
    }

    private async ValueTask RequireSpaceAsync(PoolLayout before, PoolLayout after, DiskId id, CancellationToken cancellationToken)
    {
        var available = before.Map.Disks.Where(entry => entry.State == DiskState.Active && entry.Id != id)
            .Select(entry => before.Find(entry.Id)?.Status).OfType<DiskStatus>()
            .DistinctBy(status => (status.Node, status.Device.Length > 0 ? status.Device : status.Path)).Sum(status => status.AvailableBytes);

        // The exact check below is slow, because it adds up the sizes of all blobs. If the erasure code stays the same, skip the check in
        // two cases. First, the disk is offline, so its shards must be rebuilt anyway. Second, the other disks have enough free space for
        // everything on this disk's device, and therefore also for this disk's shards.
        if (after.Code == before.Code && (before.Find(id)?.Status is not { IsOnline: true } status || status.TotalBytes - status.AvailableBytes <= available))
        {
            return;
        }

        if (await pool.ListBlobsAsync(cancellationToken).Select(CountAddedBytes).SumAsync(cancellationToken) > available)
        {
            var conversion = after.Code == before.Code ? "" : $" and for converting the objects from {before.Code} to {after.Code}";
            throw new PoolChangeException(
                $"The other disks have too little free space for the data on disk {before.Map.Find(id)}{conversion}. Add a disk first.");
        }

        long CountAddedBytes(StoredBlob blob)
        {
            var placement = before.PlacementOf(blob);
            var code = after.Accepts(placement.Code, blob.Length) ? placement.Code : after.Code.For(blob.Length);
            var elsewhere = placement.Slots.Count(slot => !slot.IsMissing && slot.Disk != id);
            return (code.Width * code.ShardLength(blob.Length)) - (elsewhere * placement.Code.ShardLength(blob.Length));
        }
    }
}
