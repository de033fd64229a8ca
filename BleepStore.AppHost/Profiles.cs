using BleepStore.AppHost.Brokers;
using BleepStore.AppHost.Clouds;
using BleepStore.AppHost.Gateway;
using BleepStore.AppHost.Store;

namespace BleepStore.AppHost;

/// <summary>Adds a profile's resources to the application model.</summary>
internal delegate void Profile(IDistributedApplicationBuilder builder, HostSettings settings);

/// <summary>The deployment profiles available through <c>--profile</c>.</summary>
internal static class Profiles
{
    private const string Store = "bleepstore";
    private const string Names = "embedded, events, gateway, clouds, cluster, full";

    /// <summary>Looks up a profile by name.</summary>
    /// <exception cref="SettingException">The profile is unknown.</exception>
    public static Profile Find(string name) => name switch
    {
        "embedded" => AddEmbedded,
        "events" => AddEvents,
        "gateway" => static (builder, settings) => builder.AddGateways(settings, Store),
        "clouds" => static (builder, settings) => builder.AddClouds(settings, Store),
        "cluster" => static (builder, settings) => builder.AddCluster(settings),
        "full" => AddFull,
        _ => throw new SettingException($"Unknown profile '{name}'. Available profiles: {Names}."),
    };

    /// <summary>Adds a standalone server with SQLite metadata and local object storage.</summary>
    private static void AddEmbedded(IDistributedApplicationBuilder builder, HostSettings settings)
        => builder.AddStore(Store, settings);

    /// <summary>Adds a standalone server that publishes events to message brokers.</summary>
    private static void AddEvents(IDistributedApplicationBuilder builder, HostSettings settings)
        => builder.AddStore(Store, settings).PublishTo(builder.AddBrokers(settings));

    /// <summary>
    /// Combines the other profiles: a cluster with message brokers, two gateways (stateless servers that share PostgreSQL and an S3
    /// bucket), and the cloud-backed servers.
    /// </summary>
    private static void AddFull(IDistributedApplicationBuilder builder, HostSettings settings)
    {
        var brokers = builder.AddBrokers(settings);
        foreach (var node in builder.AddCluster(settings))
            node.PublishTo(brokers);

        builder.AddGateways(settings.WithFreePorts(), "gateway");
        builder.AddClouds(settings.WithFreePorts(), "cloud");
    }
}
