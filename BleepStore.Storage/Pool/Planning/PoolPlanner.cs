using System.Globalization;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Planning;

/// <summary>A plan, and the reasons that speak against it. The kind of change determines which of them cause a rejection.</summary>
/// <param name="Drop">A sentence that names the failures that are no longer survived, or null.</param>
/// <param name="Obstacle">The reason why some blobs cannot be placed on the disks that are online now, or null.</param>
/// <param name="IsWaitingForDisks">True if the obstacle is expected to disappear when the offline disks return or are replaced.</param>
internal sealed record Forecast(PoolPlan Plan, string? Drop, string? Obstacle, bool IsWaitingForDisks)
{
    /// <summary>True if the code changes in a way that re-encodes existing blobs.</summary>
    public bool Reencodes { get; init; }

    /// <summary>The plan, with the objections among its warnings.</summary>
    public PoolPlan AcceptedPlan =>
        Plan with
        {
            Warnings = [.. new[] { Drop, Obstacle }.OfType<string>(), .. Plan.Warnings],
        };
}

/// <summary>Predicts the redundancy, capacity and data movement that result from a new pool map.</summary>
internal sealed class PoolPlanner(PoolContext pool)
{
    // A plan for all blobs of such a store costs no more than a limited one, and its used space is exact.
    private const int SmallStoreBlobs = 128;

    /// <summary>Simulates the change from the current layout to a map. Reads the metadata of the blobs that it affects or that are queued.</summary>
    /// <param name="added">Disks that are in <paramref name="map"/> but have not been opened yet.</param>
    public async ValueTask<Forecast> PredictAsync(
        PoolLayout before,
        PoolMap map,
        (DiskId Id, DiskStatus Status)[] added,
        CancellationToken cancellationToken
    )
    {
        if (
            !SurveyScope.IsLimited(before.Map, map.Succeed(before.Map, before.Nodes), before.Nodes)
            || (await pool.Catalog.ListBlobsAsync(after: null, SmallStoreBlobs, cancellationToken)).Cursor is null
        )
        {
            var all = new PlanInput(pool.ListBlobsAsync(cancellationToken), Weight: 1, IsSample: false);
            return await PredictAsync(before, map, added, all, cancellationToken);
        }

        var disks = map.InactiveDisks();
        var blobs = pool.ListBlobsOnAsync(disks, cancellationToken)
            .Concat(pool.ListRepairsAsync(cancellationToken).Where(blob => !IndexScans.IsOn(blob, disks)));
        var forecast = await PredictAsync(
            before,
            map,
            added,
            new PlanInput(blobs, Weight: 1, IsSample: false),
            cancellationToken
        );
        var used = Math.Max(forecast.Plan.UsedBytes, await pool.Catalog.EstimateBytesAsync(cancellationToken));
        return forecast with { Plan = forecast.Plan with { UsedBytes = used } };
    }

    /// <summary>
    /// Simulates the change for the oldest blobs, on disks that are smaller in proportion, and extrapolates the result. The time does not
    /// depend on the size of the store, but an obstacle can be missed or be false.
    /// </summary>
    public async ValueTask<Forecast> EstimateAsync(
        PoolLayout before,
        PoolMap map,
        (DiskId Id, DiskStatus Status)[] added,
        CancellationToken cancellationToken
    )
    {
        var sample = await PlanInput.SampleAsync(pool.Catalog, pool.Options.PlanSampleSize, cancellationToken);
        return await PredictAsync(before, map, added, sample, cancellationToken);
    }

    private static string Count(BlobTally tally) => Plural.Count(tally.Blobs, "blob");

    private static string OverheadOf(ErasureCode code) =>
        ((double)code.Width / code.Data).ToString("0.##", CultureInfo.InvariantCulture);

