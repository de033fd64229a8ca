using BleepStore.Common;
using BleepStore.Maintenance.Presence;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Starts a scrub (a verification of all object data) every <c>scrub.interval</c>. If no earlier scrub is known, the first one starts
/// within an hour, so that even a server that restarts often gets scrubbed. A scrub that a restart has interrupted resumes at once.
/// </summary>
internal sealed partial class ScrubSchedule(
    IntegrityChecks checks,
    ScrubOptions options,
    Heartbeat heartbeat,
    JobRunner jobs,
    ILogger<ScrubSchedule> logger
) : BackgroundService
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromHours(1);
    private static readonly TimeSpan StallLimit = TimeSpan.FromHours(1);

    // A scrub can fail because the cluster briefly loses its quorum. It resumes where it stopped.
    private static readonly Backoff Retry = new(TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(10));

    private int _failures;

    private bool IsScheduled => options.Interval > TimeSpan.Zero;

    // A scrub that skipped data is repeated early, but not at once, because it reads everything again and the cause may last.
    private TimeSpan Period => checks.Progress.IncompleteFor is null ? options.Interval : options.Interval / 4;

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        // The time of the first start decides when the first scrub is due, and when it is overdue.
        if (checks.Progress.IsNew && (IsScheduled || checks.IsScrubPerNode))
        {
            checks.Progress.Save();
        }

        if (options.CostlyMount is { } costly)
        {
            LogUnscheduled(logger, costly.Path, costly.Kind);
        }

        if (options.CachingMount is { } caching)
        {
            LogCached(logger, caching.Path, caching.Kind);
        }

        if (!IsScheduled && checks.Progress.IsInterrupted)
        {
            BeginScrub();
        }

        return base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        // Checks must finish before the store is closed.
        await checks.StopAsync();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var job = Job.Every("scrub", options.Interval, ScrubAsync) with
        {
            InitialDelay = GetInitialDelay(),
            GetInterval = () =>
                _failures > 0 && Retry.DelayAfter(_failures) is var delay && delay < options.Interval ? delay : Period,
            Leadership = checks.IsScrubPerNode ? null : heartbeat,
            StallLimit = StallLimit,
        };
        return IsScheduled ? jobs.RunAsync(job, stoppingToken) : Task.CompletedTask;
    }

    private async Task ScrubAsync(CancellationToken cancellationToken)
    {
        BeginScrub();
        _failures = await checks.Scrub.SuperviseAsync(cancellationToken) ? 0 : _failures + 1;
    }

    private void BeginScrub() =>
        _ = checks.TryStartScrub(
            options.TotalRate(checks.ScrubbedDisks),
            withChecksums: false,
            fromStart: false,
            readsTiers: options.ReadsTiers && heartbeat.IsLeader,
            isScheduled: true
        );

    private TimeSpan GetInitialDelay()
    {
        var progress = checks.Progress;
        var period = progress.CompletedAt is null && InitialDelay < options.Interval ? InitialDelay : options.Interval;
        var remaining = progress.IncompleteFor is { } waited ? Period - waited : period - progress.Age;
        return progress.IsUnfinished || remaining < TimeSpan.Zero ? TimeSpan.Zero : remaining;
    }

    [LoggerMessage(
        8751,
        LogLevel.Information,
        "Scheduled scrubs are off, because {Path} is on {Kind}, where reads may cost money. Set scrub.interval to turn them on"
    )]
    private static partial void LogUnscheduled(ILogger logger, string path, string kind);

    [LoggerMessage(
        8752,
        LogLevel.Information,
        "A scrub may not reach the drive of {Path}, because {Kind} can answer reads from memory. Also use the file system's own checks"
    )]
    private static partial void LogCached(ILogger logger, string path, string kind);
}
