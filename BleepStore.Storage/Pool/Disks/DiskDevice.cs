namespace BleepStore.Storage.Pool.Disks;

/// <summary>Finds the device that holds a directory.</summary>
internal static class DiskDevice
{
    private const string MountTable = "/proc/self/mountinfo";

    private static StringComparison PathComparison => OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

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
            return DriveInfo.GetDrives().Select(drive => drive.Name).Where(mount => Contains(mount, path)).MaxBy(mount => mount.Length) ?? "";
        }

        var block = $"/sys/dev/block/{device}";
        return File.Exists($"{block}/partition") && Directory.ResolveLinkTarget(block, returnFinalTarget: true) is { } partition
            && Path.Join(Path.GetDirectoryName(partition.FullName), "dev") is var drive && File.Exists(drive)
            ? File.ReadAllText(drive).Trim()
            : device;
    }

    /// <summary>
    /// Returns the device number of the innermost mount that contains a path. If several mounts share a mount point, the last one is used
    /// because it hides the others.
    /// </summary>
    public static string? Find(IEnumerable<string> mountTable, string path)
        => mountTable.Select(line => line.Split(' ')).Where(fields => fields.Length > 4)
            .Select(fields => (Device: fields[2], Mount: fields[4].Replace(@"\040", " ", StringComparison.Ordinal)))
            .Where(entry => Contains(entry.Mount, path)).OrderBy(entry => entry.Mount.Length).Select(entry => entry.Device).LastOrDefault();

    /// <summary>Returns true if <paramref name="path"/> is <paramref name="directory"/> or is inside it.</summary>
    public static bool Contains(string directory, string path)
        => path.Equals(directory, PathComparison)
            || (path.StartsWith(directory, PathComparison)
                && (Path.EndsInDirectorySeparator(directory) || Path.EndsInDirectorySeparator(path.AsSpan(0, directory.Length + 1))));
}
