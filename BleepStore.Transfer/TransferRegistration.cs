using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Moves;
using BleepStore.Transfer.Replication;
using BleepStore.Transfer.Replication.Destinations;
using BleepStore.Transfer.Rewind;

namespace BleepStore.Transfer;

/// <summary>Settings of backups and restores.</summary>
/// <param name="Location">The value of <see cref="BackupRunner.Location"/>.</param>
/// <param name="IsWritable">False on a read-only server, which takes no scheduled backups.</param>
internal sealed record TransferSettings(
    BackupOptions Backup,
    string Location,
    RootKeyOrigin RootKeyOrigin,
    BackupDrives Drives,
    TargetOpener OpenTarget,
    Func<SavedConfiguration> CollectConfiguration,
    bool IsWritable
);

/// <summary>Registers backups, bucket restores, rewinds and claims.</summary>
internal static class TransferRegistration
{
    /// <summary>The caller must also add the S3 pipeline and the background work.</summary>
    /// <param name="metadata">The store that backups read, without the tracing wrapper.</param>
    public static IServiceCollection AddTransfer(
        this IServiceCollection services,
        TransferSettings settings,
        IMetadataStore metadata,
        IObjectStorage storage
    )
    {
        services.AddSingleton(settings.Backup);
        services.AddSingleton(provider => new BackupRunner(
            metadata,
            storage,
            provider.GetRequiredService<ReaderRegistry>(),
            provider.GetRequiredService<RootKey>(),
            provider.GetRequiredService<TimeProvider>()
        )
        {
            Location = settings.Location,
            RootKeyOrigin = settings.RootKeyOrigin,
            Drives = settings.Drives,
            CollectConfiguration = settings.CollectConfiguration,
            Tiers = provider.GetRequiredService<StorageTiers>(),
            Jobs = provider.GetRequiredService<JobRunner>(),
            Clones = provider.GetRequiredService<CloneGuard>(),
            Writes = settings.IsWritable ? provider.GetRequiredService<WriteQueue>() : null,
        });
        services.AddSingleton(settings.OpenTarget);
        services.AddSingleton<BackupStatus>();
        services.AddSingleton<BackupLanes>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<BackupLanes>());
        services.AddSingleton<BackupHistory>();
        services.AddSingleton<BackupDamage>();
        services.AddSingleton<BackupJobs>();
        services.AddSingleton<RestoreKeys>();
        services.AddSingleton<RestoreDestination>();
        services.AddSingleton<BucketRestore>();
        services.AddSingleton<BucketRestoreJobs>();
        services.AddSingleton<SourceVersions>();
        services.AddSingleton<OpenUploads>();
        services.AddSingleton<LocalReplicas>();
        services.AddSingleton<ReplicationVerifier>();
        services.AddSingleton<ReplicationSkip>();
        services.AddSingleton<TargetThrottling>();
        services.AddSingleton<ReplicaDestinations>();
        services.AddSingleton<IDestinationValidator>(provider => provider.GetRequiredService<ReplicaDestinations>());
        services.AddSingleton<RewindWriter>();
        services.AddSingleton<BucketRewind>();
        services.AddSingleton<HoldCondition>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<HoldCondition>());
        services.AddSingleton<ClaimChecks>();
        services.AddSingleton<StoreClaim>();
        if (settings.IsWritable)
        {
            services.AddHostedService(provider => provider.GetRequiredService<HoldCondition>());
            services.AddHostedService<BackupSchedule>();
            services.AddHostedService<RemovalLogTrimmer>();
            services.AddHostedService<RestoredBlockMigration>();
        }

        return services;
    }
}
