using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>The settings, status and running backup of one target, which waits for no other.</summary>
internal sealed record BackupLane(BackupOptions Options, BackupStatus Status, BackupJobs Jobs);

/// <summary>A server's lanes: one for each entry of <c>backup.targets</c>, and the main one for <c>backup.target</c> and all other targets.</summary>
internal sealed class BackupLanes : IHealthCondition, IAsyncDisposable
{
    public BackupLanes(
        BackupOptions options,
        BackupStatus status,
        BackupJobs jobs,
        BackupRunner work,
        BackupDamage damage,
        TimeProvider time,
        ILogger<BackupJobs> logger
    )
    {
        Main = new BackupLane(options, status, jobs);
        Listed = [.. options.Targets.Select(Create)];

        BackupLane Create(BackupOptions entry)
        {
            var own = new BackupStatus(entry, time);
            return new BackupLane(entry, own, new BackupJobs(work, own, damage, time, logger));
        }
    }

    public string Name => "backup";

    public BackupLane Main { get; }

    public IReadOnlyList<BackupLane> Listed { get; }

    public IEnumerable<BackupLane> All => Listed.Prepend(Main);

    /// <summary>Returns the lane that makes the backups to a target.</summary>
    public BackupLane For(string target) =>
        Listed.FirstOrDefault(lane => BackupTargets.AreSame(lane.Options.Target, target)) ?? Main;

    public IEnumerable<StatusFinding> ListFindings() => All.SelectMany(lane => lane.Status.ListFindings());

    public string? FindProblem() =>
        All.Select(lane => lane.Status.FindProblem()).FirstOrDefault(problem => problem is not null);

    /// <summary>Cancels the running backups before the store is closed.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(All.Select(lane => lane.Jobs.Slot.StopAsync()));
}
