namespace BleepStore.Storage.FileSystem;

/// <summary>Recognizes MinIO's drives, and the folders in them that MinIO can delete.</summary>
internal static class MinioFolders
{
    private const string SystemFolder = ".minio.sys";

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
