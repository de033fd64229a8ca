using BleepStore.Common;
using BleepStore.Maintenance.Presence;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Starts a scrub (a verification of all object data) every <c>scrub.interval</c>. If no earlier scrub is known, the first one starts
/// within an hour, so that even a server that restarts often gets scrubbed.
/// </summary>
internal sealed class ScrubSchedule(IntegrityChecks checks, ScrubOptions options, Heartbeat heartbeat, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromHours(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);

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

        var wait = GetInitialDelay();
        while (!stoppingToken.IsCancellationRequested)
        {
            await time.DelayAsync(wait, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (checks.IsScrubPerNode ? Task.CompletedTask : heartbeat.WaitUntilLeaderAsync(stoppingToken));
            if (!stoppingToken.IsCancellationRequested)
            {
                _ = checks.TryStartScrub(options.Rate, withChecksums: false, fromStart: false);
            }

            wait = options.Interval;
            if (checks.IsScrubPerNode)
            {
                // A scrub can fail because the cluster briefly loses its quorum. Retry soon instead of waiting for a whole interval.
                await checks.Scrub.Completion.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                wait = checks.Scrub.Run is { State: CheckState.Failed } && RetryDelay < wait ? RetryDelay : wait;
            }
        }
    }

    private TimeSpan GetInitialDelay()
    {
        var progress = checks.Progress;
        var period = progress.CompletedAt is null && InitialDelay < options.Interval ? InitialDelay : options.Interval;
        var remaining = period - progress.Age;
        return progress.After is not null || remaining < TimeSpan.Zero ? TimeSpan.Zero : remaining;
    }
}
