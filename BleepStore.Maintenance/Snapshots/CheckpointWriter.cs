using System.Security.Cryptography;
using System.Text;
using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Metadata.Engines;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>Copies the metadata to one disk, and from there to the others. The metadata's own drive needs no free space.</summary>
/// <param name="openedFile">The result of <see cref="DatabaseFile.Identify"/> when the database was opened.</param>
/// <param name="cut">The point in the log that the snapshot must have reached, or null without a log.</param>
internal sealed class CheckpointWriter(
    SnapshotSettings settings,
    ILoggedDatabase database,
    (ulong, ulong)? openedFile,
    DiskCalls calls,
    LogCut? cut
)
{
    // The first sync of a copy may have to write most of it.
    private const long SlowestBytesPerSecond = 20 << 20;

    /// <summary>Returns the snapshot and the disks that hold it. Older snapshots are kept.</summary>
    /// <param name="info">The description without the files and the log position.</param>
    /// <param name="previous">The disks to prefer.</param>
    /// <exception cref="StorageFullException">No disk has enough free space.</exception>
    /// <exception cref="IOException">No copy could be written.</exception>
    public async Task<(SnapshotInfo Info, long Bytes, List<MetadataDisk> Disks)> WriteAsync(
        SnapshotInfo info,
        MetadataDisks disks,
        List<MetadataDisk> previous,
        CancellationToken cancellationToken
    )
    {
        var candidates = disks.Usable.ToList();
        var written = new List<MetadataDisk>();
        var errors = new List<Exception>();
        var keys = ReadKeys(settings.KeyPath, info.RootKeyId);
        var bytes = new FileInfo(settings.Database.Path).Length;
        while (written.Count < disks.Wanted && candidates.Count > 0)
        {
            var targets = disks.Choose(
                candidates,
                written,
                written.Count == 0 ? 1 : disks.Wanted - written.Count,
                disk => previous.Contains(disk) ? 0 : 1
            );
            var results = await Task.WhenAll(
                targets.Select(disk => written.Count == 0 ? CreateAsync(disk) : CopyAsync(written[0], disk))
            );
            written.AddRange(targets.Where((_, index) => results[index] is null));
            errors.AddRange(results.OfType<Exception>());
            candidates.RemoveAll(targets.Contains);
        }

        return written.Count > 0
            ? (info, bytes, written)
            : throw errors.Find(error => error is StorageFullException)
                ?? new IOException(errors.FirstOrDefault()?.Message ?? "No disk is online.");

        async Task<Exception?> CreateAsync(MetadataDisk disk)
        {
            // Abandoned work may finish later, so it must not assign the shared variables.
            // A failed attempt may have left other content under its name.
            var template = info with { Time = info.Time.AddTicks(errors.Count) };
            var created = (info, bytes);
            var error = await calls.TryRunAsync(
                disk,
                onProgress => created = Create(disk, template, keys, onProgress),
                cancellationToken,
                TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond)
            );
            (info, bytes) = error is null ? created : (info, bytes);
            return error;
        }

        Task<Exception?> CopyAsync(MetadataDisk source, MetadataDisk disk) =>
            calls.TryRunAsync(
                disk,
                onProgress =>
                {
                    var folder = RequireSpace(disk, bytes);
                    folder.CopyFrom(new SnapshotFolder(source.Path), info, onProgress);
                    folder.Confirm(disk.Files, info, onProgress);
                },
                cancellationToken
            );
    }

    private (SnapshotInfo Info, long Bytes) Create(
        MetadataDisk disk,
        SnapshotInfo info,
        Dictionary<string, byte[]> keys,
        Action onProgress
    )
    {
        var name = settings.Database.SnapshotName;
        var bytes = 0L;
        var folder = RequireSpace(disk, bytes: 1);
        var created = folder.Write(Fill, onProgress);

        // The other disks copy from this one, and would all fail with it.
        folder.Confirm(disk.Files, created, onProgress);
        return (created, bytes);

        SnapshotInfo Fill(string directory)
        {
            // The live database may be much larger than its copy, so check the space as the copy grows.
            var path = Path.Join(directory, name);
            var limit = FindSpace(disk);
            var mark = database.CopyTo(path, () =>
            {
                onProgress();
                if (new FileInfo(path) is { Exists: true } file && file.Length > limit)
                {
                    throw Full();
                }
            });

            // The copy is read by path, which leads to another database if the data directory was replaced or unmounted.
            var problem =
                cut?.IsReachedBy(mark) == false ? "lacks logged changes"
                : settings.Database.Identify() != openedFile ? "is not the file that the server opened"
                : null;
            if (problem is not null)
            {
                throw new IOException(
                    $"{settings.Database.Path} {problem}. If it was replaced, stop the server. "
                        + "Then put the original back, or run 'bleepstore disk restore-metadata'."
                );
            }

            using var copy = File.OpenRead(path);
            var files = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                [name] = SnapshotFolder.Hash(copy, onProgress),
            };
            foreach (var (key, content) in keys)
            {
                using var source = new MemoryStream(content);
                SnapshotFolder.CopyVerified(
                    source,
                    Path.Join(directory, key),
                    files[key] = Convert.ToHexStringLower(SHA256.HashData(content)),
                    onProgress
                );
            }

            bytes = copy.Length;
            return info with { Files = files, Log = cut is null ? null : mark!.Position };
        }
    }

    // The older snapshots may hold the only copies of the key, so they must not be replaced by one with a wrong key.
    private static Dictionary<string, byte[]> ReadKeys(string? path, string id)
    {
        var keys = SnapshotFiles.ReadKeys(path);
        try
        {
            return
                path is null
                || keys.Values.Select(key => RootKey.Parse(Encoding.ASCII.GetString(key), path).Id)
                    .ToList()
                    .Contains(id)
                ? keys
                : throw new RootKeyException($"{path} is not the root key in use ({id}).");
        }
        catch (RootKeyException e)
        {
            throw new IOException($"{e.Message} Copy the key back from {SnapshotFolder.Name} on a disk.", e);
        }
    }

    private static StorageFullException Full() => new("The disks have too little free space for a snapshot.");

    private SnapshotFolder RequireSpace(MetadataDisk disk, long bytes) =>
        bytes <= FindSpace(disk) ? new SnapshotFolder(disk.Path) : throw Full();

    // A full pool still needs snapshots, because they are what frees the space of the log. They may therefore use half of the reserve.
    private long FindSpace(MetadataDisk disk)
    {
        var free = disk.Files.FreeBytes(disk.Path);
        var reserve = DiskSpaceBudget.ReserveOf(Volume.GetTotalBytes(disk.Path), settings.MinFree);
        return Math.Min(free, Math.Max(free - reserve, free / 2) + new SnapshotFolder(disk.Path).MeasureBytes());
    }
}
