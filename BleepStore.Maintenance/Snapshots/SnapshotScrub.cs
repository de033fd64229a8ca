using BleepStore.Common;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Storage.Pool.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>Reads every copy of a pool's metadata snapshots. While the metadata is unchanged, nothing else reads or rewrites them.</summary>
/// <param name="snapshots">Replaces damaged copies. Null if the server is stopped or read-only.</param>
internal sealed class SnapshotScrub(LocalDiskSet disks, TimeProvider time, MetadataSnapshots? snapshots = null)
    : ISnapshotScrub
{
    private readonly DiskCalls _calls = new(time, NullLogger.Instance);

    public async Task RunAsync(CheckRun run, CancellationToken cancellationToken)
    {
        run.Begin("metadata snapshots");
        List<Copy> damaged = [];
        var isRepaired = false;
        if (snapshots is null)
        {
            await FindDamageAsync();
        }
        else
        {
            isRepaired = await snapshots.RepairAsync(FindDamageAsync, cancellationToken);
        }

        var advice = isRepaired ? "" : "; the server's next metadata snapshot replaces it";
        foreach (var copy in damaged)
        {
            var detail = $"{copy.Directory}: {copy.Damage}{advice}";
            run.Report(
                new Finding(FindingKind.SnapshotDamaged, ObjectLocation.Unknown, detail, IsRepaired: isRepaired)
            );
        }

        async Task<MetadataDisk[]> FindDamageAsync()
        {
            damaged = SelectDamaged(await ReadAsync(run, cancellationToken));
            return [.. damaged.Select(found => found.Disk)];
        }
    }

    // The description has no checksum, but all its copies are identical.
    private static List<Copy> SelectDamaged(List<Copy> copies)
    {
        var disputed = copies
            .Where(copy => copy.Damage is null)
            .GroupBy(copy => Path.GetFileName(copy.Directory), StringComparer.Ordinal)
            .Where(same => same.Any(copy => copy.InfoHash != same.First().InfoHash))
            .SelectMany(same => same)
            .Select(copy => copy with { Damage = $"the copies of {SnapshotFolder.InfoFile} differ" });
        return [.. copies.Where(copy => copy.Damage is not null), .. disputed];
    }

    private static Copy Read(MetadataDisk disk, DiskSession session, string directory, Action onProgress)
    {
        try
        {
            return new Copy(disk, directory, Verify(), Damage: null);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            session.Files.RequireMounted();
            if (
                e is InvalidDataException or FileNotFoundException
                || DamageRule.IsDamage(e, () => Verify(), session.Storage.Device.IsHealthy)
            )
            {
                return new Copy(disk, directory, InfoHash: null, e.Message.TrimEnd('.'));
            }

            throw;
        }

        string Verify() => SnapshotFolder.Verify(disk.Files, directory, onProgress);
    }

    private async Task<List<Copy>> ReadAsync(CheckRun run, CancellationToken cancellationToken)
    {
        var copies = new List<Copy>();
        foreach (var local in disks.Disks.OfType<LocalDisk>())
        {
            if (local.Session is not { } session || MetadataDisks.ListOnline([local]) is not [var disk])
            {
                continue;
            }

            var folder = new SnapshotFolder(disk.Path);
            Copy[] found = [];
            var error = await _calls.TryRunAsync(
                disk,
                onProgress => found = Array.ConvertAll(folder.List(), path => Read(disk, session, path, onProgress)),
                cancellationToken
            );
            if (error is null)
            {
                copies.AddRange(found);
            }
            else
            {
                run.AddGap($"the metadata snapshots on {disk.Path} were not verified: {error.Message}");
            }
        }

        return copies;
    }

    private sealed record Copy(MetadataDisk Disk, string Directory, string? InfoHash, string? Damage);
}
