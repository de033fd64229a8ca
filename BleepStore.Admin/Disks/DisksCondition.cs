using BleepStore.Common;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Admin.Disks;

/// <summary>
/// Reports the server as degraded while the disk pool has a problem. Health reports need no authentication, so the message contains counts
/// but no paths.
/// </summary>
internal sealed class DisksCondition(PoolObjectStorage pool, LocalDiskSet? local) : IHealthCondition
{
    public string Name => "disks";

    /// <summary>Lists this server's unusable directories. The pool's other findings concern the whole store.</summary>
    public IEnumerable<StatusFinding> ListFindings() =>
        ListUnusable(pool.Status, local).Select(directory => DescribeUnusable(pool, directory));

    /// <summary>Skips the directories that the pool already reports as offline disks, so that none is listed twice.</summary>
    public static List<DiskStatus> ListUnusable(PoolStatus status, LocalDiskSet? local) =>
        [
            .. (local?.Unusable ?? []).Where(directory =>
                !status.Disks.Any(disk => (disk.Status.Node, disk.Status.Path) == (directory.Node, directory.Path))
            ),
        ];

    /// <summary>The alert rules ignore a degraded pool while this is true, so every other problem must make it false.</summary>
    public static bool IsOnlySearching(PoolObjectStorage pool, LocalDiskSet? local)
    {
        if (pool.Inventory.Progress is not { IsAdvancing: true })
        {
            return false;
        }

        var status = pool.Status;
        return status.Findings.All(finding => finding.Code == StatusKinds.RedundancyUnverified.Code)
            && DisksCondition.ListUnusable(status, local).Count == 0;
    }

    public static StatusFinding DescribeUnusable(PoolObjectStorage pool, DiskStatus directory)
    {
        var wasDrained = pool.Context.Layout.Map.Disks.Any(entry =>
            entry is { State: DiskState.Drained, IsGone: false }
            && (entry.Node, entry.Path) == (directory.Node, directory.Path)
        );
        var advice = wasDrained
            ? " The disk at this path was drained. If you have removed its drive, remove the path from storage.disks or the server's arguments."
            : "";
        return StatusKinds
            .DiskUnusable.Create($"{directory.Path} is not used: {directory.Problem}{advice}")
            .On(directory.Node);
    }

    public string? FindProblem()
    {
        var status = pool.Status;
        var members = status.Disks.Where(disk => disk.State is DiskState.Active or DiskState.Failed).ToList();
        var unusable = ListUnusable(status, local).Count;
        (long Count, string Noun)[] counts =
        [
            (members.Count(disk => !disk.Status.IsOnline), "offline disk"),
            (members.Count(disk => disk.Status.IsFull), "full disk"),
            (members.Count(disk => disk.Status is { IsOnline: true, IsWritable: false }), "read-only disk"),
            (members.Count(disk => disk.Status is { IsOnline: true, IsUnchecked: true }), "unchecked disk"),
            (unusable, "unusable disk"),
            (status.UnderReplicated.Blobs, "under-replicated blob"),
            (status.Unreadable.Blobs, "unreadable blob"),
        ];
        var found = string.Join(
            ", ",
            counts.Where(entry => entry.Count > 0).Select(entry => Plural.Count(entry.Count, entry.Noun))
        );
        return status.Findings.IsEmpty && unusable == 0
            ? null
            : $"The disk pool is degraded{(found.Length > 0 ? $": {found}" : "")}. Run 'bleepstore status' for details.";
    }
}
