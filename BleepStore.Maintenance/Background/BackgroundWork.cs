using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Shared;

namespace BleepStore.Maintenance.Background;

/// <summary>
/// Runs four periodic tasks: cleanup of blobs left by crashes, garbage collection, upload expiration, and lifecycle rules. The tasks run
/// only on the maintenance leader, the one server chosen for background work. The server does not wait for them before it reports that it
/// is ready. A task that fails is retried at its next interval, or sooner if a shared database was unavailable.
/// </summary>
internal sealed partial class BackgroundWork(
    BlobSweeper sweeper,
    GarbageCollector collector,
    UploadReaper reaper,
    LifecycleWorker lifecycle,
    Heartbeat heartbeat,
    DeletionSettings deletion,
    TimeProvider time,
    ILogger<BackgroundWork> logger) : BackgroundService
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ReapInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan OutageRetryDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseBetweenBatches = TimeSpan.FromMilliseconds(5);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        RunAsync("orphan cleanup", async () => await sweeper.SweepAsync(stoppingToken) < 0, SweepInterval, stoppingToken),
        RunAsync("garbage collection", () => collector.CollectBatchAsync(heartbeat, stoppingToken), deletion.CollectionInterval, stoppingToken),
        RunAsync(
            "upload expiration",
            async () => await reaper.ReapBatchAsync(stoppingToken) || await reaper.ForgetResultsAsync(stoppingToken),
            ReapInterval,
            stoppingToken),
        RunAsync("lifecycle processing", () => lifecycle.RunBatchAsync(stoppingToken), lifecycle.Interval, stoppingToken));

    /// <summary>Runs <paramref name="batch"/> until it reports no more work, waits for the interval, and repeats.</summary>
    private async Task RunAsync(string name, Func<ValueTask<bool>> batch, TimeSpan interval, CancellationToken cancellationToken)
    {
        await Task.Yield();
        while (!cancellationToken.IsCancellationRequested)
        {
            TimeSpan delay;
            try
            {
                await heartbeat.WaitUntilLeaderAsync(cancellationToken);
                while (heartbeat.IsLeader && await batch())
                {
                    await Task.Delay(PauseBetweenBatches, time, cancellationToken);
                }

                delay = heartbeat.IsLeader ? interval : TimeSpan.Zero;
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                Log.Failed(logger, name, e);
                delay = e is MetadataUnavailableException { InnerException: RowStoreException } && OutageRetryDelay < interval ? OutageRetryDelay : interval;
            }

            try
            {
                await Task.Delay(delay, time, cancellationToken);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1221, LogLevel.Error, "Background {Name} failed and will be retried")]
        public static partial void Failed(ILogger logger, string name, Exception exception);
    }
}
