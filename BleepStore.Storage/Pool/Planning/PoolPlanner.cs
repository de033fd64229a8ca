using System.Globalization;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Planning;

/// <summary>A plan, and the reasons that speak against it. The kind of change determines which of them cause a rejection.</summary>
/// <param name="Drop">A sentence that names the failures that are no longer survived, or null.</param>
/// <param name="Obstacle">The reason why some blobs cannot be placed on the disks that are online now, or null.</param>
/// <param name="IsWaitingForDisks">True if the obstacle is expected to disappear when the offline disks return or are replaced.</param>
internal sealed record Forecast(PoolPlan Plan, string? Drop, string? Obstacle, bool IsWaitingForDisks);

/// <summary>Predicts the redundancy, capacity and data movement that result from a new pool map. Reads the metadata of all blobs.</summary>
internal sealed class PoolPlanner(PoolContext pool)
{
    /// <summary>Simulates the change from the current layout to a map.</summary>
    /// <param name="added">A disk that is in <paramref name="map"/> but has not been opened yet.</param>
    public async ValueTask<Forecast> PredictAsync(PoolLayout before, PoolMap map, (DiskId Id, DiskStatus Status)? added, CancellationToken cancellationToken)
    {
        map = map.Succeed(before.Map, before.Nodes);
        var online = before.Disks.Select(disk => (disk.Id, disk.Status)).Concat(added is { } one ? [one] : []).Where(disk => disk.Status.IsOnline).ToList();
        var simulation = new PoolSimulation(map, online, before.Nodes);
        await simulation.RunAsync(pool.ListBlobsAsync(cancellationToken), cancellationToken);

        var after = simulation.Layout;
        var (tolerance, stuck) = (after.Domains.GetTolerance(), simulation.Stuck);
        var plan = new PoolPlan(after.Code, tolerance, simulation.Moves, simulation.UsedBytes, simulation.Fill())
        {
            IsCodeHeldBack = after.Domains.IsHeldBack,
            Warnings = [.. ListWarnings(before, after, simulation.Narrowed)],
        };
        return new Forecast(
            plan,
            tolerance.DescribeDrop(before.Domains.GetTolerance()) is { } drop ? $"The object data would survive {drop}." : null,
            stuck.Blobs == 0 ? null : $"No valid placement exists for {Count(stuck)}. {simulation.Obstacle}",
            stuck.Blobs > 0 && await IsPossibleWithAllDisksAsync(after, online, cancellationToken));
    }

    private static string Count(BlobTally tally) => string.Create(CultureInfo.InvariantCulture, $"{tally.Blobs:N0} blob{(tally.Blobs == 1 ? "" : "s")}");

    private static string OverheadOf(ErasureCode code) => ((double)code.Width / code.Data).ToString("0.##", CultureInfo.InvariantCulture);

    private static IEnumerable<string> ListWarnings(PoolLayout before, PoolLayout after, BlobTally narrowed)
    {
        var (from, to) = (before.Code, after.Code);
        if (to != after.Configured && to.Width * from.Data > from.Width * to.Data && to.Parity <= from.Parity)
        {
            yield return $"The erasure code changes from {from} to {to}. Objects are converted, and then use {OverheadOf(to)} times their size "
                + $"instead of {OverheadOf(from)}.";
        }

        if (after.Configured is { } configured && configured != to)
        {
            yield return $"There are too few disks or nodes for the configured code {configured}, so the pool uses {to}.";
        }

        if (narrowed.Blobs > 0)
        {
            yield return $"Too few disks have free space for the code {to}. A narrower code with the same parity is used for {Count(narrowed)}.";
        }
    }

    // The size of an offline disk is unknown. Assume that it, or its replacement, is as large as the largest other disk, and empty.
    private async ValueTask<bool> IsPossibleWithAllDisksAsync(
        PoolLayout after, List<(DiskId Id, DiskStatus Status)> online, CancellationToken cancellationToken)
    {
        var offline = after.Map.Disks.Where(entry => entry.IsMember && !after.IsWritable(entry.Id)).ToList();
        if (offline.Count == 0 && after.SilentNodes.IsEmpty)
        {
            return false;
        }

        var size = online.Select(disk => disk.Status.TotalBytes).DefaultIfEmpty().Max();
        var simulation = new PoolSimulation(
            offline.Aggregate(after.Map, (map, entry) => map.With(entry with { State = DiskState.Active })),
            offline.Select(entry => (entry.Id, Status: new DiskStatus(entry.Node, entry.Path) { TotalBytes = size, AvailableBytes = size }))
                .UnionBy(online, disk => disk.Id),
            after.Nodes);
        await simulation.RunAsync(pool.ListBlobsAsync(cancellationToken), cancellationToken);
        return simulation.Stuck.Blobs == 0 || !after.SilentNodes.IsEmpty;
    }
}
