using BleepStore.Cluster;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Provisioning.Store;

/// <summary>A store that is locked, recovered, and ready to serve.</summary>
/// <param name="RootKey">Encrypts secrets at rest.</param>
internal sealed record OpenedStore(
    IMetadataStore Metadata,
    IObjectStorage Storage,
    string StoreId,
    NodeBoot Boot,
    RootKey RootKey
) : IAsyncDisposable
{
    /// <summary>The local cluster node; null outside a cluster.</summary>
    public ClusterNode? Cluster { get; init; }

    /// <summary>The conversion from Raft that awaited confirmation at startup, or null.</summary>
    public DatabaseConversion? Conversion { get; init; }

    /// <summary>The disk pool. Null if a standalone store uses a single directory, or if the storage backend is not <c>local</c>.</summary>
    public PoolObjectStorage? Pool => Storage.Primary() as PoolObjectStorage;

    /// <summary>The tiers, which <see cref="Storage"/> owns.</summary>
    public StorageTiers Tiers => (Storage as TieredStorage)?.Tiers ?? StorageTiers.None;

    /// <summary>This node's disks, which <see cref="Pool"/> owns; null without a pool.</summary>
    public LocalDiskSet? Disks { get; init; }

    /// <summary>The metadata's snapshots and log. Null unless the store is standalone and has a pool and an embedded database.</summary>
    public MetadataProtection? Protection { get; init; }

    /// <summary>
    /// The disk pool's logger factory. The pool needs its own factory, because it is opened before the server's loggers exist.
    /// </summary>
    public ILoggerFactory? Loggers { get; init; }

    /// <summary>Null unless a newer configuration has kept this server's own from being applied.</summary>
    public StoreSeeding? DeferredSeeding { get; init; }

    /// <summary>Describes each SSE-KMS key that objects needed and lacked at startup.</summary>
    public string[] KmsKeyProblems { get; init; } = [];

    /// <summary>Null unless the database could be shared and the storage cannot.</summary>
    public SingleServerCheck? SingleServer { get; init; }

    public StorageOwnership Ownership { get; init; } = StorageOwnership.Untracked(Metadata);

    public async ValueTask DisposeAsync()
    {
        // A tier's check uses the metadata.
        foreach (var tier in Tiers.All)
        {
            await tier.DisposeAsync();
        }

        // A snapshot that the shutdown canceled must end while the database and the disks are still locked.
        await (Protection?.DrainAsync() ?? Task.CompletedTask);

        // The metadata commits until it is closed, and its log is on the disks.
        if (Protection is not null)
        {
            await Metadata.DisposeAsync();
            await Protection.DisposeAsync();
        }

        await Storage.DisposeAsync();
        await Metadata.DisposeAsync();
        await (Conversion?.DisposeAsync() ?? ValueTask.CompletedTask);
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
internal sealed record OfflineStore(
    IMetadataStore Metadata,
    IObjectStorage Storage,
    NodeBoot Boot,
    StorageOwnership Ownership
) : IAsyncDisposable
{
    /// <summary>The disks of the pool; null without a pool.</summary>
    public LocalDiskSet? Disks { get; init; }

    /// <summary>The tiers, which <see cref="Storage"/> owns.</summary>
    public StorageTiers Tiers => (Storage as TieredStorage)?.Tiers ?? StorageTiers.None;

    /// <summary>Explains that other nodes' shards are out of reach. Null unless this is one of several nodes of a cluster.</summary>
    public string? Limitation =>
        (Storage.Primary() as PoolObjectStorage)?.Context.Layout is { Nodes: [not "" and var self] } layout
        && layout.Map.Disks.Any(disk => disk.Node != self)
            ? "this node is stopped, so objects that need the shards of other nodes appear unreadable; use a running node instead"
            : null;

    public async ValueTask DisposeAsync()
    {
        await Storage.DisposeAsync();
        await Metadata.DisposeAsync();
    }
}
