using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Tracks the backup age and failures of one <see cref="BackupLane"/> for <c>/health</c> and <c>/metrics</c>. Thread-safe.</summary>
internal sealed class BackupStatus(BackupOptions options, TimeProvider time)
{
    // Keeps a backup's own duration from making a short schedule overdue.
    private static readonly TimeSpan Slack = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private volatile State _state = new();

    // The finding names it, because the operator's shell may lack the server's settings.
    private string ScheduledTarget =>
        options.Target is { } target && BackupTargets.IsValid(target)
            ? BackupTargets.Normalize(target)
            : options.Target ?? "";

    /// <summary>The time at which the latest complete snapshot was taken, if known.</summary>
    public DateTimeOffset? LastSuccess => _state.LastSuccess;

    public bool HasFailed => _state is { Failure: not null } or { TargetError: not null };

    public long Failures => _state.Failures;

    /// <summary>
    /// True if backups to this target affect the status. If backups are scheduled, only the scheduled target counts, so that a
    /// successful backup to another target cannot hide a failing schedule.
    /// </summary>
    public bool Tracks(string target) =>
        !options.HasSchedule || (options.IsScheduled && BackupTargets.AreSame(options.Target, target));

    /// <summary>Records a run that wrote a snapshot, and met no outage.</summary>
    /// <param name="hasUnmarkedDamage">True if it found damage in the target that <see cref="BackupDamage"/> does not report.</param>
    public void RecordRun(string target, SnapshotManifest snapshot, bool hasUnmarkedDamage)
    {
        var damage = StatusKinds.BackupDamaged.Create($"The last backup found missing or corrupt files in {target}.");
        var failure = FindCorruption(target, snapshot) ?? (hasUnmarkedDamage ? damage : null);
        Record(snapshot.Damaged == 0 ? snapshot.TakenAt : null, failure, scheduledAt: null);
    }

    /// <summary>Records a run that failed.</summary>
    /// <param name="scheduledAt">When the schedule started the run, or null if an operator did.</param>
    public void RecordFailure(string target, string? error, DateTimeOffset? scheduledAt) =>
        Record(success: null, Failed(target, $"The last backup failed: {error}"), scheduledAt);

    /// <summary>Records the latest snapshot in the scheduled target, such as one written before a restart or by another server.</summary>
    /// <param name="isRecent">True if the snapshot is so recent that no backup is due.</param>
    public void RecordExisting(SnapshotManifest snapshot, bool isRecent) =>
        Update(state =>
        {
            // The schedule started that run only because it could not see this snapshot, as before the drive was mounted. No retry follows.
            var wasNeedless = isRecent && snapshot.TakenAt < state.FailedScheduleAt;
            var keepsFailure = snapshot.TakenAt <= state.LastRunAt && !wasNeedless;
            return state with
            {
                LastSuccess = snapshot.Damaged == 0 ? snapshot.TakenAt : state.LastSuccess,
                Failure = keepsFailure ? state.Failure : FindOmission(ScheduledTarget, snapshot),
                TargetError = null,
            };
        });

    /// <summary>
    /// Takes <see cref="LastSuccess"/> from the store's own record of its last backup. The backup age is then known after a restart, even
    /// if the target is unavailable.
    /// </summary>
    public void RecordReceipt(BackupReceipt? receipt) =>
        Update(state => state with { LastSuccess = state.LastSuccess ?? receipt?.LastSuccess });

    /// <summary>Records that the schedule could not read the target.</summary>
    public void RecordTargetDown(string error) =>
        Update(state => state with { TargetError = error, Failures = state.Failures + 1 });

    /// <summary>
    /// Records whether this server is the leader, which runs the scheduled backups. A former leader stops reporting the backup age,
    /// because it no longer learns of new backups.
    /// </summary>
    public void SetLeader(bool isLeader) =>
        Update(state =>
            isLeader
                ? state with
                {
                    LeaderSince = state.LeaderSince ?? time.GetUtcNow(),
                }
                : new State(Failures: state.Failures)
        );

    /// <summary>Records whether a target shows that a copy has replaced this store. Returns true if the finding is new.</summary>
    public bool RecordReplacement(string target, StatusFinding? finding)
    {
        var isNew = finding is not null && _state.Replacement is null;

        // Another target may just not have received a backup of the copy.
        Update(state =>
            finding is not null || state.ReplacedIn == target
                ? state with
                {
                    Replacement = finding,
                    ReplacedIn = target,
                }
                : state
        );
        return isNew;
    }

