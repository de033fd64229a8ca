using System.Collections.Immutable;
using BleepStore.Api.Server.Configuration;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Says whether a store uses the disk pool, and where its disks may be. A store with one directory outside a cluster does not use the pool.</summary>
internal sealed class DiskLocations(BleepStoreOptions options)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>The file in the data directory that lists the node's disks. Null for in-memory metadata, which leaves nothing in that directory.</summary>
    public string? ListPath { get; } = options.Metadata.Engine == MetadataEngine.Memory
        ? null
        : Path.Join(Path.GetDirectoryName(Path.GetFullPath(options.Metadata.SqlitePath)), KnownDisks.FileName);

    /// <summary>The directory of a store that lists no disks.</summary>
    public string SingleDirectory { get; } = DiskDiscovery.Normalize(options.Storage.LocalRoot);

    /// <summary>True if the node has already used the pool.</summary>
    public bool HasPool => options.Storage.Backend == StorageBackend.Local
        && (File.Exists(ListPath) || options.Storage.Disks.DefaultIfEmpty(SingleDirectory).Any(path => File.Exists(Path.Join(path, DiskIdentity.FileName))));

    /// <summary>True if a server with these options uses the pool.</summary>
    public bool NeedsPool => options.Storage.Backend == StorageBackend.Local && (options.Cluster is not null || !options.Storage.Disks.IsEmpty || HasPool);

    /// <summary>The configured and remembered directories.</summary>
    public ImmutableArray<string> All
    {
        get
        {
            var remembered = ListPath is null ? null : KnownDisks.Read(new PhysicalFileSystem(), ListPath);
            return [.. options.Storage.Disks.DefaultIfEmpty(SingleDirectory).Union(remembered?.Disks.Select(disk => disk.Path) ?? [], StringComparer.Ordinal)];
        }
    }

    /// <summary>Returns true if any directory belongs to a store. A hung disk does not delay the answer from another.</summary>
    public async Task<bool> HasStoreAsync(CancellationToken cancellationToken)
    {
        var checks = All.Select(path => Task.Factory.StartNew(() => StorageRoot.IsThere(path), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        await foreach (var check in Task.WhenEach(checks.Select(check => check.WaitAsync(Timeout, cancellationToken))))
        {
            if (check.IsCompletedSuccessfully && await check)
            {
                return true;
            }
        }

        cancellationToken.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>
    /// Returns the directories to treat as configured. If <c>storage.disks</c> is not set, returns <see cref="SingleDirectory"/>, or nothing if the node uses
    /// other directories instead.
    /// </summary>
    public ImmutableArray<string> FindConfigured(ImmutableArray<KnownDisk> remembered, ImmutableHashSet<DiskId> drained)
    {
        if (!options.Storage.Disks.IsEmpty)
        {
            return options.Storage.Disks;
        }

        var isUsed = remembered.IsEmpty || (remembered.FirstOrDefault(disk => disk.Path == SingleDirectory) is { } known && !drained.Contains(known.Id));
        return isUsed ? [SingleDirectory] : [];
    }
}
