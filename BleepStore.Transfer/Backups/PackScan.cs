using System.Collections.Concurrent;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reads a set of blobs from a backup. Blobs are stored together in files called packs. Reading each pack whole takes one request per pack
/// instead of one per blob.
/// </summary>
internal static class PackScan
{
    private const int ConcurrentPacks = 3;
    private const int ConcurrentBlobsPerPack = 32;

    /// <summary>
    /// Passes each pending blob to <paramref name="consume"/>. Blobs that are missing or corrupt remain in <paramref name="pending"/>.
    /// </summary>
    public static async Task RunAsync(
        PackCatalog catalog,
        BackupBlobSet pending,
        Func<BackupBlob, Stream, CancellationToken, Task> consume,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var buffers = new ConcurrentBag<byte[]>();
        await Parallel.ForEachAsync(
            catalog.Packs,
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPacks, CancellationToken = cancellationToken },
            ReadPackAsync
        );

        async ValueTask ReadPackAsync(CatalogPack pack, CancellationToken token)
        {
            // A blob can be stored in several packs. To avoid reading it twice, handle it only with the first pack that holds its first
            // piece.
            var blobs = catalog
                .ListEntries(pack)
                .Where(entry => entry.Offset == 0)
                .SelectMany(entry =>
                    pending
                        .Find(entry.Key)
                        .Where(blob => catalog.Find(blob.Key, blob.Ranges.First()).FirstOrDefault() == (pack, entry))
                )
                .ToList();
            if (blobs.Count == 0)
            {
                return;
            }

            var buffer = buffers.TryTake(out var idle) ? idle : new byte[BackupPack.MaxSize];
            var length = (int)Math.Min(pack.File.Length, buffer.Length);
            await catalog.Repository.ReadPackAsync(pack.File.Name, 0, buffer.AsMemory(0, length), token);
            await Parallel.ForEachAsync(
                blobs,
                new ParallelOptions { MaxDegreeOfParallelism = ConcurrentBlobsPerPack, CancellationToken = token },
                (blob, blobToken) => ReadBlobAsync(blob, pack, buffer, blobToken)
            );
            buffers.Add(buffer);
        }

        async ValueTask ReadBlobAsync(BackupBlob blob, CatalogPack pack, byte[] data, CancellationToken token)
        {
            await using var content = new BackupBlobStream(catalog, blob, (pack, data));
            try
            {
                await consume(blob, content, token);
            }
            catch (InvalidDataException)
            {
                return;
            }

            pending.Remove(blob);
            progress.CountBlob();
            progress.CountBytes(blob.Length);
        }
    }
}
