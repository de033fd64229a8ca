using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Maintenance;
using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Api.Maintenance.Ownership;
using BleepStore.Api.Rules.Content;
using BleepStore.Api.Server.Clustering;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Server.Observability;
using BleepStore.Api.Server.Observability.Tracing;
using BleepStore.Api.Server.RootKeys;
using BleepStore.Cluster;
using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Api.Server.Hosting;

/// <summary>A store that is locked, recovered, and ready to serve.</summary>
/// <param name="RootKey">Encrypts secrets at rest.</param>
internal sealed record OpenedStore(IMetadataStore Metadata, IObjectStorage Storage, string StoreId, NodeBoot Boot, RootKey RootKey) : IAsyncDisposable
{
    /// <summary>The local cluster node; null outside a cluster.</summary>
    public ClusterNode? Cluster { get; init; }

    /// <summary>The disk pool. Null if a standalone store uses a single directory, or if the storage backend is not <c>local</c>.</summary>
    public PoolObjectStorage? Pool => Storage as PoolObjectStorage;

    /// <summary>This node's disks, which <see cref="Pool"/> owns; null without a pool.</summary>
    public LocalDiskSet? Disks { get; init; }

    /// <summary>
    /// The disk pool's logger factory. The pool needs its own factory, because it is opened before the server's loggers exist.
    /// </summary>
    public ILoggerFactory? Loggers { get; init; }

    public StorageOwnership Ownership { get; init; } = StorageOwnership.Untracked(Metadata);

    public async ValueTask DisposeAsync()
    {
        await Storage.DisposeAsync();
        await Metadata.DisposeAsync();
        Loggers?.Dispose();
        if (Cluster is not null)
        {
            await Cluster.DisposeAsync();
        }
    }
}

/// <summary>
/// A store opened for an offline command or a read-only server. Opening a store this way does not record a boot (a numbered server start).
/// </summary>
/// <param name="Boot">A placeholder whose number is higher than that of every real boot.</param>
internal sealed record OfflineStore(IMetadataStore Metadata, IObjectStorage Storage, NodeBoot Boot, StorageOwnership Ownership) : IAsyncDisposable
{
    /// <summary>The disks of the pool; null without a pool.</summary>
    public LocalDiskSet? Disks { get; init; }

    public async ValueTask DisposeAsync()
    {
        await Storage.DisposeAsync();
        await Metadata.DisposeAsync();
    }
}

/// <summary>Registers an opened store. The caller remains responsible for disposing it.</summary>
internal static class OpenedStoreRegistration
{
    public static IServiceCollection AddStore(
        this IServiceCollection services, OpenedStore store, BleepStoreOptions options, HostEnvironmentValues environment)
    {
        services.AddSingleton(store);
        services.AddSingleton<IMetadataStore>(_ => new TracedMetadataStore(store.Metadata));
        services.AddSingleton<IObjectStorage>(_ => new TracedObjectStorage(store.Storage));
        if (store is { Pool: { } pool, Disks: { } disks })
        {
            services.AddSingleton(pool);
            services.AddSingleton(disks);
            var directory = options.Server.IsReadOnly ? null : options.Cluster?.Directory ?? Path.GetDirectoryName(new DiskLocations(options).ListPath);
            services.AddSingleton(_ => new ScrubProgress(directory is null ? null : Path.Join(directory, "scrub.json"), environment.Time));
        }

        if (store.Cluster is { } node)
        {
            services.AddCluster(node);
        }

        if (store.Metadata.IsShared)
        {
            services.AddHealthChecks().AddCheck<ClockCheck>("clock", failureStatus: HealthStatus.Degraded);
        }

        if (new MissingChecksumsCondition(store) is var checksums && checksums.FindProblem() is not null)
        {
            services.AddSingleton<IHealthCondition>(checksums);
        }

        services.AddSingleton(store.Boot);
        services.AddSingleton(store.Ownership);
        services.AddSingleton(options.Deletion);
        services.AddSingleton(new ReadOnlyMode(options.Server.IsReadOnly));
        services.AddSingleton(store.RootKey);
        services.AddSingleton(_ => RootKeyRotation.Of(options, environment, store.Metadata, store.RootKey));
        services.AddSingleton(new BlobIdSource(store.Boot.Node, store.Boot.Boot, store.Boot.SequenceBase));
        services.AddSingleton(InlineLimit.Create(options.Storage.EffectiveInlineThreshold, store.Metadata.MaxInlineBytes));
        services.AddSingleton(environment.CrashPoints);
        services.AddSingleton(new FallbackRootSecret(options.Auth.UsesFallbackKeys ? options.Auth.SecretKey : null));
        services.AddSingleton<ICredentialLookup, StoreCredentialLookup>();
        services.AddSingleton(FreeSpaceGuard.Create(
            store.Storage,
            store.Pool is null ? options.Storage.Directory : null,
            store.Metadata,
            options.Metadata.Directory,
            options.Storage.MinFree,
            environment.Time));
        return services;
    }
}
