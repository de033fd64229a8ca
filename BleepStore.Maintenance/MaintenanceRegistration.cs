using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.AccessLogs;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Compression;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Presence;
using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Rules.Notifications;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace BleepStore.Maintenance;

/// <summary>Settings of the background work.</summary>
/// <param name="UploadLease">The idle time after which a multipart upload is aborted. Zero disables expiry.</param>
/// <param name="IsWritable">False on a read-only server, which starts nothing that changes the store.</param>
internal sealed record MaintenanceSettings(TimeSpan UploadLease, bool IsWritable = true)
{
    /// <summary>The scrub schedule, or null for none.</summary>
    public ScrubOptions? Scrub { get; init; }

    /// <summary>True if an LDAP directory is configured.</summary>
    public bool HasDirectory { get; init; }

    /// <summary>True if tiers are configured.</summary>
    public bool HasTiers { get; init; }

    /// <summary>The settings to compare with the other servers, or null if the store is not shared.</summary>
    public Func<bool, IReadOnlyDictionary<string, string>>? Shared { get; init; }
}

/// <summary>Registers the background work.</summary>
internal static class MaintenanceRegistration
{
    /// <summary>The caller must also add the S3 pipeline and event delivery.</summary>
    public static IServiceCollection AddMaintenance(this IServiceCollection services, MaintenanceSettings settings)
    {
        services.AddSingleton<Rejoiner>();
        services.AddSingleton<Heartbeat>();
        services.AddSingleton<IServerPresence>(provider => provider.GetRequiredService<Heartbeat>());
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<Heartbeat>());
        services.TryAddSingleton(provider => StorageOwnership.Untracked(provider.GetRequiredService<IMetadataStore>()));
        services.AddSingleton<OwnershipRenewal>();
        services.AddSingleton<IRequestObserver>(provider => provider.GetRequiredService<OwnershipRenewal>());

        // PendingBlobs tracks blobs that the metadata does not reference yet, so that the server can skip the scan for unreferenced blobs
        // after a clean shutdown. Tracking is enabled only for cloud storage, where that scan is slow and billed per request.
        services.AddSingleton(provider => new PendingBlobs(
            provider.GetRequiredService<StorageOwnership>().Settings is { IsRemote: true, IsReadOnly: false }
        ));
        services.TryAddSingleton(DeletionSettings.Default);
        services.AddSingleton<OrphanScanner>();
        services.AddSingleton<BlobSweeper>();
        services.AddSingleton<TierSweeper>();
        services.AddSingleton<GarbageCollector>();
        services.AddSingleton(provider => new UploadReaper(
            provider.GetRequiredService<IMetadataStore>(),
            settings.UploadLease,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<EventIntents>()
        ));
        services.TryAddSingleton<LifecycleCounts>();
        services.AddSingleton<ExpirationHold>();
        services.AddSingleton<LifecycleWorker>();
        services.AddSingleton<SegmentCopier>();
        services.AddSingleton<VersionWalker>();
        services.AddSingleton<VersionMover>();
        services.AddSingleton<DueTransitions>();
        services.AddSingleton<TierBacklog>();
        services.AddSingleton<TransitionSurvey>();
        services.AddSingleton<RecallScan>();
        services.AddSingleton<TierRecall>();
        services.AddSingleton<CompressionLimits>();
        services.AddSingleton<CompressionScan>();
        services.AddSingleton<CompressionEstimator>();
        services.AddSingleton<SegmentRewriter>();
        services.AddSingleton<VersionRewriter>();
        services.AddSingleton<CompressionPass>();
        services.AddSingleton<ImmediateCompression>();
        services.AddSingleton<AccessLogDelivery>();
        services.AddSingleton(provider =>
            provider.GetService<PoolObjectStorage>()?.Context.Clients ?? new ClientTraffic(TimeProvider.System)
        );
        services.AddSingleton<IRequestObserver, ClientObserver>();
        services.TryAddSingleton<IntegrityChecks>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<IntegrityChecks>());
        services.AddSingleton<IHealthCondition, JobsCondition>();
        AddHeartbeatParts(services, settings);
        if (settings.Scrub is { } scrub)
        {
            services.AddSingleton(scrub);
        }

        if (settings.IsWritable)
        {
            AddWriters(services, settings);
        }

        if (settings.HasTiers)
        {
            services.AddSingleton<TierMonitor>();
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<TierMonitor>());
            services.AddHostedService(provider => provider.GetRequiredService<TierMonitor>());
        }

        return services;
    }

    private static void AddHeartbeatParts(IServiceCollection services, MaintenanceSettings settings)
    {
        services.AddSingleton<StoreJobs>();
        services.AddSingleton<IHeartbeatPart>(provider => provider.GetRequiredService<StoreJobs>());
        if (settings is { IsWritable: true, Shared: { } shared })
        {
            services.AddSingleton(provider => new SettingsAgreement(
                shared,
                provider.GetRequiredService<RootKey>(),
                provider.GetRequiredService<TimeProvider>(),
                provider.GetRequiredService<ILogger<SettingsAgreement>>()
            ));
            services.AddSingleton<IHeartbeatPart>(provider => provider.GetRequiredService<SettingsAgreement>());
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<SettingsAgreement>());
        }
    }

    // These services start in this order and stop in reverse. The heartbeat must outlive the others, because they write to the store.
    private static void AddWriters(IServiceCollection services, MaintenanceSettings settings)
    {
        services.AddHostedService(provider => provider.GetRequiredService<Heartbeat>());
        services.AddHostedService(provider => provider.GetRequiredService<OwnershipRenewal>());
        services.AddHostedService<CleanShutdown>();
        services.AddHostedService(provider => provider.GetRequiredService<EventDelivery>());
        services.AddHostedService(provider => provider.GetRequiredService<WriteQueue>());
        services.AddHostedService<BackgroundWork>();
        services.AddHostedService<TierMover>();
        services.AddHostedService<CompressionJob>();
        services.AddHostedService<RestoreExpiration>();
        services.AddHostedService(provider => provider.GetRequiredService<AccessLogDelivery>());
        if (settings.Scrub is not null)
        {
            services.AddHostedService<ScrubSchedule>();
        }

        if (settings.HasDirectory)
        {
            services.AddSingleton<DirectorySync>();
            services.AddHostedService(provider => provider.GetRequiredService<DirectorySync>());
        }
    }
}
