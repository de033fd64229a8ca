using System.Collections.Concurrent;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Storage.Pool;

/// <summary>
/// Deletes blobs. Each node receives the list of shards for each of its disks and deletes them itself. If a disk is offline or fails, its
/// deletions are queued in the metadata, and its node retries them.
/// </summary>
internal sealed class PoolDeleter(PoolContext pool)
{
    public const int MaxShardsPerRequest = 512;

    // Concurrent deletions share their fsync calls.
    private const int ConcurrentDeletionsPerDisk = 48;

    /// <summary>Deletes shards from one disk, and stops at the first error.</summary>
    public static Task DeleteEachAsync(IDisk disk, IEnumerable<Shard> shards, CancellationToken cancellationToken)
    {
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = ConcurrentDeletionsPerDisk,
            CancellationToken = cancellationToken,
        };
        return disk is LocalDisk
            ? LocalDeletions.RunAsync(shards, static shard => shard.Locator, options, disk.DeleteAsync)
            : Parallel.ForEachAsync(shards, options, disk.DeleteAsync);
    }

    /// <summary>Returns the blobs whose shards could not be located, each with the reason.</summary>
    /// <exception cref="IOException">The deletions for a failed disk could not be queued. Any of the blobs may remain.</exception>
    public async ValueTask<Dictionary<BlobId, IOException>> DeleteAsync(
        IEnumerable<StoredBlob> blobs,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        var layout = pool.Layout;
        var failures = new Dictionary<BlobId, IOException>();
        var shards = new List<(DiskId Disk, Shard Shard)>();
        foreach (var blob in blobs)
        {
            try
            {
                layout.RequireKnownPlacement(blob);
                shards.AddRange(layout.PlacementOf(blob).ListShards(blob.Id, blob.Length));
            }
            catch (IOException e)
            {
                failures[blob.Id] = e;
            }
        }

        var deferred = new ConcurrentBag<(DiskId Disk, Shard Shard)>();
        await Task.WhenAll(
            shards
                .GroupBy(place => place.Disk, place => place.Shard)
                .Select(async disk =>
                {
                    // A disk that has failed once gets no further request, because each could take until its timeout.
                    var hasFailed = false;
                    foreach (var chunk in disk.Chunk(MaxShardsPerRequest))
                    {
                        hasFailed = hasFailed || !await TryDeleteAsync(layout.Find(disk.Key), chunk, cancellationToken);
                        JobState.Current?.ReportProgress();
                        Array.ForEach(hasFailed && layout.MayBeReadable(disk.Key) ? chunk : [], shard =>
                            deferred.Add((disk.Key, shard))
                        );
                    }
                })
        );

        // The grace period of a deleted blob has already passed, so these releases are due at once.
        var now = pool.Time.GetUtcNow();
        var time = now - DateTimeOffset.MinValue > pool.Options.ReleaseDelay ? now - pool.Options.ReleaseDelay : now;
        await pool.Catalog.AddReleasesAsync(
            [.. deferred.Select(place => new ShardRelease(place.Disk, place.Shard, time))],
            cancellationToken
        );
        return failures;
    }

    private static async ValueTask<bool> TryDeleteAsync(
        IDisk? disk,
        Shard[] shards,
        CancellationToken cancellationToken
    )
    {
        if (disk is not { Status.IsOnline: true })
        {
            return false;
        }

        try
        {
            await (
                disk is IRemoteDisk remote
                    ? remote.DeleteManyAsync(shards, cancellationToken).AsTask()
                    : DeleteEachAsync(disk, shards, cancellationToken)
            );
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
