using BleepStore.Admin.Observability.Health;
using BleepStore.Cluster;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Provisioning.Restart;
using BleepStore.S3.Pipeline;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Clustering;

/// <summary>Builds the report that this node contributes to the cluster status.</summary>
internal sealed class NodeHealthReporter(
    ClusterNode node,
    HealthMonitor health,
    IntegrityChecks integrity,
    DrainState drain,
    ServerFindings findings,
    RestartMonitor? restart = null,
    RolloutHold? rollout = null
) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        // A node that reports its health must not look as if it were still starting, so the check comes first.
        if (restart is not null)
        {
            node.Health.PublishRestartCheck(async token => (await restart.CheckAsync(token)).ToJson());
        }

        node.Health.Publish(ReportAsync);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task<ClusterNodeHealth> ReportAsync(CancellationToken cancellationToken)
    {
        // The status request was authenticated with local reads, which use this node's copy of the metadata and work without a quorum. Turn
        // local reads off, because the health checks must test whether the quorum is reachable.
        using var consistency = ReadConsistency.RequireLatest();
        var lag = node.FindLagAsync(cancellationToken);
        var report = await health.CheckAsync(cancellationToken);

        // A rolling restart waits for a healthy cluster after each node, so a difference that only the next restart ends must not count.
        var problems = report
            .Entries.Where(check => check.Key != SettingsAgreement.CheckName)
            .Where(check => check.Key != MembersCondition.Key && check.Value.Status != HealthStatus.Healthy)
            .Select(check =>
                $"{check.Key}: {check.Value.Description ?? check.Value.Exception?.Message ?? "See the log of that node."}"
            );
        var replicas = node.Replicas;
        var freeBytes = replicas?.FreeBytes;
        return new ClusterNodeHealth
        {
            IsReady = drain.IsReady && report.Status != HealthStatus.Unhealthy && freeBytes is not 0,
            MetadataLag = await lag,
            FreeBytes = freeBytes,
            CanRejoin = node.CanRejoin,
            Report = findings.Summarize(report),
            Rollout = rollout?.State,
            Replicas = replicas is null
                ? null
                : replicas.Describe() with
                {
                    LastScrubbed = integrity.LastScrubbed,
                    ScrubAgeSeconds = (long)integrity.Progress.Age.TotalSeconds,
                },
            Problems =
            [
                .. freeBytes is 0
                    ? problems.Append("storage: No online disk has free space above storage.min_free.")
                    : problems,
            ],
        };
    }
}
