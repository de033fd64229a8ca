using System.Collections.Concurrent;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reads a set of blobs from a backup. Blobs are stored together in files called packs. Reading neighboring blobs together takes a few requests
/// per pack instead of one per blob.
/// </summary>
internal static class PackScan
{
    private const int ConcurrentPacks = 3;
    private const int ConcurrentBlobsPerPack = 32;

    // Reading this much unneeded data is cheaper than another request.
    private const int MaxGapBytes = 512 << 10;

    /// <summary>
    /// Passes each pending blob to <paramref name="consume"/>. Blobs that are missing or corrupt remain in <paramref name="pending"/>.
    /// </summary>
    public static async Task RunAsync(
        PackCatalog catalog,
        BackupBlobSet pending,
        Func<BackupBlob, Stream, CancellationToken, Task> consume,
        Func<CancellationToken, Task>? afterPack,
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
            var keys = blobs.Select(blob => blob.Key).ToHashSet();
            var entries = catalog.ListEntries(pack).Where(entry => keys.Contains(entry.Key));
            foreach (var (start, end, gaps) in JoinRanges(entries))
            {
                await catalog.Repository.Packs.ReadAsync(pack.File.Name, start, buffer.AsMemory(start..end), token);
                progress.CountMovedBytes(-gaps);
            }

            await Parallel.ForEachAsync(
                blobs,
                new ParallelOptions { MaxDegreeOfParallelism = ConcurrentBlobsPerPack, CancellationToken = token },
                (blob, blobToken) => ReadBlobAsync(blob, pack, buffer, blobToken)
            );
            buffers.Add(buffer);
            await (afterPack?.Invoke(token) ?? Task.CompletedTask);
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

    private static List<(int Start, int End, int GapBytes)> JoinRanges(IEnumerable<BackupPackEntry> entries)
    {
        var ranges = new List<(int Start, int End, int GapBytes)>();
        foreach (var entry in entries.OrderBy(entry => entry.Position))
        {
            var end = entry.Position + entry.Length;
            if (ranges is [.., var last] && entry.Position - last.End is <= MaxGapBytes and var gap)
            {
                ranges[^1] = (last.Start, Math.Max(last.End, end), last.GapBytes + Math.Max(0, gap));
            }
            else
            {
                ranges.Add((entry.Position, end, 0));
            }
        }

        return ranges;
    }
}
