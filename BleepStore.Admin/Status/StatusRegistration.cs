using BleepStore.Admin.Live;
using BleepStore.Admin.Observability.Health;
using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Store;
using BleepStore.ServiceDefaults;

namespace BleepStore.Admin.Status;

/// <summary>Registers the sources of findings.</summary>
internal static class StatusRegistration
{
    public static void AddFindings(this IServiceCollection services, OpenedStore store)
    {
        services.AddSingleton<ServerFindings>();
        services.AddSingleton<StoreServers>();
        services.AddSingleton<ExpiringKeys>();
        if (store is not { Cluster: null, Metadata.IsShared: true })
        {
            return;
        }

        // The findings and the health monitor are resolved on first use, because both depend on the heartbeat.
        services.AddSingleton(provider => new ReportExchange(
            probes => provider.GetRequiredService<ServerFindings>().Summarize(probes),
            provider.GetRequiredService<HealthMonitor>,
            store.Metadata,
            provider.GetRequiredService<TraceAddress>(),
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton<IHeartbeatPart>(provider => provider.GetRequiredService<ReportExchange>());
    }
}
