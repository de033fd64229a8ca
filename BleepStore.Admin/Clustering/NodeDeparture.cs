using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.S3.Pipeline;

namespace BleepStore.Admin.Clustering;

/// <summary>
/// Moves this node's clients to other nodes before a peer removes it, because a removed node exits at once. It rejects no request, and
/// becomes ready again if the removal does not follow.
/// </summary>
internal sealed partial class NodeDeparture(
    ClusterNode node,
    DrainState drain,
    BleepStoreOptions options,
    TimeProvider time,
    IHostApplicationLifetime lifetime,
    ILogger<NodeDeparture> logger
) : IHostedService
{
    // The peer retries the membership change for half a minute.
    private static readonly TimeSpan RemovalTime = TimeSpan.FromMinutes(1);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        node.Health.PublishDeparture(DepartAsync);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task DepartAsync(CancellationToken cancellationToken)
    {
        // Without a drain delay, no load balancer is expected to react.
        if (options.Server.DrainDelay == TimeSpan.Zero)
        {
            return;
        }

        Log.Departing(logger);
        drain.BeginShedding();
        try
        {
            await WaitUntilIdleAsync(cancellationToken);
            drain.CloseConnections();
        }
        finally
        {
            _ = ResumeLaterAsync();
        }
    }

    // Unlike a deleted pod, this node leaves its load balancer only after several failed probes, so one drain delay may not be enough.
    private async Task WaitUntilIdleAsync(CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        bool isBusy;
        do
        {
            var before = drain.ShedRequests;
            await time.DelayAsync(options.Server.DrainDelay, cancellationToken);
            isBusy = drain.ShedRequests != before || drain.InFlight > 0;
        } while (isBusy && time.GetElapsedTime(started) - options.Server.DrainDelay < options.Server.ShutdownTimeout);
    }

    private async Task ResumeLaterAsync()
    {
        try
        {
            await time.DelayAsync(RemovalTime, lifetime.ApplicationStopping);
            drain.EndShedding();
            Log.Resumed(logger);
        }
        catch (OperationCanceledException)
        {
            // The server is stopping, and keeps shedding its connections.
        }
    }

    private static partial class Log
    {
        [LoggerMessage(8733, LogLevel.Information, "Draining client connections, because this node is being removed")]
        public static partial void Departing(ILogger logger);

        [LoggerMessage(
            8734,
            LogLevel.Warning,
            "Stopped draining client connections, because this node was not removed"
        )]
        public static partial void Resumed(ILogger logger);
    }
}
