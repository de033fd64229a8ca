using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Storage.FileSystem;

/// <summary>
/// Tells whether Linux reads far enough ahead by itself. It then fills the page cache with large folios, whereas an explicit request gets
/// single pages, which take more CPU time (ADR 61).
/// </summary>
internal static class KernelReadAhead
{
    private const int MinSolidStateKiB = 128;

    // With less, a hard disk seeks too often between concurrent downloads. Many virtual SSDs also claim to rotate.
    private const int MinRotatingKiB = 512;

    public static bool Suffices(SafeFileHandle file) =>
        LinuxCalls.Identify((int)file.DangerousGetHandle()) is var (device, _)
        && Suffices(string.Create(CultureInfo.InvariantCulture, $"/sys/dev/block/{(uint)device}:{device >> 32}"));

    /// <summary>Returns false if the setting is unknown, as on a file system without a block device of its own.</summary>
    /// <param name="block">The device's entry in sysfs.</param>
    internal static bool Suffices(string block)
    {
        try
        {
            // A partition has no queue of its own.
            var drive = File.Exists($"{block}/partition")
                ? Path.GetDirectoryName(Directory.ResolveLinkTarget(block, returnFinalTarget: true)?.FullName)
                : block;
            var rotates = ReadNumber($"{drive}/queue/rotational") != 0;
            return ReadNumber($"{drive}/queue/read_ahead_kb") >= (rotates ? MinRotatingKiB : MinSolidStateKiB);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static int? ReadNumber(string path) =>
        File.Exists(path) && int.TryParse(File.ReadAllText(path), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
}
