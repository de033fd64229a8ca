using System.Collections.Immutable;
using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Authorization;
using BleepStore.Api.Maintenance;
using BleepStore.Api.Maintenance.AccessLogs;
using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Maintenance.Events;
using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Api.Maintenance.Lifecycle;
using BleepStore.Api.Maintenance.Ownership;
using BleepStore.Api.Maintenance.Presence;
using BleepStore.Api.Operations;
using BleepStore.Api.Operations.Buckets;
using BleepStore.Api.Operations.Objects;
using BleepStore.Api.Operations.Website;
using BleepStore.Api.Pipeline;
using BleepStore.Api.Pipeline.Admission;
using BleepStore.Api.Pipeline.Audit;
using BleepStore.Api.Rules.AccessLogs;
using BleepStore.Api.Rules.Acl;
using BleepStore.Api.Rules.Configurations;
using BleepStore.Api.Rules.Content;
using BleepStore.Api.Rules.Cors;
using BleepStore.Api.Rules.Encryption;
using BleepStore.Api.Rules.Expiration;
using BleepStore.Api.Rules.Notifications;
using BleepStore.Api.Rules.Policies;
using BleepStore.Api.Rules.Quotas;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Settings used by the S3 pipeline.</summary>
/// <param name="Domains">Base domains for virtual-hosted-style requests.</param>
/// <param name="MaxObjectBytes">The maximum size of a single PUT or part.</param>
/// <param name="UploadLease">The idle time after which a multipart upload is aborted. Zero disables expiry.</param>
/// <param name="SignatureV2">Whether Signature Version 2 is accepted.</param>
internal sealed record S3Settings(string Region, ImmutableArray<string> Domains, long MaxObjectBytes, TimeSpan UploadLease, SignatureV2Mode SignatureV2)
{
    public AccessLogSettings AccessLogs { get; init; } = AccessLogSettings.Default;

    public LifecycleSettings Lifecycle { get; init; } = LifecycleSettings.Default;

    /// <summary>Base domains for website endpoints.</summary>
    public ImmutableArray<string> WebsiteDomains { get; init; } = [];

    /// <summary>Origins allowed on buckets that have no CORS configuration.</summary>
    public ImmutableArray<string> CorsDefaultOrigins { get; init; } = [];

    /// <summary>Whether remote clients can use the well-known default secret.</summary>
    public bool AllowDefaultCredentials { get; init; }
}

