using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Registers the source side of bucket replication.</summary>
internal static class ReplicationRegistration
{
    /// <summary>The caller must also add the S3 pipeline, the background work and the destinations.</summary>
    /// <param name="isWritable">False on a read-only server, which sends nothing.</param>
    public static IServiceCollection AddReplication(this IServiceCollection services, ReplicationSettings settings, bool isWritable)
    {
        services.AddSingleton(settings);
        services.AddSingleton<DestinationOpener>(provider => provider.GetRequiredService<ReplicaDestinations>().OpenAsync);
        services.AddSingleton<ReplicationContext>();
        services.AddSingleton<ReplicationControl>();
        services.AddSingleton<BacklogCounter>();
        services.AddSingleton<ReplicationReporter>();
        if (isWritable)
        {
            services.AddHostedService<ReplicationWorker>();
        }

        return services;
    }
}
