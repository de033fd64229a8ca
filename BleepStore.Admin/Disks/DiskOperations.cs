using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Pool;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Conversion;

namespace BleepStore.Admin.Disks;

/// <summary>Registers the services that let operators see and manage the disks.</summary>
internal static partial class DiskOperations
{
    public static void AddDiskOperations(this IServiceCollection services, OpenedStore store, BleepStoreOptions options)
    {
        services.AddSingleton<DiskReporter>();
        if (store.Pool is not { } pool)
        {
            return;
        }

        services.AddSingleton<IGaugeSet, DiskGauges>();
        services.AddSingleton<IHealthCondition>(new DisksCondition(pool, store.Disks));
        if (store.Protection is not null && SnapshotConfiguration.HasSnapshots(options))
        {
            services.AddSingleton(provider =>
                ActivatorUtilities.CreateInstance<MetadataSnapshots>(
                    provider,
                    store.Protection,
                    store.Metadata,
                    store.Pool!,
                    store.Ownership,
                    store.RootKey
                )
            );
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<MetadataSnapshots>());
            services.AddHostedService(provider => provider.GetRequiredService<MetadataSnapshots>());
        }

        if (store.Disks is { } disks && SnapshotConfiguration.KeepsSnapshots(options))
        {
            services.AddSingleton<ISnapshotScrub>(provider => new SnapshotScrub(
                disks,
                TimeProvider.System,
                provider.GetService<MetadataSnapshots>()
            ));
        }

        services.AddHostedService<PoolMaintenance>();
        if (options is { Cluster: not null, Server.IsReadOnly: false })
        {
            services.AddHostedService<ConversionCleanup>();
        }
    }

    /// <summary>Reports at startup which failures the store survives. Does nothing if the store has no disk pool.</summary>
    /// <param name="terminal">The terminal that shows the startup banner, or null to use the log.</param>
    public static void AnnounceRedundancy(IServiceProvider services, TextWriter? terminal)
    {
        if (services.GetRequiredService<OpenedStore>().Pool is not { } pool)
        {
            return;
        }

        var redundancy = services.GetRequiredService<DiskReporter>().DescribeRedundancy(pool.Status);
        if (terminal is null)
        {
            LogRedundancy(
                services.GetRequiredService<ILogger<DiskReporter>>(),
                redundancy.ObjectData,
                redundancy.Metadata
            );
        }
        else
        {
            terminal.WriteLine(
                $"  Objects  {redundancy.ObjectData}{Environment.NewLine}  Metadata {redundancy.Metadata}"
            );
        }
    }

    [LoggerMessage(4954, LogLevel.Information, "Redundancy at startup. Object data: {ObjectData} Metadata: {Metadata}")]
    private static partial void LogRedundancy(ILogger logger, string objectData, string metadata);
}
