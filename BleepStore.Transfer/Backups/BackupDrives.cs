using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Remembers the mounts that this host has backed up to, so that a backup does not go to the disk underneath one (ADR 18). The list is a
/// file, because mounts differ between hosts, and because a backup of a stopped store cannot write to the metadata.
/// </summary>
/// <param name="dataDirectory">Holds the list. If it is null or missing, only <c>/etc/fstab</c> reveals an unmounted drive.</param>
internal sealed class BackupDrives(string? dataDirectory)
{
    public const string FileName = "backup-drives.json";

    private const int MaxMounts = 64;

    // The backups to several targets update the list at the same time.
    private readonly Lock _lock = new();

    /// <summary>Finds the mount of a resolved path.</summary>
    public Func<string, BackupMount?> FindMount { get; init; } =
        path =>
            DiskDevice.MountOf(path) is { } mount
                ? new BackupMount(mount.Path, FolderView.FindMount(path)?.Root ?? "/")
                : null;

    /// <summary>Checks that a folder's drive is mounted, and remembers the mount.</summary>
    /// <param name="isEmpty">True if the folder has no snapshots.</param>
    /// <param name="allowsUnmounted">True to forget a missing mount instead.</param>
    /// <exception cref="BackupTargetException">The drive is not mounted.</exception>
    public void RequireMounted(string folder, bool isEmpty, bool allowsUnmounted)
    {
        var path = FolderView.Resolve(folder);
        if (FindMount(path) is not { } current)
        {
            return;
        }

        var missing = Array.FindAll(Read(), IsMissing);
        if (!allowsUnmounted && FindProblem() is { } problem)
        {
            throw new BackupTargetException(
                $"Nothing was written to {folder}. {problem} Mount the drive. "
                    + "To use the folder as it is, run 'bleepstore backup' for it once with --allow-unmounted."
            );
        }

        if (Directory.Exists(dataDirectory))
        {
            // The store's own file system cannot be missing while the store is open.
            BackupMount[] used = current == FindMount(FolderView.Resolve(dataDirectory)) ? [] : [current];
            Update(missing, used);
        }

        bool IsMissing(BackupMount former) =>
            former.Point == current.Point
                ? isEmpty && current.IsUnderneath(former)
                : DiskDevice.Contains(former.Point, path) && DiskDevice.Contains(current.Point, former.Point);

        string? FindProblem()
        {
            if (missing is [var mount, ..])
            {
                return $"Earlier backups went to a drive at {mount.Point}, which is not mounted there now.";
            }

            return isEmpty ? MountCheck.FindProblem(path, others: []) : null;
        }
    }

    private void Update(BackupMount[] missing, BackupMount[] used)
    {
        lock (_lock)
        {
            var known = Read();
            BackupMount[] mounts = [.. known.Except(missing).Union(used).TakeLast(MaxMounts)];
            if (!mounts.SequenceEqual(known))
            {
                Write(mounts);
            }
        }
    }

    private BackupMount[] Read()
    {
        var file = Path.Join(dataDirectory, FileName);
        if (dataDirectory is null || !File.Exists(file))
        {
            return [];
        }

        try
        {
            var mounts = JsonSerializer.Deserialize(DurableFile.ReadText(file), DriveJson.Default.BackupMountArray);
            return [.. (mounts ?? []).OfType<BackupMount>()];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            // A store on a failing disk needs its backup most.
            return [];
        }
    }

    private void Write(BackupMount[] mounts)
    {
        try
        {
            var json = JsonSerializer.Serialize(mounts, DriveJson.Default.BackupMountArray);
            DurableFile.Write(Path.Join(dataDirectory, FileName), json);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full or read-only data directory must not prevent a backup. The next one tries again.
        }
    }
}

/// <summary>A mount that holds a backup folder. It names no device, so that drives can be rotated.</summary>
/// <param name="Point">The mount point.</param>
/// <param name="Root">The directory of the file system that is mounted there.</param>
internal sealed record BackupMount(string Point, string Root)
{
    /// <summary>A container keeps its mount if the host's drive is missing, but the root grows, as from <c>/store</c> to <c>/mnt/nas/store</c>.</summary>
    public bool IsUnderneath(BackupMount former) =>
        Root != former.Root && Root.EndsWith(former.Root.TrimEnd('/'), StringComparison.Ordinal);
}

/// <summary>The format of <see cref="BackupDrives.FileName"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(BackupMount[]))]
internal sealed partial class DriveJson : JsonSerializerContext;
