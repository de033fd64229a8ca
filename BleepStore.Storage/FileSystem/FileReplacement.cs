namespace BleepStore.Storage.FileSystem;

/// <summary>The counterpart of <see cref="DurableFile"/> for files on a storage disk.</summary>
internal static class FileReplacement
{
    /// <summary>Creates or replaces a small file. When the method returns, the content and the name are durable.</summary>
    /// <param name="temporary">An unused path on the same file system.</param>
    public static void WriteDurably(this IFileSystem files, string path, string temporary, ReadOnlySpan<byte> content)
    {
        try
        {
            using (var file = files.CreateFile(temporary, preallocateBytes: 0))
            {
                file.Write(content, 0);
                file.Sync();
            }

            files.Replace(temporary, path);
        }
        catch
        {
            files.TryDelete(temporary);
            throw;
        }

        using var directory = files.OpenDirectory(Path.GetDirectoryName(path)!);
        directory.Sync();
    }
}
