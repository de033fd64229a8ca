using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Cluster;
using BleepStore.Cluster.Monitoring;
using BleepStore.Common;
using BleepStore.ServiceDefaults;

namespace BleepStore.Admin.Clustering;

/// <summary>Registers the monitoring services of a cluster node.</summary>
internal static class ClusterRegistration
{
    public static void AddCluster(this IServiceCollection services, ClusterNode node)
    {
        services.AddSingleton(node);
        services.AddHostedService<NodeHealthReporter>();
        services.AddHostedService<NodeDeparture>();
        services.AddSingleton<ClusterMonitor>();
        services.AddHostedService(provider => provider.GetRequiredService<ClusterMonitor>());
        services.AddSingleton<IGaugeSet, ClusterGauges>();
        services.AddSingleton<IHealthCondition, MembersCondition>();
        if (node.Raft is not null)
        {
            services.AddSingleton(provider => new ElectionGrace(
                () => node.Replicas?.ReachesMajority != false,
                provider.GetRequiredService<TimeProvider>()
            ));
        }

        if (node is { Pool: { } pool, Replicas: { } replicas })
        {
            services.AddSingleton(replicas);
            services.AddSingleton<IHealthCondition, ReplicasCondition>();
            services.AddSingleton<IHealthCondition>(new LostBlobsCondition(pool));
            services.AddHostedService<PeerReachCheck>();
            services.AddHealthChecks().AddCheck<PeerReachCheck>("peers", tags: [HealthMonitor.PassiveTag]);
        }
    }
}
