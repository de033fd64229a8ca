using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Maintenance.Events;
using BleepStore.Api.Minio.Admin;
using BleepStore.Api.Operations;
using BleepStore.Api.Operations.Buckets;
using BleepStore.Api.Operations.Import;
using BleepStore.Api.Operations.Objects;
using BleepStore.Api.Operations.QueryApi;
using BleepStore.Api.Operations.QueryApi.Sts;
using BleepStore.Api.Operations.Service;
using BleepStore.Api.Pipeline;
using BleepStore.Api.Rules.Acl;
using BleepStore.Api.Rules.Configurations;
using BleepStore.Api.Rules.Cors;
using BleepStore.Api.Rules.Notifications;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Wire.Protocol;

namespace BleepStore.Api.Minio;

/// <summary>Registers the MinIO adapter's services. They are registered only if <c>server.compatibility</c> is <c>minio</c>.</summary>
internal static class MinioRegistration
{
    /// <summary>Call this after the other services are registered, because the adapter replaces some of them.</summary>
    public static IServiceCollection AddMinio(this IServiceCollection services)
    {
        services.AddSingleton<MinioEndpoints>();
        services.AddSingleton<MinioHealth>();
        services.Adjust<AuthOptions>((options, _) => options with { Region = CredentialScope.AnyRegion, AcceptsUnsortedValues = true });
        services.Adjust<StoreRegion>((region, _) => region with { AcceptsAny = true });
        services.Adjust<DefaultOrigins>((_, provider) => MinioCors.CreateDefaults(provider.GetRequiredService<BleepStoreOptions>()));
        services.AddSingleton(provider => new S3Router([.. S3Operations.All.Select(Adapt), .. ImportProtocol.Routes, .. ListenNotification.Routes], provider));
        services.AddSingleton(new AclSettings(BucketOwnerOwnsObjects: true));
        services.AddSingleton<IListingExtension, ListingMetadata>();
        services.AddSingleton<IConfigurationParser<LifecycleConfiguration>, MinioLifecycleParser>();
        services.AddSingleton<IConfigurationParser<NotificationConfiguration>, MinioNotificationParser>();
        services.AddSingleton<MinioEventFormat>();
        services.AddSingleton<IEventDetails>(provider => provider.GetRequiredService<MinioEventFormat>());
        services.Adjust<DeliverySettings>(
            (settings, provider) => settings with { WriteAlternate = provider.GetRequiredService<MinioEventFormat>().WriteMessage });
        services.Remove(services.Single(service => !service.IsKeyedService && service.ImplementationType == typeof(RoleSessionActions)));
        services.AddSingleton<RoleSessionActions>();
        services.AddSingleton<IQueryActions, MinioAssumeRole>();
        services.AddMinioAdmin();
        return services;
    }

    private static S3Route Adapt(S3Route route) => route.Definition.Name switch
    {
        nameof(ListBuckets) => S3Route.To<FilteredListBuckets>(),
        nameof(PutObjectRetention) => route with { Definition = route.Definition with { Notification = MinioEventNames.RetentionChanged } },
        nameof(PutObjectLegalHold) => route with { Definition = route.Definition with { Notification = MinioEventNames.LegalHoldChanged } },
        _ => route,
    };

    // Replaces a registered settings instance with a changed copy.
    private static void Adjust<T>(this IServiceCollection services, Func<T, IServiceProvider, T> change)
        where T : class
    {
        var original = (T)services.Last(service => service.ServiceType == typeof(T)).ImplementationInstance!;
        services.AddSingleton(provider => change(original, provider));
    }
}
