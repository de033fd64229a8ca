using BleepStore.Admin.Observability.Health;
using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata.Records;
using BleepStore.Storage.Pool;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Clustering;

/// <summary>
/// Makes this node unready while unreachable disks keep it from serving requests that another node can serve. The nodes compare themselves
/// through their heartbeats, which do not use the peer port. A problem that all nodes share leaves them ready.
/// </summary>
internal sealed class PeerReachCheck(Heartbeat heartbeat, PoolObjectStorage pool) : IHealthCheck, IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        heartbeat.GetImpairments = FindImpairments;
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    ) =>
        Task.FromResult(
            heartbeat.UnsharedImpairments is not Impairments.None and var unshared
                ? StatusKinds
                    .PeersUnreachable.Create(
                        $"This node cannot {Describe(unshared)}, but another node could at its last heartbeat."
                    )
                    .ToResult()
                : HealthCheckResult.Healthy()
        );

    private static string Describe(Impairments impairments) =>
        impairments.HasFlag(Impairments.Writes) ? "store objects" : "read all objects";

    private Impairments FindImpairments()
    {
        var layout = pool.Context.Layout;
        return (layout.ReachesEnoughToWrite ? Impairments.None : Impairments.Writes)
            | (layout.ReachesAllBlobs ? Impairments.None : Impairments.Reads);
    }
}
