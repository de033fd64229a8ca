using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Authorization.Explanations;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Configurations;
using BleepStore.S3.Operations.Control;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Operations.Website;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.AccessLogs;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Cors;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.Tiers;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace BleepStore.S3;

/// <summary>Registers the S3, IAM and STS pipelines.</summary>
internal static class S3Registration
{
    /// <summary>
    /// The caller must register <c>IMetadataStore</c>, <c>RootKey</c>, <c>IObjectStorage</c>, <c>BlobIdSource</c>, <c>NodeBoot</c>,
    /// <c>RootAccount</c>, <c>ICredentialLookup</c>, <c>FreeSpaceGuard</c> and <c>ICrashPoints</c>. <c>IRequestObserver</c> registrations are optional.
    /// A service that is added with <c>TryAdd</c> is a default, which an adapter replaces by registering its own first.
    /// </summary>
    public static IServiceCollection AddS3(this IServiceCollection services, S3Settings settings)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton<JobRunner>();
        var others = settings.IsRegionStrict ? OtherRegions.Rejected : OtherRegions.Signed;
        var region = new StoreRegion(settings.Region, others);
        services.TryAddSingleton(region);
        services.AddSingleton(new UploadLimits(settings.MaxObjectBytes));
        services.AddSingleton(settings.Buckets);
        services.AddSingleton<ObjectDeleter>();
        services.TryAddSingleton(
            new AuthOptions(settings.SignatureV2, settings.AllowDefaultCredentials) { Region = region }
        );
        var dialect = new S3Dialect(IsMinio: false, settings.IgnoresPublicAcls);
        services.TryAddSingleton(new S3RequestParser(settings.Domains, settings.WebsiteDomains) { Dialect = dialect });
        services.TryAddSingleton(AccountNames.Resolved);
        services.AddSingleton<ReaderRegistry>();
        services.AddSingleton<VerifiedRequest.Verifier>();
        services.TryAddSingleton<IPrincipalPolicies, NoPrincipalPolicies>();
        services.AddSingleton<AccessRules>();
        services.AddSingleton<AccessExplainer>();
        services.AddSingleton<NamedDenials>();
        services.AddSingleton<S3Denials>();
        services.AddSingleton<KmsPermissions>();
        services.AddSingleton<IKmsPermissions>(provider => provider.GetRequiredService<KmsPermissions>());
        services.AddSingleton<UploadAuthorizer>();
        services.AddSingleton<AccountDirectory>();
        services.AddSingleton<PrincipalBinding>();
        services.AddSingleton(provider => new AclAdapter(
            provider.GetRequiredService<IMetadataStore>(),
            provider.GetRequiredService<S3RequestParser>().Dialect.IgnoresPublicAcls
        ));
        services.AddSingleton<CopiedPolicies>();
        services.AddSingleton<CopiedDenials>();
        services.AddSingleton<ImportedAccess>();
        services.AddSingleton<Authorizer>();
        services.AddSingleton<Reauthorizer>();
        services.AddSingleton<RuleAuthors>();
        services.AddSingleton<AclReader>();
        services.AddSingleton<BucketConfigurations>();
        services.AddSingleton<Rules.Tiering.TransitionTargets>();
        services.AddSingleton<ReplicationChanges>();
        services.TryAddSingleton(new ReplicationHome("memory"));
        services.TryAddSingleton(provider =>
            ActivatorUtilities.CreateInstance<CloneGuard>(provider, new Func<string?>(static () => null))
        );
        services.AddSingleton<BucketQuotas>();
        services.AddSingleton<QuotaGuard>();
        services.TryAddSingleton(new DefaultOrigins(settings.CorsDefaultOrigins));
        services.AddSingleton<CorsEvaluator>();
        services.AddSingleton<WebsiteHandler>();
        services.TryAddSingleton(EncryptionSettings.Default);
        services.AddSingleton<StoreKeys>();
        services.AddSingleton<KmsKeyCache>();
        services.AddSingleton<ObjectKeys>();
        services.AddSingleton<EncryptionRules>();
        services.AddSingleton<LockVisibility>();
        services.AddSingleton<TagCopyAuthorizer>();
        services.AddSingleton<ObjectReadHandler>();
        services.AddSingleton<PutObject>();
        services.TryAddSingleton<CorruptionCounters>();
        services.AddSingleton<CorruptionReporter>();
        services.AddSingleton<DeferredResponses>();
        services.AddSingleton<InheritedEncryption>();
        services.AddSingleton(new ListingLimiter(ListingLimiter.DefaultSlots));
        services.TryAddSingleton(provider => new MemoryBudget(
            MemoryBudget.DefaultLimitBytes,
            provider.GetRequiredService<TimeProvider>()
        ));
        services.TryAddSingleton(BufferSizes.Local);
        services.TryAddSingleton(StorageTiers.None);
        services.AddSingleton<ThrottleCounts>();
        services.AddSingleton<RequestAdmission>();
        services.AddSingleton<S3ResponseWriter>();
        services.TryAddSingleton(provider => new S3Router(
            [.. S3Operations.All, .. ControlOperations.Routes, .. ImportProtocol.Routes, .. ReplicaProtocol.Routes],
            provider
        ));
        services.TryAddSingleton(new ReadOnlyMode(IsEnabled: false));
        services.AddSingleton<AuditLog>();
        services.AddSingleton<BrowserRequests>();
        services.AddSingleton<OperationRunner>();
        services.AddSingleton<S3RequestReporter>();
        services.AddSingleton<ClaimedKeyLookup>();
        services.AddSingleton<AddressingHints>();
        services.AddSingleton<RejectionDetails>();
        services.AddSingleton<S3Pipeline>();
        services.AddSingleton(settings.Lifecycle);
        services.AddSingleton(settings.AccessLogs);
        services.AddSingleton<AccessLogBuffer>();
        services.AddSingleton<AccessLogPolicy>();
        services.AddSingleton<AclUsage>();
        services.AddSingleton<DestinationAccess>();
        services.AddSingleton<IneffectiveSettings>();
        services.AddSingleton<IneffectiveReplication>();
        AddContent(services, settings);
        QueryRegistration.Add(services, settings);
        return services;
    }

    private static void AddContent(IServiceCollection services, S3Settings settings)
    {
        services.AddSingleton<StorageClassRules>();
        services.AddSingleton<ContentWriter>();
        services.AddSingleton<ObjectReader>();
        services.AddSingleton<ArchiveGate>();
        services.AddSingleton<ContentLinker>();
        services.AddSingleton<ObjectCopier>();
        services.AddSingleton<PartReader>();
        services.AddSingleton<RemoteTargets>();
        services.AddSingleton<RemoteBucketOwners>();
        services.AddSingleton<ReplicaRules>();
        services.AddSingleton<ReplicaAuthorizer>();
        services.AddSingleton<ReplicaReceiver>();
        services.AddSingleton<ReplicaRemover>();
        services.AddSingleton<ReplicaUploads>();
        services.AddSingleton<ReplicaOrigin>();
        services.AddSingleton<ReplicaHandler>();
        services.AddSingleton(new S3EventRecord(settings.Region, RequestIds.HostId));
        services.AddSingleton(provider =>
        {
            var delivery = provider.GetRequiredService<EventDelivery>();
            var targets = provider.GetRequiredService<DeliverySettings>();
            var held = provider.GetRequiredService<HeldTargets>();
            return new EventSubscribers(
                [.. targets.Targets.Select(target => target.Name)],
                () => delivery.GlobalTargets,
                () => delivery.FullTargets,
                delivery.OnCommitted
            )
            {
                Held = () => held.Names,
            };
        });
        services.AddSingleton(provider => new HeldTargets(
            provider.GetRequiredService<DeliverySettings>(),
            provider.GetRequiredService<IMetadataStore>(),
            () => provider.GetRequiredService<CloneGuard>().IsUnrecordedCopy,
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton(provider => new TargetAccess(
            provider.GetRequiredService<DeliverySettings>(),
            provider.GetRequiredService<AccountNames>().Matches,
            provider.GetRequiredService<AccountNames>().RootId
        ));
        services.AddSingleton<EventIntents>();
        services.AddSingleton(provider => new WriteQueueSettings(
            provider.GetRequiredService<DeliverySettings>().Consistency
        ));
        services.AddSingleton<WriteQueue>();
    }
}
