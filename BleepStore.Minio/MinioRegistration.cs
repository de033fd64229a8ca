using System.Collections.Immutable;
using BleepStore.Events.Delivery;
using BleepStore.Minio.Admin;
using BleepStore.Minio.Archives;
using BleepStore.Minio.Deletes;
using BleepStore.Minio.Replication;
using BleepStore.Minio.Requests;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Configurations;
using BleepStore.S3.Operations.Control;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Operations.Service;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio;

/// <summary>Registers the MinIO adapter's services. They are registered only if <c>server.compatibility</c> is <c>minio</c>.</summary>
internal static class MinioRegistration
{
    /// <summary>The S3 operations as MinIO defines them. An operation that a MinIO header selects never takes precedence over a copy.</summary>
    public static ImmutableArray<S3Route> Routes =>
        [
            .. S3Operations.All.Select(Adapt),
            .. ImportProtocol.Routes,
            .. ReplicaProtocol.Routes,
            .. ListenNotification.Routes,
            .. InboundRoutes.Routes,
            .. ControlOperations.Routes,
            S3Route.To<ExtractArchive>(),
            S3Route.To<ForceDeleteBucket>(),
            S3Route.To<ForceDeletePrefix>(),
            S3Route.To<GetReplicationMetrics>(),
        ];

    /// <summary>Call this before <c>AddS3</c>, which then omits its defaults for the services that the adapter provides.</summary>
    public static IServiceCollection AddMinio(this IServiceCollection services, MinioOptions options)
    {
        services.AddSingleton<MinioEndpoints>();
        services.AddSingleton<MinioHealth>();
        services.AddSingleton(options);
        var region = new StoreRegion(options.S3.Region, OtherRegions.Ignored);
        services.AddSingleton(
            new AuthOptions(options.S3.SignatureV2, options.S3.AllowDefaultCredentials)
            {
                Region = region,
                AcceptsUnsortedValues = true,
            }
        );
        services.AddSingleton(region);
        services.AddSingleton(MinioCors.CreateDefaults(options));
        services.AddSingleton(provider => new S3Router(Routes, provider));
        services.AddSingleton(
            new S3RequestParser(options.S3.Domains, options.S3.WebsiteDomains)
            {
                Dialect = new S3Dialect(IsMinio: true, IgnoresPublicAcls: options.IgnoresPublicAcls),
            }
        );
        services.AddSingleton<IRequestAdapter, MinioRequestAdapter>();
        services.AddSingleton<VersionPurger>();
        services.AddSingleton<WatchPermissions>();
        services.AddSingleton(new AclSettings(BucketOwnerOwnsObjects: true));
        services.AddSingleton<IListingExtension, ListingMetadata>();
        services.AddSingleton<IConfigurationParser<LifecycleConfiguration>, MinioLifecycleParser>();
        services.AddSingleton<IConfigurationParser<NotificationConfiguration>, MinioNotificationParser>();
        services.AddSingleton<MinioEventFormat>();
        services.AddSingleton<IEventDetails>(provider => provider.GetRequiredService<MinioEventFormat>());
        services.AddSingleton(provider => new AlternateEventFormat(
            provider.GetRequiredService<MinioEventFormat>().WriteMessage
        ));
        services.AddSingleton<IRoleSessionActions, MinioAssumeRole>();
        services.AddMinioAdmin();
        services.AddSingleton<IAdminOperations, TargetOperations>();
        return services;
    }

    private static S3Route Adapt(S3Route route) =>
        route.Definition.Name switch
        {
            nameof(ListBuckets) => S3Route.To<FilteredListBuckets>(),
            nameof(PutBucketTagging) or nameof(DeleteBucketWebsite) => StatusAdapter.Adapt(
                route,
                StatusCodes.Status200OK
            ),
            nameof(AbortMultipartUpload) => StatusAdapter.Adapt(
                route,
                StatusCodes.Status204NoContent,
                ignored: S3Errors.NoSuchUpload
            ),
            nameof(DeleteBucketReplication) => DeleteRulesAndTargets.Route,
            nameof(CopyObject) => route with { Definition = route.Definition with { NeedsCredentialsTo = null } },
            nameof(PutObjectRetention) => route with
            {
                Definition = route.Definition with { Notification = MinioEventNames.RetentionChanged },
            },
            nameof(PutObjectLegalHold) => route with
            {
                Definition = route.Definition with { Notification = MinioEventNames.LegalHoldChanged },
            },
            _ => route,
        };
}
