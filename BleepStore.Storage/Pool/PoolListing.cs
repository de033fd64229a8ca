using System.Runtime.CompilerServices;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Streaming;

namespace BleepStore.Storage.Pool;

/// <summary>Lists every blob that has a shard on any disk. Each blob is listed once.</summary>
internal static class PoolListing
{
    private const int BatchSize = 256;

    /// <summary>Lists the blobs on the online disks, one disk at a time.</summary>
    /// <remarks>A blob that is not in use has no locator in the metadata. It is listed last, with a placement built from the shards that were found.</remarks>
    /// <param name="boots">The boots whose blobs to list, or null for all. The other blobs are not looked up.</param>
    /// <exception cref="StorageUnavailableException">
    /// Some disks are offline or unknown. The exception is thrown after the blobs on the online disks have been listed.
    /// </exception>
    public static async IAsyncEnumerable<StoredBlob> ListAsync(
        PoolContext pool,
        IReadOnlySet<uint>? boots,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var layout = pool.Layout;
        var listed = new BlobIdSet();
        var unused = new Dictionary<(BlobId Blob, int DataShards), List<(DiskId Disk, Shard Shard)>>();
        var offline = layout
            .Map.Disks.Where(entry => entry.IsMember && !layout.IsOnline(entry.Id))
            .Select(entry => entry.ToString())
            .ToList();
        foreach (var disk in layout.Disks.Where(disk => disk.Status.IsOnline))
        {
            await using var batches = (
                boots is null ? disk.ListAsync(cancellationToken) : disk.ListBootsAsync(boots, cancellationToken)
            )
                .Where(shard => !listed.Contains(shard.Blob))
                .Chunk(BatchSize)
                .GetAsyncEnumerator(cancellationToken);
            while (await NextAsync(batches, disk))
            {
                JobState.Current?.ReportProgress();
                var entries = await Task.WhenAll(
                    batches.Current.Select(shard => pool.Catalog.FindAsync(shard.Blob, cancellationToken).AsTask())
                );
                foreach (var (shard, entry) in batches.Current.Zip(entries))
                {
                    if (entry.Blob is null)
                    {
                        unused.TryAdd((shard.Blob, shard.DataShards), []);
                        unused[(shard.Blob, shard.DataShards)].Add((disk.Id, shard));
                    }
                    else if (listed.Add(shard.Blob))
                    {
                        yield return entry.Blob.Value;
                    }
                }
            }
        }

        foreach (var ((blob, dataShards), shards) in unused.Where(pair => !listed.Contains(pair.Key.Blob)))
        {
            foreach (var placement in Assemble(dataShards, shards))
            {
                yield return PoolWriter.ToBlob(blob, placement, shards.Max(place => place.Shard.Length) * dataShards);
            }
        }

        var gaps = new List<string>();
        if (offline.Count > 0)
        {
            gaps.Add($"Failed to list the blobs on offline disks: {string.Join(", ", offline)}.");
        }

        if (layout.UnknownDisksReason is { } reason)
        {
            gaps.Add($"The listing may have missed disks, because {reason}.");
        }

        if (gaps.Count > 0)
        {
            throw new StorageUnavailableException(string.Join(' ', gaps)) { IsPartialListing = true };
        }

        async ValueTask<bool> NextAsync(IAsyncEnumerator<Shard[]> batches, IDisk disk)
        {
            try
            {
                return await batches.MoveNextAsync();
            }
            catch (StorageUnavailableException)
            {
                offline.Add(disk.Id.ToString());
                return false;
            }
        }
    }

    /// <summary>
    /// Filters a set of boots (server runs). A boot is returned if a blob that was written during that boot may have surplus shards. A
    /// shard is surplus if its blob's locator does not list it. Deleting the blob can leave such a shard behind.
    /// </summary>
    public static async ValueTask<HashSet<uint>> FindBootsWithSurplusAsync(
        PoolContext pool,
        IReadOnlySet<uint> boots,
        CancellationToken cancellationToken
    )
    {
        var layout = pool.Layout;
        var found = new HashSet<uint>();
        foreach (var disk in layout.Disks.Where(disk => disk.Status.IsOnline && found.Count < boots.Count))
        {
            var candidates = disk.ListBootsAsync(boots, cancellationToken)
                .Where(shard => !found.Contains(shard.Blob.Boot));
            await foreach (var batch in candidates.Chunk(BatchSize))
            {
                JobState.Current?.ReportProgress();
                // The locator of a deleted blob that awaits garbage collection is not available here, so all its shards are treated as
                // surplus.
                var entries = await Task.WhenAll(
                    batch.Select(shard => pool.Catalog.FindAsync(shard.Blob, cancellationToken).AsTask())
                );
                found.UnionWith(
                    batch
                        .Where(
                            (shard, index) =>
                                entries[index].Blob is { } blob
                                    ? layout.PlacementOf(blob).IndexOf(disk.Id, shard) < 0
                                    : entries[index].IsOwned
                        )
                        .Select(shard => shard.Blob.Boot)
                );
            }
        }

        return found;
    }

    /// <summary>
    /// Builds a placement from shards that belong to the same blob and use the same erasure code. If a shard exists on several disks, its
    /// extra copies are returned in additional placements.
    /// </summary>
    public static IEnumerable<Placement> Assemble(int dataShards, List<(DiskId Disk, Shard Shard)> shards)
    {
        if (
            dataShards > ErasureCode.MaxData
            || shards.Exists(place => place.Shard.Index >= dataShards + ErasureCode.MaxParity)
        )
        {
            yield break;
        }

        var bySlot = shards
            .Index()
            .ToLookup(
                place => dataShards == 1 ? place.Index : place.Item.Shard.Index,
                place => new Slot(place.Item.Disk, place.Item.Shard.Locator)
            );
        var width = Math.Max(dataShards, bySlot.Max(slot => slot.Key) + 1);
        for (var copy = 0; copy < bySlot.Max(slot => slot.Count()); copy++)
        {
            var slots = Enumerable
                .Range(0, width)
                .Select(index => bySlot[index].Skip(copy).FirstOrDefault(Slot.Missing));
            yield return new Placement(dataShards, [.. slots]);
        }
    }
}
