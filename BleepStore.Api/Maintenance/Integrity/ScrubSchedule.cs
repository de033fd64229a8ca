using BleepStore.Api.Maintenance.Presence;

namespace BleepStore.Api.Maintenance.Integrity;

/// <summary>
/// Starts a scrub (a verification of all object data) every <c>scrub.interval</c>. The last run time is not persisted, so the first scrub
/// starts within an hour of startup. If it waited a full interval, a frequently restarted server would never be scrubbed.
/// </summary>
internal sealed class ScrubSchedule(IntegrityChecks checks, ScrubOptions options, Heartbeat heartbeat, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromHours(1);

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        // Checks must finish before the store is closed.
        await checks.StopAsync();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (options.Interval == TimeSpan.Zero)
        {
            return;
        }

        var wait = options.Interval < InitialDelay ? options.Interval : InitialDelay;
        while (!stoppingToken.IsCancellationRequested)
        {
            await time.DelayAsync(wait, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stoppingToken.IsCancellationRequested && heartbeat.IsLeader)
            {
                _ = checks.TryStartScrub(options.Rate, withChecksums: false, fromStart: false);
            }

            wait = options.Interval;
        }
    }
}