    public IEnumerable<StatusFinding> ListFindings()
    {
        var state = _state;
        var findings = Assess(state.LeaderSince is { } since ? state.LastSuccess ?? since : null);
        return state.Replacement is { } replacement ? findings.Append(replacement) : findings;
    }

    /// <summary>Health reports need no authentication, so the message does not name the target.</summary>
    public string? FindProblem()
    {
        if (HasFailed)
        {
            return "The last backup failed or is incomplete, or the backup target has a problem. Run 'bleepstore status' for the cause.";
        }

        var overdue = ListFindings().FirstOrDefault(finding => finding.IsProblem);
        return overdue is null ? null : $"{overdue.Message} {StatusKinds.BackupOverdue.Action.Text}";
    }

    /// <summary>Also finds an overdue backup on a server that does not take the scheduled backups itself.</summary>
    /// <param name="lastSuccess">The time of the store's last backup, from <see cref="BackupHistory"/>.</param>
    public string? FindProblem(DateTimeOffset? lastSuccess) => Assess(lastSuccess).FirstOrDefault()?.ToString();

    private static StatusFinding Failed(string target, string message) =>
        StatusKinds.BackupFailed.Create(message) with
        {
            Action = StatusAction.Run("Fix the cause, and run", "backup", target),
        };

    // A manifest does not tell whether an outage or corruption kept its backup from reading an object.
    private static StatusFinding? FindOmission(string target, SnapshotManifest snapshot) =>
        snapshot.Damaged == 0
            ? null
            : StatusKinds.BackupFailed.Create(
                $"The last backup is incomplete: it could not read {snapshot.Damaged} objects and parts from the store."
            ) with
            {
                Action = StatusAction.Run(
                    "Make sure that all disks and tiers are available, and run",
                    "backup",
                    target
                ),
                Subject = StatusSubjects.ObjectData,
            };

    // A manifest counts only what the run could not read from the store, and no damage in the target.
    private static StatusFinding? FindCorruption(string target, SnapshotManifest snapshot) =>
        snapshot.Damaged == 0
            ? null
            : StatusKinds.BackupFailed.Create("The last backup found corrupt or missing object data.") with
            {
                Action = StatusAction.Run(
                    "Restore or delete the objects that 'bleepstore check --deep' lists, and run",
                    "backup",
                    target
                ),
                Subject = StatusSubjects.ObjectData,
            };

    private void Record(DateTimeOffset? success, StatusFinding? failure, DateTimeOffset? scheduledAt) =>
        Update(state =>
            state with
            {
                LastSuccess = success ?? state.LastSuccess,
                LastRunAt = time.GetUtcNow(),
                FailedScheduleAt = scheduledAt,
                Failure = failure,
                TargetError = null,
                Failures = state.Failures + (failure is null ? 0 : 1),
            }
        );

    private StatusFinding[] Assess(DateTimeOffset? lastSuccess)
    {
        if (_state.TargetError is { } error)
        {
            return [Failed(ScheduledTarget, $"The scheduled backup could not start: {error}")];
        }

        if (_state.Failure is { } failure)
        {
            return [failure];
        }

        return
            options.IsScheduled
            && time.GetUtcNow() - (lastSuccess ?? _state.LeaderSince) > (2 * options.Interval) + Slack
            ?
            [
                StatusKinds.BackupOverdue.Create(
                    $"No backup has completed in more than two backup intervals ({options.Section}.interval)."
                ) with
                {
                    Action = StatusAction.Run("Run", "backup", ScheduledTarget),
                },
            ]
            : [];
    }

    private void Update(Func<State, State> change)
    {
        lock (_lock)
        {
            _state = change(_state);
        }
    }

    private sealed record State(
        DateTimeOffset? LastSuccess = null,
        DateTimeOffset? LastRunAt = null,
        DateTimeOffset? FailedScheduleAt = null,
        DateTimeOffset? LeaderSince = null,
        StatusFinding? Failure = null,
        string? TargetError = null,
        long Failures = 0,
        StatusFinding? Replacement = null,
        string? ReplacedIn = null
    );
}
