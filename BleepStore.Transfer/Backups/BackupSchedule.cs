using BleepStore.Common;
using BleepStore.Maintenance.Presence;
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
    BackupOptions options,
    Func<IBackupTarget> openTarget,
    Heartbeat heartbeat,
    TimeProvider time,
    ILogger<BackupSchedule> logger) : BackgroundService
{
    // The maximum time between checks of the backup target. Within this time, the schedule notices an unavailable target, a clock change or
    // a leadership change.
    private readonly TimeSpan _retryDelay = Min(options.Interval, TimeSpan.FromMinutes(5));

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (options.IsScheduled && !stoppingToken.IsCancellationRequested)
        {
            var wait = _retryDelay;
            try
            {
                status.SetLeader(heartbeat.IsLeader);
                await heartbeat.WaitUntilLeaderAsync(stoppingToken);
                stoppingToken.ThrowIfCancellationRequested();
                status.SetLeader(isLeader: true);
                wait = await RunIfDueAsync(stoppingToken);
            }
            catch (Exception) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                status.RecordTargetDown();
                Log.NotStarted(logger, e.Message);
            }

            await time.DelayAsync(wait, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns how long to wait before checking again.</summary>
    private async Task<TimeSpan> RunIfDueAsync(CancellationToken cancellationToken)
    {
        await using var target = openTarget();
        status.RecordReceipt(await work.FindReceiptAsync(target, cancellationToken));
        if (await work.FindLatestAsync(target, cancellationToken) is { } latest)
        {
            status.RecordExisting(latest);

            // If the clock was wrong during a backup, that snapshot can be dated in the future. Use the absolute value of its age, so that
            // a date far in the future does not postpone backups.
            var age = time.GetUtcNow() - latest.TakenAt;
            if (age.Duration() < options.Interval)
            {
                return Min(options.Interval - age, _retryDelay);
            }
        }

        await jobs.TryStartAsync(openTarget(), new BackupSettings(options.Keep == 0 ? null : options.Keep, BytesPerSecond: options.Rate, IsScheduled: true));
        await jobs.Slot.Completion.WaitAsync(cancellationToken);
        return _retryDelay;
    }

    private static TimeSpan Min(TimeSpan x, TimeSpan y) => x < y ? x : y;

    private static partial class Log
    {
        [LoggerMessage(1244, LogLevel.Error, "Scheduled backup cannot start: {Reason}")]
        public static partial void NotStarted(ILogger logger, string reason);
    }
}
