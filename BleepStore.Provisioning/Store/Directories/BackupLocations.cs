using BleepStore.Configuration;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Provisioning.Store;

/// <summary>Relates the configured store to its backup targets.</summary>
internal static class BackupLocations
{
    /// <summary>
    /// Describes where the store keeps its metadata and object data, for <see cref="BackupRunner.Location"/>. A cluster uses a fixed value,
    /// because each node may have a different storage path. The value ignores the list of disks, which changes over the life of a store.
    /// </summary>
    public static string LocationOf(BleepStoreOptions options) =>
        options.Cluster is null
            ? $"{options.Metadata.Location}, {(options.Storage with { Disks = [] }).Location}"
            : "cluster";

    public static BackupDrives DrivesOf(BleepStoreOptions options) =>
        new(Path.GetDirectoryName(new DiskLocations(options).ListPath));

    /// <summary>Opens the folder or S3 location that a backup is written to.</summary>
    /// <exception cref="BackupTargetException">The name is invalid, or the folder is temporary or overlaps the storage directory.</exception>
    public static IBackupTarget OpenTarget(
        string name,
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment,
        string? password,
        Func<S3Access> access
    )
    {
        BackupTargets.RequireNoOverlap(name, new DiskLocations(options).All);
        FolderView.RequireLasting(name, environment);
        return BackupTargets.Open(name, access, password);
    }
}
