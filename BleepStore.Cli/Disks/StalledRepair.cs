using BleepStore.Admin.Disks;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Disks;

/// <summary>Ends the wait for a drain or a rebuild that cannot finish without an operator.</summary>
internal sealed class StalledRepair
{
    // One poll is not enough, because the server updates the disk states shortly after the queue, and a disk can be offline for a moment.
    private const int MaxPolls = 10;

    private int _polls;

    /// <summary>Returns the error if only unreadable blobs are queued, and one of them needs a leaving disk. Otherwise, returns null.</summary>
    public static CommandException? FindInDrain(DisksView view, Func<DiskView, bool> isLeaving) =>
        view.Repair is { } repair
        && FindUnreadable(repair) is { } error
        && view.Disks.Where(isLeaving)
            .Any(disk => repair.Stranded?.Disks.Contains(disk.Id, StringComparer.Ordinal) != false)
            ? error
            : null;

    /// <summary>Returns the error if redundancy is reduced and nothing is left that can be rebuilt. Otherwise, returns null.</summary>
    public static CommandException? FindInRebuild(DisksView view) =>
        view.Repair switch
        {
            // Blobs that are under-replicated but not queued have a shard on another offline disk, which no repair changes.
            { IsCounting: false, Queued.Blobs: 0, UnderReplicated.Blobs: > 0 } => new CommandException(
                ExitCodes.Failure,
                "The repair queue is empty, but objects still have shards on an offline disk. Mount or replace that disk."
            ),
            { } repair => FindUnreadable(repair),
            _ => null,
        };

    /// <summary>Records the result of a poll, and throws it once enough consecutive polls have found an error.</summary>
    public void ThrowIfLasting(CommandException? error)
    {
        _polls = error is null ? 0 : _polls + 1;
        if (error is not null && _polls >= MaxPolls)
        {
            throw error;
        }
    }

    private static CommandException? FindUnreadable(RepairView repair)
    {
        var stranded = repair.Stranded?.Blobs ?? repair.Lost.Blobs;
        if (repair.IsCounting || stranded == 0 || repair.Queued.Blobs > stranded)
        {
            return null;
        }

        return stranded == repair.Lost.Blobs
            ? new CommandException(
                ExitCodes.DamageFound,
                "The remaining blobs have too few intact shards to be rebuilt. Delete the affected objects, or upload them again."
            )
            : new CommandException(
                ExitCodes.Failure,
                $"The online disks hold too few shards to move or rebuild {Plural.Count(stranded, "blob")}. "
                    + "The work continues when the offline disks return. If they are permanently lost, "
                    + "list the affected objects with 'bleepstore check', and delete them or upload them again."
            );
    }
}
