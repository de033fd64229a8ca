using System.Runtime.CompilerServices;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>Enumerates blobs for background work.</summary>
internal static class BlobScans
{
    public const int PageSize = 512;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMinutes(5);

    /// <summary>Lists all blobs that are in use.</summary>
    public static async IAsyncEnumerable<StoredBlob> ListBlobsAsync(this PoolContext pool, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        BlobId? cursor = null;
        do
        {
            (var page, cursor) = await pool.Catalog.ListBlobsAsync(cursor, PageSize, cancellationToken);
            foreach (var blob in page)
            {
                yield return blob;
            }
        }
        while (cursor is not null);
    }

    /// <summary>Lists the blobs that are queued for repair.</summary>
    public static async IAsyncEnumerable<StoredBlob> ListRepairsAsync(this PoolContext pool, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (BlobId? after = null; await pool.Catalog.ListRepairsAsync(after, PageSize, cancellationToken) is { IsEmpty: false } page; after = page[^1].Id)
        {
            foreach (var blob in page)
            {
                yield return blob;
            }
        }
    }

    /// <summary>
    /// Yields the blobs at a rate of at most <see cref="PoolOptions.RepairBytesPerSecond"/>. One second's worth of data may pass in an
    /// initial burst.
    /// </summary>
    public static async IAsyncEnumerable<StoredBlob> ThrottleAsync(
        this PoolContext pool, IAsyncEnumerable<StoredBlob> blobs, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (started, bytes, rate) = (pool.Time.GetTimestamp(), 0.0, pool.Options.RepairBytesPerSecond);
        await foreach (var blob in blobs.WithCancellation(cancellationToken))
        {
            if (rate > 0 && (bytes / rate) - 1 - pool.Time.GetElapsedTime(started).TotalSeconds is > 0 and var ahead)
            {
                await Task.Delay(TimeSpan.FromSeconds(Math.Min(ahead, MaxDelay.TotalSeconds)), pool.Time, cancellationToken);
            }

            bytes += blob.Length;
            yield return blob;
        }
    }
}
