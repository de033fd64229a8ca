using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>Tells operators why blobs cannot be moved, rebuilt or converted.</summary>
internal static class MoveObstacles
{
    private const int MaxNamedDisks = 4;

    /// <summary>
    /// Returns the result of <see cref="FindAsync"/>, if any, and what the drains are waiting for. If space is short, also says which space
    /// the grace period is holding.
    /// </summary>
    public static async ValueTask<string[]> ListAsync(PoolContext pool, CancellationToken cancellationToken)
    {
        var layout = pool.Layout;
        var obstacle = await FindAsync(pool, cancellationToken);
        var isShort =
            obstacle is not null
            || layout.Disks.Any(disk => disk.Status.IsFull && layout.FindActive(disk.Id) is not null);
        var waits = layout
            .Map.Disks.Select(entry => DrainWaits.Find(pool, layout, entry))
            .Distinct(StringComparer.Ordinal);
        return
        [
            .. new[] { obstacle, isShort ? await FindHeldSpaceAsync(pool, cancellationToken) : null }
                .Concat(waits)
                .OfType<string>(),
        ];
    }

    /// <summary>
    /// Returns the reason why a queued move cannot progress, or null. Reads only the first page of the repair queue. The blobs that can
    /// move leave the queue, so the blocked ones end up on that page.
    /// </summary>
    public static async ValueTask<string?> FindAsync(PoolContext pool, CancellationToken cancellationToken)
    {
        var layout = pool.Layout;
        return (await pool.Catalog.ListRepairsAsync(after: null, BlobScans.PageSize, cancellationToken))
            .Where(blob => IsBlocked(layout, layout.PlacementOf(blob), blob.Length))
            .Select(blob => $"Some blobs cannot be moved or rebuilt. {Explain(layout, blob.Length)}")
            .FirstOrDefault();
    }

    /// <summary>
    /// Returns a sentence about old copies that take up the space of the fullest disks during the grace period, or null if there are none.
    /// Reads one page of the deletion queue for each of a few disks.
    /// </summary>
    private static async ValueTask<string?> FindHeldSpaceAsync(PoolContext pool, CancellationToken cancellationToken)
    {
        var layout = pool.Layout;
        var delay = pool.Options.ReleaseDelay;
        var holders = new List<DiskEntry>();
        var wait = TimeSpan.Zero;
        var fullest = layout
            .Map.Disks.Where(entry => entry.IsMember && layout.IsWritable(entry.Id))
            .OrderBy(entry => layout.Find(entry.Id)!.Status.AvailableBytes);
        foreach (var entry in fullest.Take(delay > TimeSpan.Zero ? MaxNamedDisks : 0).ToList())
        {
            var page = await pool.Catalog.ListReleasesAsync(
                entry.Id,
                after: null,
                BlobScans.PageSize,
                cancellationToken
            );
            if (
                !page.IsEmpty
                && delay - (pool.Time.GetUtcNow() - page.Max(release => release.Time)) is { Ticks: > 0 } left
            )
            {
                holders.Add(entry);
                wait = left > wait ? left : wait;
            }
        }

        return holders.Count == 0
            ? null
            : $"Old copies of moved shards use space on {Name(holders)} until storage.delete_grace_period has passed, "
                + FormattableString.Invariant(
                    $"in about {Math.Ceiling(wait.TotalMinutes)} min. Moves and repairs that need this space then continue."
                );
    }

    /// <summary>Explains why a blob of the given length has no valid placement, and what to do about it.</summary>
    public static string Explain(PoolLayout layout, long length)
    {
        var code = layout.Code.For(length);
        var members = layout.Map.Disks.Where(entry => entry.IsMember).ToList();
        var offline = members.FindAll(entry => !layout.IsWritable(entry.Id));
        var full = members.FindAll(entry =>
            layout.Find(entry.Id)?.Status is { IsWritable: true } status && IsFull(status)
        );
        if (layout.Map.VacantNodes.FirstOrDefault() is { } removed)
        {
            return $"The code {code} needs a replacement for node {removed}.";
        }

        if (layout.IsShortOfSpace(length))
        {
            return $"The code {code} needs free space on {code.Width} disks in enough failure domains, but there is too little on {Name(full)}. "
                + $"Add a disk, or delete objects. {StatusKinds.VersionsNote}";
        }

        if (offline.Count > 0)
        {
            return $"The code {code} needs an offline or read-only disk. Bring back or replace {Name(offline)}, or add a disk.";
        }

        if (layout.SilentNodes is [{ Length: > 0 } node, ..])
        {
            return $"Node {node} has not reported any disk. Start that node.";
        }

        return $"There are too few disks for the code {code}. Add a disk.";

        bool IsFull(DiskStatus status) => status.AvailableBytes < PoolLayout.SpaceFor(code, length);
    }

    private static bool IsBlocked(PoolLayout layout, Placement placement, long length)
    {
        // The status already reports unreadable blobs, and blobs that only wait for the return of an offline disk.
        var isLeaving = placement.Slots.Any(slot => !slot.IsMissing && layout.FindActive(slot.Disk) is null);
        if (
            layout.MarginOf(placement) < 0
            || !(isLeaving || layout.IsShortOfSpace(length) || !layout.Accepts(placement.Code, length))
        )
        {
            return false;
        }

        // A surplus shard is dropped only after the shards that stay have been verified.
        var plan = RepairPlan.Create(layout, placement, length, seed: 0);
        return !plan.IsFinal
            || (
                isLeaving
                && placement.Slots.Length > plan.Code.Width
                && plan.Keepers.Any(disk => !disk.IsNone && !layout.IsOnline(disk))
            );
    }

    private static string Name(List<DiskEntry> disks) =>
        $"{Plural.Noun(disks.Count, "disk")} {string.Join(", ", disks.Take(MaxNamedDisks))}{(disks.Count > MaxNamedDisks ? " and others" : "")}";
}
