using BleepStore.Admin.Disks;
using BleepStore.Admin.Live;
using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Admin.Status.Sources;
using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Pipeline;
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
        services.AddSingleton<ServerSummaryReader>();
        services.AddSingleton<CapacityReader>();
        services.AddSingleton<UsageReader>();
        services.AddSingleton<DestinationReader>();
        services.AddSingleton<AccessReviewer>();
        services.AddSingleton<FindingArranger>();
        services.AddSingleton<OverviewReader>();
        services.AddSingleton<RequestFailures>();
        services.AddSingleton<IRequestObserver>(provider => provider.GetRequiredService<RequestFailures>());
        services.AddSingleton<IFindingSource>(ProgramFiles.OfProcess);
        services.AddSingleton(LowSpaceLimit.Default);
        services.AddSingleton<DiskWatch>();
        services.AddSingleton<IGaugeSet>(provider => provider.GetRequiredService<DiskWatch>());
        services.AddSingleton<IFindingSource>(provider => provider.GetRequiredService<DiskWatch>());
        services.AddSingleton<IFindingSource>(provider => provider.GetRequiredService<RequestFailures>());
        services.AddSingleton<MissingKmsKeys>();
        services.AddSingleton<IFindingSource>(provider => provider.GetRequiredService<MissingKmsKeys>());
        services.AddSingleton<IFindingSource, TierDiskWatch>();
        services.AddSingleton<IFindingSource, ScrubCoverage>();
        services.AddSingleton<IFindingSource, MissingEventTargets>();
        services.AddSingleton<IFindingSource, ThrottlingFindings>();
        services.AddHostedService<UnknownAccountWarning>();
        services.AddHostedService<CaBundleWarning>();
        if (store is not { Cluster: null, Metadata.IsShared: true })
        {
            return;
        }

        // The callbacks resolve their services on first use, because those depend on the heartbeat.
        services.AddSingleton(provider => new ReportExchange(
            probes => provider.GetRequiredService<ServerFindings>().Summarize(probes),
            provider.GetRequiredService<HealthMonitor>,
            () =>
                provider
                    .GetRequiredService<StoreServers>()
                    .RehearseAsync(provider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping),
            () => provider.GetRequiredService<Heartbeat>().SendNow(),
            store.Metadata,
            provider.GetRequiredService<TraceAddress>(),
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton<IHeartbeatPart>(provider => provider.GetRequiredService<ReportExchange>());
    }
}
