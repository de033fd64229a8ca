namespace BleepStore.Storage.FileSystem;

/// <summary>Recognizes MinIO's drives, and the folders in them that MinIO can delete.</summary>
internal static class MinioFolders
{
    private const string SystemFolder = ".minio.sys";
    private const int MaxExamined = 20_000;

    public static bool IsDrive(string path) => Directory.Exists(Path.Join(path, SystemFolder));

    /// <summary>Returns true if MinIO ignores a folder of this name at the top of a drive.</summary>
    public static bool IsHidden(string name) => name is ['.' or '_', ..] and not SystemFolder;

    /// <summary>Explains why a folder, which need not exist, is unsafe to store data in. Returns null if MinIO cannot see it.</summary>
    public static string? FindDanger(string path)
    {
        for (var folder = Resolve(path); Path.GetDirectoryName(folder) is { } parent; folder = parent)
        {
            if (IsDrive(parent) && !IsHidden(Path.GetFileName(folder)))
            {
                return $"{path} is inside MinIO's drive {parent}. MinIO can show it as an empty bucket, which mc rb deletes. {Advise(parent)}";
            }
        }

        return null;
    }

    /// <summary>Searches folders for a file or folder that only MinIO can interpret. Examines a limited number of entries.</summary>
    /// <param name="hasOnlyPlainFiles">True if the search read every folder, and found files, but none of MinIO's.</param>
    public static string? FindInternalEntry(IEnumerable<string> folders, out bool hasOnlyPlainFiles)
    {
        hasOnlyPlainFiles = false;
        var pending = new Stack<string>(folders);
        var hasFiles = false;
        var isReadable = true;
        var examined = 0;
        while (examined < MaxExamined && pending.TryPop(out var folder))
        {
            try
            {
                foreach (var entry in new DirectoryInfo(folder).EnumerateFileSystemInfos().Take(MaxExamined))
                {
                    examined++;
                    if (entry.Name is SystemFolder or "xl.meta" or "xl.json" or "part.1")
                    {
                        return entry.FullName;
                    }

                    hasFiles |= entry is FileInfo;
                    if (entry is DirectoryInfo { LinkTarget: null } && !Volume.IsSystemEntry(entry.Name))
                    {
                        pending.Push(entry.FullName);
                    }
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                isReadable = false;
            }
        }

        hasOnlyPlainFiles = hasFiles && isReadable && pending.Count == 0;
        return null;
    }

    public static string Advise(string drive) =>
        $"Use a directory outside the drive, or one that MinIO cannot see, such as {Path.Join(drive, ".bleepstore")}.";

    private static string Resolve(string path)
    {
        try
        {
            return CanonicalPath.Of(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Opening the directory reports this error.
            return Path.GetFullPath(path);
        }
    }
}
