using BleepStore.Api.Maintenance.Backups.Targets;
using BleepStore.Api.Maintenance.Presence;

namespace BleepStore.Api.Maintenance.Backups;

/// <summary>
/// Starts a backup to <c>backup.target</c> every <c>backup.interval</c>, counted from the latest snapshot there, so that a restart neither repeats nor
/// delays one; and stops the running one before the store is closed.
/// </summary>
internal sealed partial class BackupSchedule(
    BackupJobs jobs, BackupOptions options, Func<S3Access> access, ServerPresence presence, TimeProvider time, ILogger<BackupSchedule> logger) : BackgroundService
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(5);

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        await jobs.Slot.StopAsync();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (options.Target is not { } target || options.Interval == TimeSpan.Zero)
        {
            return;
        }

        while (!stoppingToken.IsCancellationRequested)
        {
            var wait = RetryAfter;
            try
            {
                wait = presence.IsLeader ? await FindWaitAsync(target, stoppingToken) : RetryAfter;
                if (wait <= TimeSpan.Zero)
                {
                    // One that fails is begun again after a while, and goes on where it was.
                    wait = RetryAfter < options.Interval ? RetryAfter : options.Interval;
                    await jobs.TryStartAsync(Open(target), new BackupSettings(options.Keep == 0 ? null : options.Keep, BytesPerSecond: options.Rate));
                    await jobs.Slot.Ended.WaitAsync(stoppingToken);
                }
            }
            catch (BackupTargetException e)
            {
                Log.NotStarted(logger, e.Message);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await time.DelayAsync(wait, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<TimeSpan> FindWaitAsync(string name, CancellationToken cancellationToken)
    {
        await using var target = Open(name);
        var latest = (await new BackupRepository(target).ListSnapshotsAsync(cancellationToken)).LastOrDefault();
        return latest is not null && BackupRepository.TimeOf(latest) is { } at ? at + options.Interval - time.GetUtcNow() : TimeSpan.Zero;
    }

    private IBackupTarget Open(string name) => BackupTargets.Open(name, access);

    private static partial class Log
    {
        [LoggerMessage(1244, LogLevel.Error, "The scheduled backup cannot begin: {Reason}")]
        public static partial void NotStarted(ILogger logger, string reason);
    }
}
