using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Monitoring;

/// <summary>Polls the cluster status for metrics and health checks, and logs when the cluster degrades or recovers.</summary>
internal sealed partial class ClusterMonitor(ClusterNode node, JobRunner jobs, ILogger<ClusterMonitor> logger)
    : BackgroundService
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly MonitorSchedule _schedule = new();
    private volatile ClusterStatus? _latest;
    private string? _loggedEtcdWarning;

    /// <summary>The most recent status. Null before the first poll and after a failed poll.</summary>
    public ClusterStatus? Latest => _latest;

    /// <summary>Queries every node for its status, and stores the result in <see cref="Latest"/>.</summary>
    public async Task<ClusterStatus> RefreshAsync(CancellationToken cancellationToken) =>
        Store(await node.GetStatusAsync(cancellationToken));

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var job = Job.Every("cluster_monitoring", PollInterval, PollAsync);
        return jobs.RunAsync(
            job with
            {
                InitialDelay = InitialDelay,
                MayRest = true,
                LogFailure = error => Log.PollFailed(logger, error),
            },
            stoppingToken
        );
    }

    private async Task PollAsync(CancellationToken cancellationToken)
    {
        try
        {
            // The rounds of a resting node are too far apart to skip any.
            var isDue = _schedule.NextRound(_latest?.Nodes.Length ?? 0, node.Pool?.Context.Layout.Fingerprint ?? 0);
            if (isDue || jobs.Rest.IsResting)
            {
                Store(await node.GetStatusAsync(isPoll: true, cancellationToken));
            }
        }
        catch
        {
            _latest = null;
            throw;
        }
    }

    private ClusterStatus Store(ClusterStatus status)
    {
        lock (_lock)
        {
            ReportChanges(_latest, status);
            return _latest = status;
        }
    }

    private void ReportChanges(ClusterStatus? previous, ClusterStatus status)
    {
        foreach (var member in status.Nodes.Where(member => member.Health is null))
        {
            if (previous?.Nodes.Any(known => known.Addr == member.Addr && known.Health is not null) == true)
            {
                Log.ContactLost(logger, member.Id);
            }
        }

        if (status.LeaderId is { } leader && leader != previous?.LeaderId)
        {
            Log.LeaderChanged(logger, leader, status.Term);
        }

        // The warning disappears while the affected members are unreachable, so compare it with the last one that was logged.
        if (status.EtcdWarning is { } warning && warning != _loggedEtcdWarning)
        {
            node.ReadConfirmation.Require();
            _loggedEtcdWarning = warning;
            Log.UnsafeEtcd(logger, warning);
        }

        if (status.IsDegraded && previous?.IsDegraded != true)
        {
            Log.Degraded(logger, string.Join(' ', status.Problems));
        }
        else if (!status.IsDegraded && previous?.IsDegraded == true)
        {
            Log.Recovered(logger);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(2410, LogLevel.Warning, "Cluster is degraded: {Problems}")]
        public static partial void Degraded(ILogger logger, string problems);

        [LoggerMessage(2411, LogLevel.Information, "Cluster is healthy again")]
        public static partial void Recovered(ILogger logger);

        [LoggerMessage(
            2412,
            LogLevel.Warning,
            "Lost contact with cluster node {Node}. Check that the node is running and reachable"
        )]
        public static partial void ContactLost(ILogger logger, string node);

        [LoggerMessage(2413, LogLevel.Information, "Raft leader is node {Node} in term {Term}")]
        public static partial void LeaderChanged(ILogger logger, string node, ulong term);

        [LoggerMessage(2414, LogLevel.Error, "Failed to query the cluster status")]
        public static partial void PollFailed(ILogger logger, Exception exception);

        [LoggerMessage(6420, LogLevel.Warning, "Unsafe etcd version: {Warning}")]
        public static partial void UnsafeEtcd(ILogger logger, string warning);
    }
}
