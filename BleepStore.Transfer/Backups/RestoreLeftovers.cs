using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Sorts the blobs of an interrupted restore. It keeps those in the journal, and deletes the others, which may not be durable. The caller
/// must have proved that the restore found each location empty, and that nothing else has written there.
/// </summary>
internal sealed class RestoreLeftovers(RestoreJournal journal)
{
    /// <summary>The recorded blobs that still exist.</summary>
    public BlobIdSet Kept { get; } = new();

    /// <summary>Cleans up one location, and returns the approximate size of the data that it keeps.</summary>
    public async Task<long> SortAsync(IObjectStorage storage, CancellationToken cancellationToken)
    {
        if (storage is not PoolObjectStorage pool)
        {
            return await SortAsync(
                storage.ListAsync(cancellationToken),
                blob => (blob.Id, blob.Length),
                storage.DeleteAsync,
                cancellationToken
            );
        }

        // The pool's own listing trusts the rows, and the row of an unrecorded blob can still name the original's disks.
        var bytes = 0L;
        foreach (var disk in pool.Context.Layout.Disks)
        {
            bytes += await SortAsync(
                disk.ListAsync(cancellationToken),
                shard => (shard.Blob, shard.Length * shard.DataShards),
                disk.DeleteAsync,
                cancellationToken
            );
        }

        return bytes;
    }

    private async Task<long> SortAsync<T>(
        IAsyncEnumerable<T> items,
        Func<T, (BlobId Id, long Length)> describe,
        Func<T, CancellationToken, ValueTask> delete,
        CancellationToken cancellationToken
    )
    {
        var bytes = 0L;
        var unrecorded = new List<T>();
        await foreach (var item in items.WithCancellation(cancellationToken))
        {
            var (id, length) = describe(item);
            if (!journal.Stored.Contains(id))
            {
                unrecorded.Add(item);
            }
            else if (Kept.Add(id))
            {
                bytes += length;
            }
        }

        await Parallel.ForEachAsync(unrecorded, cancellationToken, delete);
        return bytes;
    }
}
