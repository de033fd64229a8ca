using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Live;

namespace BleepStore.Admin.Live;

/// <summary>Registers the live request streams, and the connections between servers that the kind of store needs.</summary>
internal static class LiveRegistration
{
    /// <summary>Call this before a cluster's services, so that a node that reports its health can be watched.</summary>
    public static void AddLiveRequests(this IServiceCollection services, OpenedStore store)
    {
        services.AddSingleton(provider => new LiveRequests(
            CreateNameSource(provider, store),
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton<IRequestObserver>(provider => provider.GetRequiredService<LiveRequests>());
        services.AddSingleton<TraceStream>();
        services.AddSingleton<TraceFeed>();
        if (store.Cluster is not null)
        {
            services.AddSingleton<ITracePeers, ClusterTracePeers>();
            services.AddHostedService<ClusterTraceEndpoint>();
        }
        else if (store.Metadata.IsShared)
        {
            services.AddSingleton<TraceAddress>();
            services.AddSingleton<IHeartbeatPart>(provider => provider.GetRequiredService<TraceAddress>());
            services.AddSingleton<ITracePeers, SharedTracePeers>();
            services.AddSingleton<SharedTraceEndpoint>();
        }
    }

    private static Func<string> CreateNameSource(IServiceProvider provider, OpenedStore store)
    {
        // The boot number in the name changes when the server rejoins.
        if (provider.GetService<TraceAddress>() is { } address)
        {
            return () => TraceAddress.NameOf(address.Own);
        }

        var name = store.Cluster?.Id ?? Environment.MachineName;
        return () => name;
    }
}
