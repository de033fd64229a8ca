using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Tracks backup age and failures for <c>/health</c> and <c>/metrics</c>. Thread-safe.</summary>
internal sealed class BackupStatus(BackupOptions options, TimeProvider time) : IHealthCondition
{
    private static readonly TimeSpan Slack = TimeSpan.FromMinutes(5);

    private static readonly StatusFinding CorruptSource = StatusKinds.BackupFailed.Create(
        "The last backup found corrupt or missing object data."
    ) with
    {
        Action = StatusAction.Run(
            "Restore or delete the objects that 'bleepstore check --deep' lists, and run",
            "backup"
        ),
        Subject = StatusSubjects.ObjectData,
    };

    private readonly Lock _lock = new();
    private volatile State _state = new();

    public string Name => "backup";

    /// <summary>The time at which the latest complete snapshot was taken, if known.</summary>
    public DateTimeOffset? LastSuccess => _state.LastSuccess;

    public bool HasFailed => _state is { Failure: not null } or { TargetError: not null };

    public long Failures => _state.Failures;

    /// <summary>
    /// True if backups to this target affect the status. If backups are scheduled, only the scheduled target counts, so that a
    /// successful backup to another target cannot hide a failing schedule.
    /// </summary>
    public bool Tracks(string target) =>
        !options.IsScheduled
        || (
            BackupTargets.IsValid(options.Target)
            && BackupTargets.Normalize(options.Target) == BackupTargets.Normalize(target)
        );

    /// <summary>Records the outcome of a run.</summary>
    /// <param name="snapshot">The snapshot that the run wrote, if any.</param>
    /// <param name="error">Why it wrote none.</param>
    public void RecordRun(SnapshotManifest? snapshot, bool hasFoundDamage, string? error)
    {
        var failure = hasFoundDamage ? CorruptSource : null;
        if (snapshot is null)
        {
            failure = StatusKinds.BackupFailed.Create($"The last backup failed: {error}");
        }

        Update(state =>
            state with
            {
                LastSuccess = snapshot is { Damaged: 0 } ? snapshot.TakenAt : state.LastSuccess,
                LastRunAt = time.GetUtcNow(),
                Failure = failure,
                TargetError = null,
                Failures = state.Failures + (failure is null ? 0 : 1),
            }
        );
    }

    /// <summary>Records a snapshot found in the target, such as one written before a restart or by another server.</summary>
    public void RecordExisting(SnapshotManifest snapshot) =>
        Update(state =>
            state with
            {
                LastSuccess = snapshot.Damaged == 0 ? snapshot.TakenAt : state.LastSuccess,
                Failure = snapshot.TakenAt <= state.LastRunAt ? state.Failure : FindFailure(snapshot),
                TargetError = null,
            }
        );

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

    public string? FindProblem() =>
        HasFailed
            ? "The last backup failed or found corrupt data, or the backup target is unavailable. Run 'bleepstore status' for the cause."
            : ListFindings().FirstOrDefault(finding => finding.IsProblem)?.ToString();

    /// <summary>Also finds an overdue backup on a server that does not take the scheduled backups itself.</summary>
    /// <param name="lastSuccess">The time of the store's last backup, from <see cref="BackupHistory"/>.</param>
    public string? FindProblem(DateTimeOffset? lastSuccess) => Assess(lastSuccess).FirstOrDefault()?.ToString();

    private static StatusFinding? FindFailure(SnapshotManifest snapshot) => snapshot.Damaged > 0 ? CorruptSource : null;

    private StatusFinding[] Assess(DateTimeOffset? lastSuccess)
    {
        if (_state.TargetError is { } error)
        {
            return [StatusKinds.BackupFailed.Create($"The scheduled backup could not start: {error}")];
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
                    "No backup has completed in more than two backup intervals (backup.interval)."
                ),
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
        DateTimeOffset? LeaderSince = null,
        StatusFinding? Failure = null,
        string? TargetError = null,
        long Failures = 0,
        StatusFinding? Replacement = null,
        string? ReplacedIn = null
    );
}
