using System.IO.Enumeration;

namespace BleepStore.Storage.FileSystem;

/// <summary>
/// Recognizes symbolic links and junctions. The reparse point attribute alone does not, because Windows also sets it on files and
/// directories that are deduplicated, or are managed by OneDrive or a tiering service.
/// </summary>
internal static class SymbolicLink
{
    public static bool IsAt(ref FileSystemEntry entry) =>
        entry.Attributes.HasFlag(FileAttributes.ReparsePoint) && IsAt(entry.ToFullPath(), entry.Attributes);

    public static bool IsAt(string path, FileAttributes attributes)
    {
        if (!attributes.HasFlag(FileAttributes.ReparsePoint))
        {
            return false;
        }

        FileSystemInfo entry = attributes.HasFlag(FileAttributes.Directory)
            ? new DirectoryInfo(path)
            : new FileInfo(path);
        return entry.LinkTarget is not null;
    }
}