/// <summary>Registers the S3 pipeline and background services.</summary>
internal static class S3ServiceCollectionExtensions
{
    /// <summary>
    /// The caller must register <c>IMetadataStore</c>, <c>RootKey</c>, <c>IObjectStorage</c>, <c>BlobIdSource</c>, <c>NodeBoot</c>,
    /// <c>ICredentialLookup</c>, <c>FreeSpaceGuard</c> and <c>ICrashPoints</c>. <c>IRequestObserver</c> registrations are optional.
    /// </summary>
    public static IServiceCollection AddS3(this IServiceCollection services, S3Settings settings)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(new StoreRegion(settings.Region));
        services.AddSingleton(new UploadLimits(settings.MaxObjectBytes));
        services.AddSingleton(new AuthOptions(settings.Region, settings.SignatureV2, settings.AllowDefaultCredentials));
        services.AddSingleton(new S3RequestParser(settings.Domains, settings.WebsiteDomains));
        services.AddSingleton<ReaderRegistry>();
        services.AddSingleton<VerifiedRequest.Verifier>();
        services.TryAddSingleton<IPrincipalPolicies, NoPrincipalPolicies>();
        services.AddSingleton<AccessRules>();
        services.AddSingleton<AccountDirectory>();
        services.AddSingleton<PrincipalBinding>();
        services.AddSingleton<Authorizer>();
        services.AddSingleton<AclReader>();
        services.AddSingleton<BucketConfigurations>();
        services.AddSingleton<BucketQuotas>();
        services.AddSingleton<QuotaGuard>();
        services.AddSingleton(new DefaultOrigins(settings.CorsDefaultOrigins));
        services.AddSingleton<CorsEvaluator>();
        services.AddSingleton<WebsiteHandler>();
        services.TryAddSingleton(EncryptionSettings.Default);
        services.AddSingleton<StoreKeys>();
        services.AddSingleton<ObjectKeys>();
        services.AddSingleton<EncryptionRules>();
        services.AddSingleton<BlobWriter>();
        services.AddSingleton<ObjectReader>();
        services.AddSingleton<ObjectCopier>();
        services.AddSingleton<PartReader>();
        services.AddSingleton<LockVisibility>();
        services.AddSingleton<TagCopyAuthorizer>();
        services.AddSingleton<ObjectReadHandler>();
        services.AddSingleton<PutObject>();
        services.TryAddSingleton<CorruptionCounters>();
        services.AddSingleton<CorruptionReporter>();
        services.AddSingleton<DeferredResponses>();
        services.AddSingleton(new ListingLimiter(ListingLimiter.DefaultSlots));
        services.TryAddSingleton(provider => new MemoryBudget(MemoryBudget.DefaultLimitBytes, provider.GetRequiredService<TimeProvider>()));
        services.TryAddSingleton(BufferSizes.Local);
        services.AddSingleton<ThrottleCounts>();
        services.AddSingleton<RequestAdmission>();
        services.AddSingleton<S3ResponseWriter>();
        services.AddSingleton(provider => new S3Router([.. S3Operations.All, .. Operations.Import.ImportProtocol.Routes], provider));
        services.TryAddSingleton(new ReadOnlyMode(IsEnabled: false));
        services.AddSingleton<AuditLog>();
        services.AddSingleton<S3Pipeline>();
        return services.AddMaintenance(settings);
    }

    private static IServiceCollection AddMaintenance(this IServiceCollection services, S3Settings settings)
    {
        // The heartbeat must start first and stop last, because the other services write to the store.
        services.AddSingleton<Heartbeat>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<Heartbeat>());
        services.AddHostedService(provider => provider.GetRequiredService<Heartbeat>());
        services.TryAddSingleton(provider => StorageOwnership.Untracked(provider.GetRequiredService<IMetadataStore>()));
        services.AddSingleton<IHealthCondition, OwnershipCondition>();
        services.AddSingleton<OwnershipRenewal>();
        services.AddSingleton<IRequestObserver>(provider => provider.GetRequiredService<OwnershipRenewal>());
        services.AddHostedService(provider => provider.GetRequiredService<OwnershipRenewal>());

        // PendingBlobs tracks blobs that the metadata does not reference yet, so that the server can skip the scan for unreferenced blobs
        // after a clean shutdown. Tracking is enabled only for cloud storage, where that scan is slow and billed per request.
        services.AddSingleton(provider => new PendingBlobs(provider.GetRequiredService<StorageOwnership>().Settings is { IsRemote: true, IsReadOnly: false }));
        services.AddHostedService<CleanShutdown>();
        services.TryAddSingleton(DeliverySettings.None);
        services.AddSingleton<DeliveryCounts>();
        services.AddSingleton<LiveEvents>();
        services.AddSingleton<EventDelivery>();
        services.AddHostedService(provider => provider.GetRequiredService<EventDelivery>());
        services.AddSingleton(provider =>
        {
            var (delivery, targets) = (provider.GetRequiredService<EventDelivery>(), provider.GetRequiredService<DeliverySettings>());
            return new EventSubscribers(
                [.. targets.Targets.Select(target => target.Name)], () => delivery.GlobalTargets, () => delivery.FullTargets, delivery.OnCommitted)
            {
                Accounts = targets.TargetAccounts,
            };
        });
        services.AddSingleton<EventIntents>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<WriteQueue>(
            provider, new WriteQueueSettings(provider.GetRequiredService<DeliverySettings>().Consistency)));
        services.AddHostedService(provider => provider.GetRequiredService<WriteQueue>());
        services.TryAddSingleton(DeletionSettings.Default);
        services.AddSingleton<OrphanScanner>();
        services.AddSingleton<BlobSweeper>();
        services.AddSingleton<GarbageCollector>();
        services.AddSingleton(provider => new UploadReaper(
            provider.GetRequiredService<IMetadataStore>(), settings.UploadLease, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton(settings.Lifecycle);
        services.TryAddSingleton<LifecycleCounts>();
        services.AddSingleton<LifecycleWorker>();
        services.AddHostedService<BackgroundWork>();
        services.AddSingleton(settings.AccessLogs);
        services.AddSingleton<AccessLogBuffer>();
        services.AddSingleton<AccessLogPolicy>();
        services.AddSingleton<AccessLogDelivery>();
        services.AddHostedService(provider => provider.GetRequiredService<AccessLogDelivery>());
        services.TryAddSingleton<IntegrityChecks>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<IntegrityChecks>());
        return services;
    }
}
