using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Starts a backup every <c>backup.interval</c> on the maintenance leader, the one server that runs background maintenance. The interval is
/// measured from this store's latest snapshot in the backup target, so a restart neither repeats nor delays a backup.
/// </summary>
internal sealed partial class BackupSchedule(
    BackupJobs jobs,
    BackupRunner work,
    BackupStatus status,
    BackupDamage damage,
    BackupOptions options,
    Func<IBackupTarget> openTarget,
    Heartbeat heartbeat,
    JobRunner runner,
    TimeProvider time,
    ILogger<BackupSchedule> logger
) : BackgroundService
{
    // A backup reports its progress after each blob.
    private const double MaxBlobBytes = 5L << 30;

    // The maximum time between checks of the backup target. Within this time, the schedule notices an unavailable target, a clock change or
    // a leadership change.
    private readonly TimeSpan _retryDelay = Min(options.Interval, TimeSpan.FromMinutes(5));

    private TimeSpan _wait;

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var job = Job.Every("backup", _retryDelay, StepAsync) with
        {
            GetInterval = () => _wait,
            Retry = new Backoff(_retryDelay, _retryDelay),
            Leadership = heartbeat,
            OnStandby = () => status.SetLeader(isLeader: false),
            StallLimit =
                TimeSpan.FromHours(1) + TimeSpan.FromSeconds(options.Rate > 0 ? MaxBlobBytes / options.Rate : 0),
            LogFailure = error => Log.NotStarted(logger, error.Message),
        };
        return options.IsScheduled ? runner.RunAsync(job, stoppingToken) : Task.CompletedTask;
    }

    private async Task StepAsync(CancellationToken cancellationToken)
    {
        try
        {
            status.SetLeader(isLeader: true);
            _wait = await RunIfDueAsync(cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            status.RecordTargetDown(e.Message);
            throw;
        }
    }

    /// <summary>Returns how long to wait before checking again.</summary>
    private async Task<TimeSpan> RunIfDueAsync(CancellationToken cancellationToken)
    {
        await using var target = openTarget();
        status.RecordReceipt(await work.FindReceiptAsync(target, cancellationToken));
        if (await work.FindLatestAsync(target, cancellationToken) is { } latest)
        {
            // If the clock was wrong during a backup, that snapshot can be dated in the future. Use the absolute value of its age, so that
            // a date far in the future does not postpone backups.
            var age = time.GetUtcNow() - latest.TakenAt;
            var isRecent = age.Duration() < options.Interval;
            status.RecordExisting(latest, isRecent);
            await damage.ReadAsync(target, cancellationToken);
            await jobs.CheckReplacementAsync(target, latest, cancellationToken);
            if (isRecent)
            {
                return Min(options.Interval - age, _retryDelay);
            }
        }

        await jobs.TryStartAsync(
            openTarget(),
            new BackupSettings(options.Keep == 0 ? null : options.Keep, BytesPerSecond: options.Rate, IsScheduled: true)
        );
        await jobs.Slot.SuperviseAsync(cancellationToken);
        return _retryDelay;
    }

    private static TimeSpan Min(TimeSpan x, TimeSpan y) => x < y ? x : y;

    private static partial class Log
    {
        [LoggerMessage(1244, LogLevel.Error, "Scheduled backup cannot start: {Reason}")]
        public static partial void NotStarted(ILogger logger, string reason);
    }
}
