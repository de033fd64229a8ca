using BleepStore.Api.Maintenance;
using BleepStore.Api.Maintenance.Backups;
using BleepStore.Api.Maintenance.Backups.Buckets;
using BleepStore.Api.Maintenance.Backups.Targets;
using BleepStore.Api.Rules.Content;
using BleepStore.Api.Server.Admin;
using BleepStore.Api.Server.Configuration;
using BleepStore.Metadata;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Registers backups and bucket restores.</summary>
internal static class BackupRegistration
{
    public static void AddBackups(this IServiceCollection services, OpenedStore store, BleepStoreOptions options, HostEnvironmentValues environment)
    {
        services.AddSingleton(options.Backup);
        services.AddSingleton(provider => new BackupRunner(
            store.Metadata, store.Storage, provider.GetRequiredService<ReaderRegistry>(), store.RootKey, environment.Time)
        {
            Location = LocationOf(options),
            Ownership = store.Ownership,
            Writes = options.Server.IsReadOnly ? null : provider.GetRequiredService<WriteQueue>(),
        });
        services.AddSingleton<Func<IBackupTarget>>(()
            => OpenTarget(
                options.Backup.Target ?? "",
                options,
                () => S3Access.Read(endpointUrl: null, region: null, options.Backup.UseManagedIdentity, environment.Variables)));
        services.AddSingleton<BackupStatus>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<BackupStatus>());
        services.AddSingleton<BackupJobs>();
        services.AddHostedService<BackupSchedule>();
        services.AddSingleton<RestoreKeys>();
        services.AddSingleton<BucketRestore>();
        services.AddSingleton<BucketRestoreJobs>();
        services.AddSingleton<IAdminRoutes, RestoreRoutes>();
    }

    /// <summary>
    /// Describes where the store keeps its metadata and object data, for <see cref="BackupRunner.Location"/>. A cluster uses a fixed value,
    /// because each node may have a different storage path. The value ignores the list of disks, which changes over the life of a store.
    /// </summary>
    public static string LocationOf(BleepStoreOptions options)
        => options.Cluster is null ? $"{options.Metadata.Location}, {(options.Storage with { Disks = [] }).Location}" : "cluster";

    /// <summary>Opens the folder or S3 location that a backup is written to.</summary>
    /// <exception cref="BackupTargetException">The name is invalid, or the folder overlaps the storage directory.</exception>
    public static IBackupTarget OpenTarget(string name, BleepStoreOptions options, Func<S3Access> access)
    {
        BackupTargets.RequireNoOverlap(name, new DiskLocations(options).All);
        return BackupTargets.Open(name, access);
    }
}