    private static IEnumerable<string> ListWarnings(PoolLayout before, PoolLayout after, BlobTally narrowed)
    {
        var from = before.Code;
        var to = after.Code;
        if (to != after.Configured && to.Width * from.Data > from.Width * to.Data && to.Parity <= from.Parity)
        {
            yield return $"The erasure code changes from {from} to {to}. Objects are converted, and then use {OverheadOf(to)} times their size "
                + $"instead of {OverheadOf(from)}.";
        }

        if (after.Configured is { } configured && configured != to)
        {
            yield return after.HeldCodeNote
                ?? $"There are too few disks or nodes for the configured code {configured}, so the pool uses {to}.";
        }

        if (narrowed.Blobs > 0)
        {
            yield return $"Too few disks have free space for the code {to}. A narrower code with the same parity is used for {Count(narrowed)}.";
        }
    }

    private static async ValueTask<Forecast> PredictAsync(
        PoolLayout before,
        PoolMap map,
        (DiskId Id, DiskStatus Status)[] added,
        PlanInput input,
        CancellationToken cancellationToken
    )
    {
        map = map.Succeed(before.Map, before.Nodes);
        var online = before
            .Disks.Select(disk => (disk.Id, disk.Status))
            .Concat(added)
            .Where(disk => disk.Status.IsOnline)
            .Select(disk => (disk.Id, Status: input.Shrink(disk.Status)))
            .ToList();

        // A drive of the same size can hold all shards of the disk that it replaces, however full that disk was.
        var replacements = added.Where(disk => !disk.Status.Replaces.IsNone).Select(disk => disk.Id).ToHashSet();
        var simulation = new PoolSimulation(map, online, before.Nodes, replacements);
        await simulation.RunAsync(input.Blobs, cancellationToken);

        var after = simulation.Layout;
        var tolerance = after.Domains.GetTolerance();
        var stuck = input.Scale(simulation.Stuck);
        var plan = new PoolPlan(
            after.Code,
            tolerance,
            input.Scale(simulation.Moves),
            input.Scale(simulation.UsedBytes),
            input.Scale(simulation.Fill())
        )
        {
            IsCodeHeldBack = after.Domains.IsHeldBack,
            IsEstimate = input.IsSample,
            Warnings = [.. ListWarnings(before, after, input.Scale(simulation.Narrowed))],
        };
        return new Forecast(
            plan,
            tolerance.DescribeDrop(before.Domains.GetTolerance()) is { } drop
                ? $"The object data would survive {drop}."
                : null,
            stuck.Blobs == 0 ? null : $"No valid placement exists for {Count(stuck)}. {simulation.Obstacle}",
            stuck.Blobs > 0 && await IsPossibleWithAllDisksAsync(after, online, input.Blobs, cancellationToken)
        )
        {
            Reencodes = after.Code.Data != before.Code.Data && simulation.HasConversions,
        };
    }

    // The size of an offline disk is unknown. Assume that it, or its replacement, is as large as the largest other disk, and empty.
    private static async ValueTask<bool> IsPossibleWithAllDisksAsync(
        PoolLayout after,
        List<(DiskId Id, DiskStatus Status)> online,
        IAsyncEnumerable<StoredBlob> blobs,
        CancellationToken cancellationToken
    )
    {
        var offline = after.Map.Disks.Where(entry => entry.IsMember && !after.IsWritable(entry.Id)).ToList();
        if (offline.Count == 0 && after.SilentNodes.IsEmpty)
        {
            return false;
        }

        var size = online.Select(disk => disk.Status.TotalBytes).DefaultIfEmpty().Max();
        var simulation = new PoolSimulation(
            offline.Aggregate(after.Map, (map, entry) => map.With(entry with { State = DiskState.Active })),
            offline
                .Select(entry =>
                    (
                        entry.Id,
                        Status: new DiskStatus(entry.Node, entry.Path) { TotalBytes = size, AvailableBytes = size }
                    )
                )
                .UnionBy(online, disk => disk.Id),
            after.Nodes
        );
        await simulation.RunAsync(blobs, cancellationToken);
        return simulation.Stuck.Blobs == 0 || !after.SilentNodes.IsEmpty;
    }
}
