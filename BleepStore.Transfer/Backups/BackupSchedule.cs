using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Starts the backups of each target at its interval on the maintenance leader, the one server that runs background maintenance. The interval
/// is measured from this store's latest snapshot in the target, so a restart neither repeats nor delays a backup.
/// </summary>
internal sealed partial class BackupSchedule(
    BackupLanes lanes,
    BackupRunner work,
    BackupDamage damage,
    TargetOpener openTarget,
    Heartbeat heartbeat,
    JobRunner runner,
    TimeProvider time,
    ILogger<BackupSchedule> logger
) : BackgroundService
{
    // A backup reports its progress after each blob.
    private const double MaxBlobBytes = 5L << 30;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(
            lanes
                .All.Where(lane => lane.Options.IsScheduled)
                .Select(lane => runner.RunAsync(CreateJob(lane), stoppingToken))
        );

    // The maximum time between checks of the backup target. Within this time, the schedule notices an unavailable target, a clock change or
    // a leadership change.
    private static TimeSpan RetryDelayOf(BackupOptions options) => Min(options.Interval, TimeSpan.FromMinutes(5));

    private Job CreateJob(BackupLane lane)
    {
        var (options, status, _) = lane;
        var retryDelay = RetryDelayOf(options);
        var wait = TimeSpan.Zero;
        return Job.Every("backup", retryDelay, StepAsync) with
        {
            GetInterval = () => wait,
            Retry = new Backoff(retryDelay, retryDelay),
            Leadership = heartbeat,
            OnStandby = () => status.SetLeader(isLeader: false),
            StallLimit =
                TimeSpan.FromHours(1) + TimeSpan.FromSeconds(options.Rate > 0 ? MaxBlobBytes / options.Rate : 0),
            LogFailure = error => Log.NotStarted(logger, error.Message),
        };

        async Task StepAsync(CancellationToken cancellationToken)
        {
            try
            {
                status.SetLeader(isLeader: true);
                wait = await RunIfDueAsync(lane, cancellationToken);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                status.RecordTargetDown(e.Message);
                throw;
            }
        }
    }

    /// <summary>Returns how long to wait before checking again.</summary>
    private async Task<TimeSpan> RunIfDueAsync(BackupLane lane, CancellationToken cancellationToken)
    {
        var (options, status, jobs) = lane;
        await using var target = openTarget(options.Target!);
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
                return Min(options.Interval - age, RetryDelayOf(options));
            }
        }

        await jobs.TryStartAsync(
            openTarget(options.Target!),
            new BackupSettings(options.Keep == 0 ? null : options.Keep, BytesPerSecond: options.Rate, IsScheduled: true)
        );
        await jobs.Slot.SuperviseAsync(cancellationToken);
        return RetryDelayOf(options);
    }

    private static TimeSpan Min(TimeSpan x, TimeSpan y) => x < y ? x : y;

    private static partial class Log
    {
        [LoggerMessage(1244, LogLevel.Error, "Scheduled backup cannot start: {Reason}")]
        public static partial void NotStarted(ILogger logger, string reason);
    }
}
