using System.Globalization;

namespace BleepStore.Storage.Local;

/// <summary>
/// Tells whether an open storage root is still in place, without waking its disk. It asks only about the root and its lock file, which the
/// kernel keeps in memory while that file is open. The calls can block on a network or FUSE mount.
/// </summary>
internal sealed class RootPresence
{
    private readonly string _root;
    private readonly string _lockPath;
    private readonly bool _hadLockFile;
    private readonly (ulong Device, ulong Inode)? _lockFile;
    private readonly string? _devicePath;
    private readonly string? _ext4OptionsPath;

    /// <summary>Records the identity of a root that the caller has locked.</summary>
    public RootPresence(string root)
    {
        _root = root;
        _lockPath = Path.Join(root, StorageRoot.LockFileName);
        _hadLockFile = File.Exists(_lockPath);
        _lockFile = LinuxCalls.Identify(_lockPath);
        _devicePath = _lockFile is { } file ? FindDevicePath(file.Device) : null;
        _ext4OptionsPath = _devicePath is null ? null : FindExt4OptionsPath(_devicePath);
    }

    /// <summary>False if the directory was unmounted, emptied or exchanged for a copy.</summary>
    public bool IsMounted =>
        _lockFile is null ? File.Exists(_lockPath) == _hadLockFile : LinuxCalls.Identify(_lockPath) == _lockFile;

    /// <summary>False if Linux has removed the block device. The file system of an unplugged drive stays mounted.</summary>
    public bool HasDevice => _devicePath is null || Directory.Exists(_devicePath);

    /// <summary>True if Linux reports that the file system is read-only, or that this user may not write to the root.</summary>
    public bool DeniesWrites =>
        OperatingSystem.IsLinux()
        && (
            LinuxCalls.FindAccessError(_root) is LinuxCalls.ReadOnlyFileSystem or LinuxCalls.AccessDenied
            || HasStoppedWrites(_ext4OptionsPath)
        );

    /// <summary>Returns true if ext4 rejects writes after an error. Recent kernels leave such a mount marked as writable.</summary>
    /// <param name="optionsPath">The kernel's list of the file system's options, or null for another file system.</param>
    public static bool HasStoppedWrites(string? optionsPath)
    {
        try
        {
            return optionsPath is not null
                && File.ReadLines(optionsPath).Any(static option => option is "emergency_ro" or "shutdown");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The other checks report an unmounted disk.
            return false;
        }
    }

    private static string? FindExt4OptionsPath(string devicePath)
    {
        var name = Path.GetFileName(new DirectoryInfo(devicePath).LinkTarget);
        var path = $"/proc/fs/ext4/{name}/options";
        return File.Exists(path) ? path : null;
    }

    // Btrfs, ZFS, FUSE and network file systems have device numbers that name no block device.
    private static string? FindDevicePath(ulong device)
    {
        var major = device & uint.MaxValue;
        var minor = device >> 32;
        var path = string.Create(CultureInfo.InvariantCulture, $"/sys/dev/block/{major}:{minor}");
        return Directory.Exists(path) ? path : null;
    }
}
