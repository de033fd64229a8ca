using System.Collections.Concurrent;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>The mount that contains a directory.</summary>
/// <param name="Path">The mount point.</param>
/// <param name="IsWhole">False for a bind mount of a subdirectory, which is what a container sees if its host has not mounted the drive.</param>
internal sealed record MountPoint(string Path, bool IsWhole);

/// <summary>Finds the device and the mount that hold a directory.</summary>
internal static class DiskDevice
{
    private const string MountTable = MountEntry.TablePath;

    private static readonly ConcurrentDictionary<string, bool?> Rotates = new(StringComparer.Ordinal);

    private static StringComparison PathComparison =>
        OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    /// <summary>
    /// Returns a device identifier. Directories have the same identifier if they are on the same file system, or on partitions of the same
    /// drive.
    /// </summary>
    /// <param name="path">An absolute path without symbolic links.</param>
    public static string Of(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsCalls.FindMountPoint(path)?.ToUpperInvariant() ?? "";
        }

        if (!File.Exists(MountTable) || Find(File.ReadLines(MountTable), path) is not { } device)
        {
            return FindDrive(path) ?? "";
        }

        var block = $"/sys/dev/block/{device}";
        return
            File.Exists($"{block}/partition")
            && Directory.ResolveLinkTarget(block, returnFinalTarget: true) is { } partition
            && Path.Join(Path.GetDirectoryName(partition.FullName), "dev") is var drive
            && File.Exists(drive)
            ? File.ReadAllText(drive).Trim()
            : device;
    }

    /// <summary>Returns true if Linux reports that a device does not rotate. Many virtual disks claim that they do.</summary>
    /// <param name="device">The result of <see cref="Of"/>.</param>
    public static bool IsSolidState(string device) => Rotates.GetOrAdd(device, ReadRotates) == false;

    /// <summary>Returns true if Linux reports that a device rotates.</summary>
    /// <param name="device">The result of <see cref="Of"/>.</param>
    public static bool IsHardDisk(string device) => Rotates.GetOrAdd(device, ReadRotates) == true;

    /// <summary>Returns the device number of the innermost mount that contains a path.</summary>
    public static string? Find(IEnumerable<string> mountTable, string path) =>
        MountEntry.Find(mountTable, path)?.Device;

    /// <summary>Returns the innermost mount that contains a path, or null if it is unknown.</summary>
    /// <param name="path">An absolute path without symbolic links.</param>
    public static MountPoint? MountOf(string path)
    {
        if (!OperatingSystem.IsWindows() && File.Exists(MountTable))
        {
            return FindMount(path);
        }

        if (FindMountPoint() is { } point)
        {
            return new MountPoint(Path.TrimEndingDirectorySeparator(point), IsWhole: true);
        }

        return null;

        string? FindMountPoint() => OperatingSystem.IsWindows() ? WindowsCalls.FindMountPoint(path) : FindDrive(path);
    }

    /// <summary>Returns true if <paramref name="path"/> is <paramref name="directory"/> or is inside it.</summary>
    public static bool Contains(string directory, string path) =>
        path.Equals(directory, PathComparison)
        || (
            path.StartsWith(directory, PathComparison)
            && (
                Path.EndsInDirectorySeparator(directory)
                || Path.EndsInDirectorySeparator(path.AsSpan(0, directory.Length + 1))
            )
        );

    private static bool? ReadRotates(string device)
    {
        try
        {
            var path = $"/sys/dev/block/{device}/queue/rotational";
            return OperatingSystem.IsLinux() && File.Exists(path) ? File.ReadAllText(path).Trim() != "0" : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static string? FindDrive(string path) =>
        DriveInfo
            .GetDrives()
            .Select(drive => drive.Name)
            .Where(mount => Contains(mount, path))
            .MaxBy(mount => mount.Length);

    private static MountPoint? FindMount(string path) =>
        MountEntry.Find(File.ReadLines(MountTable), path) is { } entry
            ? new MountPoint(entry.Point, entry.Root == "/")
            : null;
}
