using BleepStore.Admin.Clustering;
using BleepStore.Admin.Observability;
using BleepStore.Admin.Observability.Tracing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Presence;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Requests;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Tiers;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Api.Hosting;

/// <summary>Registers an opened store. The caller remains responsible for disposing it.</summary>
internal static class OpenedStoreRegistration
{
    public static IServiceCollection AddStore(
        this IServiceCollection services,
        OpenedStore store,
        BleepStoreOptions options,
        HostEnvironmentValues environment
    )
    {
        services.AddSingleton(store);
        services.AddSingleton(environment.Time);
        services.AddSingleton(environment.Jobs ?? new JobRunner(environment.Time));
        services.AddSingleton<IMetadataStore>(provider => new AccessGuardedMetadataStore(
            store.Metadata,
            provider.GetRequiredService<ReadOnlyMode>(),
            provider.GetRequiredService<ICommandCheck>()
        ));

        // The container would dispose the result of a factory, and so close the disks before the metadata log on them.
#pragma warning disable CA2000 // The store owns the storage.
        // Another server may add a tier that this one lacks. Its blobs must not reach primary storage, which would report them as missing.
        services.AddSingleton<IObjectStorage>(
            new TracedObjectStorage(
                store.Metadata.IsShared ? new TieredStorage(store.Storage.Primary(), store.Tiers) : store.Storage
            )
        );
#pragma warning restore CA2000
        services.AddSingleton(store.Tiers);
        if (store is { Pool: { } pool, Disks: { } disks })
        {
            services.AddSingleton(pool);
            services.AddSingleton(disks);
        }

        var directory = options.Server.IsReadOnly
            ? null
            : options.Cluster?.Directory ?? Path.GetDirectoryName(new DiskLocations(options).ListPath);
        services.AddSingleton(_ => new ScrubProgress(
            directory is null ? null : Path.Join(directory, "scrub.json"),
            environment.Time
        ));
        if (store.Cluster is { } node)
        {
            services.AddCluster(node);
        }
        else if (options.Metadata is { Engine: MetadataEngine.Etcd, Etcd.External: not null })
        {
            services.AddHostedService<EtcdVersionWarning>();
        }

        if (store.Metadata.IsShared)
        {
            services.AddHealthChecks().AddCheck<ClockCheck>("clock", failureStatus: HealthStatus.Degraded);
            services.AddSingleton(
                new RejoinCheck(token =>
                    new SharedKeyGuard(store.Metadata, environment.Time).RequireCurrentAsync(store.RootKey, token)
                )
            );
        }

        AddSingleServerWatch(services, store);
        AddDeclarations(services, store, environment);
        if (new MissingChecksumsCondition(store) is var checksums && checksums.ListFindings().Any())
        {
            services.AddSingleton<IHealthCondition>(checksums);
        }

        services.AddSingleton(store.Boot);
        AddOwnership(services, store);
        services.AddSingleton(options.Deletion);
        services.AddSingleton(new ReadOnlyMode(options.Server.IsReadOnly));
        services.AddSingleton(store.RootKey);
        services.AddSingleton(provider =>
        {
            var rotation = RootKeyRotation.Of(options, environment, store.Metadata, store.RootKey);
            rotation.BeforeUse = provider.GetService<MetadataSnapshots>() is { } snapshots
                ? snapshots.SaveNextKeyAsync
                : null;
            return rotation;
        });
        services.AddSingleton(new BlobIdSource(store.Boot.Node, store.Boot.Boot, store.Boot.SequenceBase));
        services.AddSingleton(
            InlineLimit.Create(options.Storage.EffectiveInlineThreshold, store.Metadata.MaxInlineBytes)
        );
        services.AddSingleton(environment.CrashPoints);
        services.AddSingleton(new FallbackRootSecret(options.Auth.UsesFallbackKeys ? options.Auth.SecretKey : null));
        services.AddSingleton<ICredentialLookup, StoreCredentialLookup>();
        services.AddSingleton<IPrincipalPolicies, IdentityPolicies>();
        services.AddSingleton(provider => new AccountNames(
            provider.GetRequiredService<RootAccount>().Id,
            options.Auth.RootNames
        ));
        services.AddSingleton(provider =>
            options.Encryption.ToSettings() with
            {
                Accounts = provider.GetRequiredService<AccountNames>(),
            }
        );
        services.AddSingleton(
            FreeSpaceGuard.Create(
                store.Storage,
                store.Pool is null ? options.Storage.Directory : null,
                store.Metadata,
                options.Metadata.Directory,
                options.Storage.MinFree,
                environment.Time
            )
        );
        return services;
    }

    private static void AddOwnership(IServiceCollection services, OpenedStore store)
    {
        services.AddSingleton(store.Ownership);
        services.AddSingleton(store.Ownership.Clones);
        services.AddSingleton(store.Ownership.Clones.Home);
    }

    private static void AddDeclarations(
        IServiceCollection services,
        OpenedStore store,
        HostEnvironmentValues environment
    )
    {
        services.AddSingleton(provider => new ServerDeclarations(
            provider.GetRequiredService<BleepStoreOptions>(),
            environment.Restart,
            provider.GetRequiredService<RootAccount>(),
            store.Metadata
        ));
        services.AddSingleton<IDeclaredBuckets>(provider => provider.GetRequiredService<ServerDeclarations>());
        services.AddSingleton<ICommandCheck>(provider => new DeclarationGuard(
            provider.GetRequiredService<ServerDeclarations>(),
            store.Metadata,
            store.RootKey,
            environment.Time
        ));
        if (store.DeferredSeeding is { } seeding)
        {
            services.AddSingleton(seeding);
            services.AddSingleton<DeferredDeclaration>();
            services.AddHostedService(provider => provider.GetRequiredService<DeferredDeclaration>());
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<DeferredDeclaration>());
        }
    }

    private static void AddSingleServerWatch(IServiceCollection services, OpenedStore store)
    {
        if (store.SingleServer is not { } check)
        {
            return;
        }

        services.AddSingleton(provider => new SingleServerWatch(
            check,
            provider.GetRequiredService<Heartbeat>(),
            () => store.Ownership.Mismatch is null,
            ProcessFatalErrors.Instance.Leave,
            provider.GetRequiredService<ILogger<SingleServerWatch>>()
        ));
        services.AddHostedService(provider => provider.GetRequiredService<SingleServerWatch>());
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<SingleServerWatch>());
    }
}
