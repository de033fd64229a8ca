using BleepStore.Maintenance.Settings;
using BleepStore.S3.Accounts;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Registers the source side of bucket replication.</summary>
internal static class ReplicationRegistration
{
    /// <summary>The caller must also add the S3 pipeline, the background work and the destinations.</summary>
    /// <param name="isWritable">False on a read-only server, which sends nothing.</param>
    public static IServiceCollection AddReplication(
        this IServiceCollection services,
        ReplicationSettings settings,
        bool isWritable
    )
    {
        services.AddSingleton(settings);

        // Resolve the destinations on first use, so that a server without rules does not load the HTTP client.
        services.AddSingleton<DestinationOpener>(provider =>
            (arn, source, token) => provider.GetRequiredService<ReplicaDestinations>().OpenAsync(arn, source, token)
        );
        services.AddSingleton<ReplicationEvents>();
        services.AddSingleton<ReplicationContext>();
        services.AddSingleton<ReplicationControl>();
        services.AddSingleton<BacklogCounter>();
        services.AddSingleton<DifferenceCounter>();
        services.AddSingleton<ReplicationReporter>();
        services.AddSingleton<IReplicationMonitor, ReplicationMonitor>();
        if (isWritable)
        {
            services.AddSingleton<Func<ReplicationVerifier>>(provider =>
                provider.GetRequiredService<ReplicationVerifier>
            );
            services.AddSingleton<ClaimVerification>();
            services.AddHostedService<ReplicationWorker>();
        }

        return services;
    }
}
