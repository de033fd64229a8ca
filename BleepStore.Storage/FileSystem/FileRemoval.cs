namespace BleepStore.Storage.FileSystem;

/// <summary>Best-effort deletion of files that are safe to leave behind.</summary>
internal static class FileRemoval
{
    /// <summary>Deletes a file if it exists. Returns false on an I/O or permission error.</summary>
    public static bool TryDelete(this IFileSystem fileSystem, string path)
    {
        try
        {
            fileSystem.Delete(path);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
