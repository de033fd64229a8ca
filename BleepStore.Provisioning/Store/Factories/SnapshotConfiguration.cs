using BleepStore.Configuration;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Provisioning.Store;

/// <summary>Derives the settings of the metadata snapshots and log from the configuration.</summary>
internal static class SnapshotConfiguration
{
    /// <summary>Returns true if a server with these options takes snapshots, provided that it has a disk pool.</summary>
    public static bool HasSnapshots(BleepStoreOptions options) => KeepsSnapshots(options) && !options.Server.IsReadOnly;

    /// <summary>Like <see cref="HasSnapshots"/>, but also true for a read-only server, whose disks hold those of earlier runs.</summary>
    public static bool KeepsSnapshots(BleepStoreOptions options) =>
        options is { Cluster: null, Metadata.IsOnDisk: true }
        && options.Storage.MetadataSnapshotInterval > TimeSpan.Zero;

    public static SnapshotSettings Of(BleepStoreOptions options, HostEnvironmentValues environment) =>
        new(
            options.Metadata.DatabaseFile,
            RootKeySources.IsDefaultFile(options, environment.Variables) ? options.RootKeyPath : null,
            StoreOpener.Node
        )
        {
            HasLog = HasSnapshots(options) && options.Storage.HasMetadataLog,
            Interval = options.Storage.MetadataSnapshotInterval,
            LogDisks = options.Storage.MetadataLogDisks,
            MinFree = options.Storage.MinFree,
            ShutdownTimeout = options.Server.ShutdownTimeout,
        };
}
