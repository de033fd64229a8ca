using System.Security.Cryptography;
using BleepStore.Metadata.Snapshots;
using BleepStore.Transfer.Backups;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Lets a test choose which rows of a snapshot share a file.</summary>
internal static class SnapshotSurgery
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Rewrites the latest snapshot in the format of release 0.5.0, which stores each file once. Returns the rows by file.</summary>
    public static async Task<Dictionary<string, SnapshotRow[]>> SplitAsync(
        BackupRepository repository,
        int rowsPerChunk
    )
    {
        var manifest = await repository.ReadManifestsAsync(Token).FirstAsync(Token);
        var rows = await repository.ReadRowsAsync(manifest.Metadata, Token).ToListAsync(Token);
        var files = new Dictionary<string, SnapshotRow[]>();
        var chunks = new List<MetadataChunk>();
        var stream = new RowStream();
        foreach (var group in rows.Chunk(rowsPerChunk))
        {
            stream.Clear();
            Array.ForEach(group, row => stream.Add(row));
            var file = $"{BackupLayout.Metadata}/{manifest.Name}/{chunks.Count:x8}";
            chunks.Add(
                new MetadataChunk(file, Convert.ToHexStringLower(SHA256.HashData(stream.Written.Span)), stream.Length)
            );
            await repository.WriteChunkAsync(chunks[^1], stream.Written, Token);
            await repository.Target.DeleteAsync(BackupLayout.CopyOf(file), Token);
            files[file] = group;
        }

        await repository.Target.DeleteAsync(BackupLayout.CopyOf(BackupLayout.ManifestOf(manifest.Name)), Token);
        await repository.WriteManifestAsync(
            manifest with
            {
                Format = SnapshotManifest.TieredFormat,
                Metadata = [.. chunks],
            },
            Token
        );
        return files;
    }

    /// <summary>Removes exactly the matching rows from the latest snapshot.</summary>
    public static async Task LoseAsync(BackupRepository repository, Func<SnapshotRow, bool> isLost)
    {
        var lost = (await SplitAsync(repository, rowsPerChunk: 1)).Where(file => isLost(file.Value[0])).ToList();
        lost.ShouldNotBeEmpty();
        foreach (var (file, _) in lost)
        {
            await repository.Target.DeleteAsync(file, Token);
        }
    }
}
