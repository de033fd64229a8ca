using BleepStore.Common;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Presence;

namespace BleepStore.Maintenance.Background;

/// <summary>
/// Starts four jobs: cleanup of blobs left by crashes, garbage collection, upload expiration, and lifecycle rules. The jobs run only on
/// the maintenance leader, the one server chosen for background work. The server does not wait for them before it reports that it is ready.
/// </summary>
internal sealed partial class BackgroundWork(
    BlobSweeper sweeper,
    GarbageCollector collector,
    UploadReaper reaper,
    LifecycleWorker lifecycle,
    Heartbeat heartbeat,
    DeletionSettings deletion,
    JobRunner jobs,
    ILogger<BackgroundWork> logger
) : BackgroundService
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ReapInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PauseBetweenBatches = TimeSpan.FromMilliseconds(5);

    // A batch of these jobs can take hundreds of commits in a row.
    private static readonly TimeSpan LongBatchLimit = TimeSpan.FromMinutes(10);

    /// <summary>Runs the jobs until canceled.</summary>
    public Task RunAsync(CancellationToken cancellationToken)
    {
        Job[] all =
        [
            Create("orphan_cleanup", SweepInterval, async token => await sweeper.SweepAsync(token) < 0) with
            {
                // Cloud providers charge for listing the storage.
                WasExpensive = () => sweeper.HasListed,
                StallLimit = TimeSpan.FromHours(1),
            },
            Create("garbage_collection", deletion.CollectionInterval, token =>
                collector.CollectBatchAsync(heartbeat, token)
            ) with
            {
                MayRest = true,
            },
            Create("upload_expiration", ReapInterval, async token =>
                await reaper.ReapBatchAsync(token) || await reaper.ForgetResultsAsync(token)
            ) with
            {
                StallLimit = LongBatchLimit,
            },
            Create("lifecycle_processing", lifecycle.Interval, lifecycle.RunBatchAsync) with
            {
                StallLimit = LongBatchLimit,
            },
        ];
        return Task.WhenAll(all.Select(job => jobs.RunAsync(job, cancellationToken)));
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => RunAsync(stoppingToken);

    private Job Create(string name, TimeSpan interval, Func<CancellationToken, ValueTask<bool>> batch) =>
        new(name, interval, batch)
        {
            Leadership = heartbeat,
            StepPause = PauseBetweenBatches,
            LogFailure = error => Log.Failed(logger, name.Replace('_', ' '), error),
        };

    private static partial class Log
    {
        [LoggerMessage(1221, LogLevel.Error, "Background {Name} failed and will be retried")]
        public static partial void Failed(ILogger logger, string name, Exception exception);
    }
}
