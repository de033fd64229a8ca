using BleepStore.Admin.Accounts;
using BleepStore.Admin.Clustering;
using BleepStore.Admin.Local;
using BleepStore.Admin.Observability;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Admin.Routes.OpenApi;
using BleepStore.Admin.Status;
using BleepStore.Configuration.Sources;
using BleepStore.Minio;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Admin.Routes;

/// <summary>Registers the admin API.</summary>
internal static class AdminRegistration
{
    public static IServiceCollection AddAdmin(this IServiceCollection services, bool hasMetrics)
    {
        services.AddSingleton<AdminAuthenticator>();
        services.AddSingleton<LocalAccess>();
        services.AddSingleton<AdminPipeline>();
        services.AddSingleton<CredentialStore>();
        services.AddHostedService<KeyUsageRecorder>();
        services.AddSingleton<IAdminRoutes, RestoreRoutes>();
        services.AddSingleton<IAdminRoutes, RewindRoutes>();
        services.AddSingleton<IAdminRoutes, TierRecallRoutes>();
        services.AddSingleton<IAdminRoutes, DiskRoutes>();
        services.AddSingleton<IAdminRoutes, ServerRoutes>();
        services.AddSingleton<InvalidPolicyWarnings>();
        services.AddHostedService(provider => provider.GetRequiredService<InvalidPolicyWarnings>());
        services.AddSingleton<IAdminRoutes, OverviewRoutes>();
        services.AddSingleton<IAdminRoutes, JobRoutes>();
        services.AddSingleton<IAdminRoutes, RestartRoutes>();
        services.AddSingleton<IAdminRoutes, TraceRoutes>();
        services.AddSingleton<TierReporter>();
        services.AddSingleton<IAdminRoutes, TierRoutes>();
        services.AddSingleton<IAdminRoutes, CredentialRoutes>();
        services.AddSingleton<NodeScrubs>();
        services.AddHostedService(provider => provider.GetRequiredService<NodeScrubs>());
        services.AddSingleton<IAdminRoutes, IntegrityRoutes>();
        services.AddSingleton<IAdminRoutes, StorageRoutes>();
        services.AddSingleton<IAdminRoutes, StorageSummaryRoutes>();
        services.AddSingleton<IAdminRoutes, BackupRoutes>();
        services.AddSingleton<IAdminRoutes, EventRoutes>();
        services.AddSingleton<AdminAccounts>();
        services.AddSingleton<IAdminRoutes, IdentityRoutes>();
        services.AddSingleton<IAdminRoutes, AccountStatusRoutes>();
        services.AddSingleton<IAdminRoutes, LdapRoutes>();
        services.AddSingleton<MinioKeys>();
        services.AddSingleton<IAdminRoutes, IamImportRoutes>();
        services.AddSingleton<IAdminRoutes, PolicyRoutes>();
        services.AddSingleton<IAdminRoutes, ManagedPolicyRoutes>();
        services.AddSingleton<CheckedCallers>();
        services.AddSingleton<PolicyChecker>();
        services.AddSingleton<IAdminRoutes, PolicyCheckRoutes>();
        services.AddSingleton<IAdminRoutes, RootKeyRoutes>();
        services.AddSingleton<IAdminRoutes, KeyServiceRoutes>();
        services.AddSingleton<BucketReassignment>();
        services.AddSingleton<IAdminRoutes, BucketOwnerRoutes>();
        services.AddSingleton<IAdminRoutes, BucketSettingsRoutes>();
        services.AddSingleton<IAdminRoutes, BucketSpaceRoutes>();
        services.AddSingleton<IAdminRoutes, QuotaRoutes>();
        services.AddSingleton<IAdminRoutes, CompressionRoutes>();
        services.AddSingleton<IAdminRoutes, ReplicationTargetRoutes>();
        services.AddSingleton<IAdminRoutes, ReplicationVerifyRoutes>();
        services.AddSingleton<IAdminRoutes, ReplicationSkipRoutes>();
        services.AddSingleton<IAdminRoutes, LeftOutExpiryRoutes>();
        services.AddSingleton<IAdminRoutes, ReplicationRoutes>();
        services.AddSingleton<IAdminRoutes, SiteRoutes>();
        services.AddSingleton<IAdminRoutes, DeclarationRoutes>();
        services.AddSingleton<IAdminRoutes, TaskRoutes>();
        services.AddSingleton<IAdminRoutes, ClusterRoutes>();
        services.AddSingleton<IAdminRoutes, OpenApiRoutes>();
        if (hasMetrics)
        {
            services.AddSingleton<IAdminRoutes, MetricsRoutes>();
            services.AddSingleton<ReplicationGauges>();
            services.AddSingleton<TierGauges>();
            services.AddSingleton<IGaugeSet>(CreateFindingGauges);
            services.AddSingleton<MetricsHistory>();
            services.AddHostedService(provider => provider.GetRequiredService<MetricsHistory>());
        }

        return services;
    }

    /// <summary>Makes the readiness of a cluster node pace rolling updates, if its environment names a revision.</summary>
    public static void AddRolloutGate(this IServiceCollection services, IReadOnlyDictionary<string, string> variables)
    {
        if (variables.GetValueOrDefault(EnvironmentSettings.RolloutRevisionVariable) is [_, ..] revision)
        {
            services.AddSingleton(new RolloutHold(revision));
            services.AddHostedService<RolloutGate>();
        }
    }

    private static FindingGauges CreateFindingGauges(IServiceProvider provider) =>
        new(
            async token =>
                (await provider.GetRequiredService<OverviewReader>().ReadAsync(verifies: false, token)).Findings,
            provider.GetRequiredService<StoreInstruments>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<FindingGauges>>()
        );
}
