using BleepStore.Storage.Local.Packs;

namespace BleepStore.Storage.Local;

/// <summary>Runs a batch of deletions on one local disk.</summary>
internal static class LocalDeletions
{
    /// <summary>
    /// Starts all deletions of a pack together, so that they share one pass over the file and one sync. Each file in progress occupies a thread
    /// that uploads also need for their syncs, so the number of files is limited. Starts no further file after an error.
    /// </summary>
    /// <param name="options">Limits the number of files in progress. A pack counts as one.</param>
    public static Task RunAsync<T>(
        IEnumerable<T> blobs,
        Func<T, string> locatorOf,
        ParallelOptions options,
        Func<T, CancellationToken, ValueTask> delete
    )
    {
        var byPack = blobs.ToLookup(blob =>
            PackLocator.TryParse(locatorOf(blob), out var locator) ? locator.Pack : (ulong?)null
        );
        var packs = byPack.Where(pack => pack.Key is not null).Select(pack => pack.ToArray());
        return Parallel.ForEachAsync(packs.Concat(byPack[null].Chunk(1)), options, async (file, token) =>
            await Task.WhenAll(file.Select(blob => delete(blob, token).AsTask()))
        );
    }
}
